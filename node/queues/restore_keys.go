package queues

import (
	"cmp"
	"errors"
	"slices"
)

// A keyRestore adds the keys that are no part of a known queue. It adds missing members to those that exist.
type keyRestore struct {
	*restorePass
	others *RestoreCount
}

// smallKey is the length up to which a hash or set is taken for one record, and is not merged with another.
const smallKey = 64

// run leaves sorted sets and lists to the end, since workers may take from them and look for other keys.
func (k keyRestore) run() (failure error) {
	prefixes := map[string]bool{}
	for _, q := range k.queues {
		if prefix := q.library.restorer.prefix; prefix != nil {
			prefixes[prefix(&q.Queue)] = true
		}
	}
	for _, late := range []bool{false, true} {
		err := k.then.pages(func(cursor string) []any { return []any{"SCAN", cursor, "MATCH", k.Match, "COUNT", 1000} }, func(key string) bool {
			for i := range len(key) {
				if key[i] == ':' && prefixes[key[:i+1]] {
					return true
				}
			}
			kind, err := k.then.text("TYPE", key)
			if failure = err; err == nil && late == (kind == "list" || kind == "zset") && key != ledgerKey && !isHueyLock(key, "") && !k.handled[fingerprint(key)] {
				failure = k.addKey(key, kind)
			}
			return failure == nil
		})
		if err = cmp.Or(err, failure); err != nil {
			return err
		}
	}
	return nil
}

func (k keyRestore) addKey(key, kind string) error {
	deadline, err := k.then.integer("PEXPIRETIME", key)
	switch deadline = max(deadline, 0); {
	case err != nil:
		return err
	case hasPassed(deadline):
		k.others.Expired++
		return nil
	case kind == "list":
		return k.addList(key, deadline)
	case collections[kind].scan != "":
		return k.addMembers(key, collections[kind], deadline)
	}
	read := []any{"DUMP", key}
	value, err := k.then.text(read...)
	if failed(err) {
		return err
	} else if err != nil {
		k.others.record(item{name: key}, decision{conflict: "cannot be restored alone: " + err.Error()})
		return nil
	}
	return k.add(item{id: fingerprint(key, value), name: key, count: k.others, probes: [][]any{read}, decide: func() (decision, error) {
		switch now, err := k.now.text(read...); {
		case failed(err) || denied(err):
			return decision{}, err
		case err != nil || now != "":
			return decision{present: now == value, conflict: "has another value now"}, nil
		}
		return decision{guards: []guard{absent(key)}, commands: [][]any{{"RESTORE", key, deadline, value, "ABSTTL"}}}, nil
	}})
}

func (k keyRestore) addList(key string, deadline int64) error {
	q := k.lists[key]
	if q == nil || !k.writes {
		q = cmp.Or(q, &queueRestore{Queue: plainList.make(k.DB, key)})
		exists, err := k.now.integer("EXISTS", key)
		if err == nil && exists == 0 {
			q.expires = deadline
		} else if err == nil && !k.writes {
			err, k.lists[key] = q.survey(k.restorePass), q
		}
		if q.unknown = err; err != nil && !errors.Is(err, ErrInvalid) {
			return err
		}
	}
	if q.unknown != nil {
		k.others.record(item{name: key}, decision{conflict: "has another type now"})
		return nil
	}
	q.begin(k.others)
	return q.restore(k.restorePass, Waiting)
}

// A collection has the commands for a type with members.
type collection struct {
	scan, probe string
	width       int // words for each member
}

var collections = map[string]collection{"hash": {"HSCAN", "HMGET", 2}, "set": {"SSCAN", "SMISMEMBER", 1}, "zset": {"ZSCAN", "ZMSCORE", 2}}

func (k keyRestore) addMembers(key string, c collection, deadline int64) error {
	length, failure := k.then.length(key)
	var members [][]string
	var member []string
	err := k.then.pages(func(cursor string) []any { return []any{c.scan, key, cursor, "COUNT", scanCount} }, func(word string) bool {
		if member = append(member, word); len(member) < c.width {
			return true
		}
		if !k.handled[fingerprint(key, member[0])] && !k.handled[fingerprint(key, word)] && !isHueyLock(key, member[0]) {
			members = append(members, member)
		}
		if member = nil; length > smallKey || c.scan == "ZSCAN" {
			failure, members = cmp.Or(failure, k.addTogether(key, c, members, deadline)), nil
		}
		return failure == nil
	})
	if err = cmp.Or(err, failure); err != nil {
		return err
	}
	return k.addTogether(key, c, members, deadline)
}

func (k keyRestore) addTogether(key string, c collection, members [][]string, deadline int64) error {
	if len(members) == 0 {
		return nil
	}
	probe, exists := []any{c.probe, key}, []any{"EXISTS", key}
	for _, m := range members {
		probe = append(probe, m[0])
	}
	decide := func() (d decision, err error) {
		v, err := k.now.call(probe...)
		found, _ := v.([]any)
		for i, now := range found[:min(len(found), len(members))] {
			if now == nil || now == int64(0) {
				d.commands = append(d.commands, c.add(k.then, key, members[i])...)
			} else if c.scan == "HSCAN" && now != members[i][1] {
				return decision{conflict: "has another value in the field " + printable(members[i][0])}, nil
			}
		}
		d.present = err == nil && d.commands == nil
		if n, err := k.now.integer(exists...); err == nil && n == 0 && deadline > 0 {
			d.commands = append(d.commands, []any{"PEXPIREAT", key, deadline})
		}
		return d, err
	}
	return k.add(item{id: fingerprint(append(slices.Concat(members...), key)...), name: key, count: k.others, probes: [][]any{probe, exists}, decide: decide})
}

func (c collection) add(then *client, key string, member []string) [][]any {
	switch c.scan {
	case "SSCAN":
		return [][]any{{"SADD", key, member[0]}}
	case "ZSCAN":
		return [][]any{{"ZADD", key, "NX", member[1], member[0]}}
	}
	if at, _ := then.texts("HPEXPIRETIME", key, "FIELDS", 1, member[0]); len(at) == 1 && isNumber(at[0]) {
		return [][]any{{"HSETEX", key, "FNX", "PXAT", at[0], "FIELDS", 1, member[0], member[1]}}
	}
	return [][]any{{"HSETNX", key, member[0], member[1]}}
}

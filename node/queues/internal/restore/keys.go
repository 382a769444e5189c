package restore

import (
	"cmp"
	"errors"
	"slices"

	"github.com/trivetdb/trivet/node/queues/internal/libraries/plain"
	"github.com/trivetdb/trivet/node/queues/internal/message"
	"github.com/trivetdb/trivet/node/queues/internal/model"
	"github.com/trivetdb/trivet/node/queues/internal/payload"
	"github.com/trivetdb/trivet/node/queues/internal/place"
	"github.com/trivetdb/trivet/node/queues/internal/wire"
)

// A keyRestore adds the keys that are no part of a known queue. It adds missing members to those that exist.
type keyRestore struct {
	*restorePass
	others *Count
}

// smallKey is the length up to which a hash or set is taken for one record, and is not merged with another.
const smallKey = 64

// run leaves sorted sets and lists to the end, since workers may take from them and look for other keys.
func (k keyRestore) run() error {
	prefixes := map[string]bool{}
	for _, q := range k.restore.queues {
		if prefix := q.Lib.Restorer.Prefix; prefix != nil {
			prefixes[prefix(&q.Queue)] = true
		}
	}
	for _, late := range []bool{false, true} {
		err := k.Then.EachKey(k.restore.Match, func(key string) error {
			for i := range len(key) {
				if key[i] == ':' && prefixes[key[:i+1]] {
					return nil
				}
			}
			kind, err := k.Then.Text("TYPE", key)
			if err != nil || late != (kind == "list" || kind == "zset") || key == ledgerKey || isTransient(key, "") || k.Handled[model.Fingerprint(key)] {
				return err
			}
			return k.addKey(key, kind)
		})
		if err != nil {
			return err
		}
	}
	return nil
}

func (k keyRestore) addKey(key, kind string) error {
	deadline, err := k.Then.Integer("PEXPIRETIME", key)
	switch deadline = max(deadline, 0); {
	case err != nil:
		return err
	case model.HasPassed(deadline):
		k.others.Expired++
		return nil
	case kind == "list":
		return k.addList(key, deadline)
	case collections[kind].scan != "":
		return k.addMembers(key, collections[kind], deadline)
	}
	read := []any{"DUMP", key}
	value, err := k.Then.Text(read...)
	if wire.Fatal(err) {
		return err
	} else if err != nil {
		k.others.record(item{name: key}, model.Decision{Conflict: "cannot be restored alone: " + err.Error()})
		return nil
	}
	return k.add(item{id: model.Fingerprint(key, value), name: key, count: k.others, probes: [][]any{read}, decide: func() (model.Decision, error) {
		switch now, err := k.Now.Text(read...); {
		case wire.Fatal(err) || wire.Denied(err):
			return model.Decision{}, err
		case err != nil || now != "":
			return model.Decision{Present: now == value, Conflict: "has another value now"}, nil
		}
		return model.Decision{Guards: []model.Guard{absent(key)}, Commands: [][]any{{"RESTORE", key, deadline, value, "ABSTTL"}}}, nil
	}})
}

func (k keyRestore) addList(key string, deadline int64) error {
	q := k.restore.lists[key]
	if q == nil || !k.Writes {
		q = cmp.Or(q, &queueRestore{Queue: plain.List.Make(k.DB, key)})
		exists, err := k.Now.Integer("EXISTS", key)
		if err == nil && exists == 0 {
			q.expires = deadline
		} else if err == nil && !k.Writes {
			err, k.restore.lists[key] = q.survey(k.restorePass), q
		}
		if q.unknown = err; err != nil && !errors.Is(err, message.ErrInvalid) {
			return err
		}
	}
	if q.unknown != nil {
		k.others.record(item{name: key}, model.Decision{Conflict: "has another type now"})
		return nil
	}
	q.begin(k.others)
	return q.restore(k.restorePass, model.Waiting)
}

// A collection has the commands for a type with members.
type collection struct {
	scan, probe string
	width       int // words for each member
}

var collections = map[string]collection{"hash": {"HSCAN", "HMGET", 2}, "set": {"SSCAN", "SMISMEMBER", 1}, "zset": {"ZSCAN", "ZMSCORE", 2}}

func (k keyRestore) addMembers(key string, c collection, deadline int64) error {
	length, err := k.Then.Length(key)
	if err != nil {
		return err
	}
	var members [][]string
	var member []string
	err = k.Then.Pages([]any{c.scan, key, 0, "COUNT", place.ScanCount}, func(word string) (err error) {
		if member = append(member, word); len(member) < c.width {
			return nil
		}
		if !k.Handled[model.Fingerprint(key, member[0])] && !k.Handled[model.Fingerprint(key, word)] && !isTransient(key, member[0]) {
			members = append(members, member)
		}
		if member = nil; length > smallKey || c.scan == "ZSCAN" {
			err, members = k.addTogether(key, c, members, deadline), nil
		}
		return err
	})
	if err != nil {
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
	decide := func() (d model.Decision, err error) {
		v, err := k.Now.Call(probe...)
		found, _ := v.([]any)
		for i, now := range found[:min(len(found), len(members))] {
			if now == nil || now == int64(0) {
				d.Commands = append(d.Commands, c.add(k.Then, key, members[i])...)
			} else if c.scan == "HSCAN" && now != members[i][1] {
				return model.Decision{Conflict: "has another value in the field " + message.Printable(members[i][0])}, nil
			}
		}
		d.Present = err == nil && d.Commands == nil
		if n, err := k.Now.Integer(exists...); err == nil && n == 0 && deadline > 0 {
			d.Commands = append(d.Commands, []any{"PEXPIREAT", key, deadline})
		}
		return d, err
	}
	return k.add(item{id: model.Fingerprint(append(slices.Concat(members...), key)...), name: key, count: k.others, probes: [][]any{probe, exists}, decide: decide})
}

func (c collection) add(then *wire.Client, key string, member []string) [][]any {
	switch c.scan {
	case "SSCAN":
		return [][]any{{"SADD", key, member[0]}}
	case "ZSCAN":
		return [][]any{{"ZADD", key, "NX", member[1], member[0]}}
	}
	if at, _ := then.Texts("HPEXPIRETIME", key, "FIELDS", 1, member[0]); len(at) == 1 && payload.IsNumber(at[0]) {
		return [][]any{{"HSETEX", key, "FNX", "PXAT", at[0], "FIELDS", 1, member[0], member[1]}}
	}
	return [][]any{{"HSETNX", key, member[0], member[1]}}
}

func isTransient(key, field string) bool {
	return slices.ContainsFunc(restorable, func(l *model.Library) bool { return l.Restorer.Transient != nil && l.Restorer.Transient(key, field) })
}

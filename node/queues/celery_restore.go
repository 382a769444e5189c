package queues

import (
	"cmp"
	"encoding/json"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// Celery and huey count the finished parts of a chord outside the queue. Without that, its callback would never run.

// eachKey calls f for the keys that match a pattern, until it fails.
func eachKey(c *client, pattern string, f func(key string) error) (failure error) {
	err := c.pages(func(cursor string) []any { return []any{"SCAN", cursor, "MATCH", pattern, "COUNT", 1000} }, func(key string) bool {
		failure = f(key)
		return failure == nil
	})
	return cmp.Or(err, failure)
}

const chordPrefix = "celery-taskset-meta-"

var anyUUID = regexp.MustCompile(`[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}`)

// A chordKey is one of a chord's keys. The result backend may use any database and prefix.
type chordKey struct {
	db       int
	name     string
	restored bool
}

// celeryChords has the keys of each chord, by its ID.
type celeryChords map[string][]chordKey

func findChords(c *client) (all celeryChords, err error) {
	defer func(db int) { c.db = db }(c.db)
	all = celeryChords{}
	for c.db = 0; c.db < maxDatabases && err == nil; c.db++ {
		err = eachKey(c, "*"+chordPrefix+"*", func(key string) error {
			_, id, _ := strings.Cut(key, chordPrefix)
			id, _, _ = strings.Cut(id, ".")
			all[id] = append(all[id], chordKey{db: c.db, name: key})
			return nil
		})
	}
	return all, err
}

// restoreFor restores the chords of those IDs.
func (all celeryChords) restoreFor(p *restorePass, ids []string) error {
	for _, id := range ids {
		for i, key := range all[id] {
			if key.restored {
				continue
			}
			p.then.db, p.now.db, all[id][i].restored = key.db, key.db, true
			if err := restoreChordKey(p, key.name, id); err != nil {
				return err
			}
		}
	}
	return nil
}

// place returns the database of a chord, and how the names of its keys begin.
func (all celeryChords) place(id string) (db int, prefix string) {
	if len(all[id]) == 0 {
		return 0, ""
	}
	before, _, _ := strings.Cut(all[id][0].name, chordPrefix)
	return all[id][0].db, before + chordPrefix + id
}

// A celeryPart is a task's place in a group, which may be that of a chord.
type celeryPart struct {
	group, task string
	index       int
}

// celeryParts finds those in a task's headers, or in the signatures of what follows it.
func celeryParts(v any, groupField, taskField string) (all []celeryPart) {
	inner, _ := v.([]any)
	if fields, ok := v.(map[string]any); ok {
		group, _ := fields[groupField].(string)
		task, _ := fields[taskField].(string)
		if index, ok := fields["group_index"].(float64); ok && group != "" {
			all = append(all, celeryPart{group, task, int(index)})
		}
		inner = slices.Collect(maps.Values(fields))
	}
	for _, v := range inner {
		all = append(all, celeryParts(v, groupField, taskField)...)
	}
	return all
}

// A chordRestore has Celery's chords of then and now. It looks for them when it meets the first task of a group.
type chordRestore struct{ then, now celeryChords }

// put returns the commands that bring a task back, and that make its chords forget a run since then.
func (r *chordRestore) put(p *restorePass, task string, push []any) (d decision, err error) {
	d.commands = [][]any{push}
	var j Job
	decodeCelery(p.then, element{text: task}, &j)
	body, group := unpack(j.stored, 64<<20), jsonString(task, "headers", "group")
	if group == "" && !strings.Contains(body, "group_index") {
		return d, nil
	}
	defer func() { p.then.db, p.now.db = p.DB, p.DB }()
	if r.then == nil {
		if r.then, err = findChords(p.then); err == nil && p.writes {
			r.now, err = findChords(p.now)
		}
	}
	var headers, next any // what cannot be read has no parts
	_ = json.Unmarshal([]byte(jsonAt(task, "headers")), &headers)
	_ = json.Unmarshal([]byte(jsonAt(string(serialized(body)), "2")), &next)
	for _, part := range append(celeryParts(headers, "group", "id"), celeryParts(next, "group_id", "task_id")...) {
		if db, chord := r.then.place(part.group); chord != "" {
			d.parts = append(d.parts, chordPart{part.group, part.index, celeryChord{p, db, chord}.lacks})
		}
		db, chord := r.now.place(part.group)
		if p.now.db = db; chord == "" {
			continue
		}
		if ordered, _ := p.now.has("zset", chord+".j"); ordered {
			d.commands = append(d.commands, []any{"SELECT", db}, []any{"ZREMRANGEBYSCORE", chord + ".j", part.index, part.index},
				[]any{"SREM", chord + ".d", part.task + ":" + text(part.index)}, []any{"SELECT", p.DB})
		}
	}
	if err != nil || !p.writes {
		return d, err
	}
	named := anyUUID.FindAllString(body, -1)
	for _, id := range named { // a chord that has begun and failed since then will begin again
		db, chord := r.now.place(id)
		if chord != "" && r.then[id] == nil && id != group && !slices.ContainsFunc(r.now[id], func(k chordKey) bool { return k.name == chord+".s" }) {
			d.commands = append(d.commands, []any{"SELECT", db}, []any{"DEL", chord + ".j", chord + ".d"}, []any{"SELECT", p.DB})
		}
	}
	return d, r.then.restoreFor(p, append(named, group))
}

type celeryChord struct {
	*restorePass
	db     int
	prefix string
}

// lacks counts a part that has failed since then as missing.
func (c celeryChord) lacks(queued map[int]bool) (missing, size int, err error) {
	c.then.db, c.now.db = c.db, c.db
	defer func() { c.then.db, c.now.db = c.DB, c.DB }()
	stored, err := c.then.text("GET", c.prefix+".s")
	size, _ = strconv.Atoi(stored)
	finished, _ := c.then.length(c.prefix + ".j")
	missing = size - len(queued) - int(finished)
	ordered, _ := c.now.has("zset", c.prefix+".j")
	for i := 0; i < size && missing > 0 && ordered && err == nil; i++ {
		if queued[i] {
			continue
		}
		if before, _ := c.then.integer("ZCOUNT", c.prefix+".j", i, i); before == 0 {
			var since []string
			if since, err = c.now.texts("ZRANGEBYSCORE", c.prefix+".j", i, i); len(since) > 0 && strings.Contains(since[0], "SUCCESS") {
				missing--
			}
		}
	}
	return missing, size, err
}

func restoreChordKey(p *restorePass, key, id string) error {
	if strings.HasSuffix(key, ".c") {
		return nil
	}
	if chord, size := strings.CutSuffix(key, ".s"); size { // Celery ignores the parts of a chord that has lately ended
		const reopen = "if redis.call('EXISTS', KEYS[1]) == 0 then redis.call('DEL', KEYS[2]) end"
		if _, err := p.now.call("EVAL", reopen, 2, key, chord+".c"); err != nil {
			return err
		}
	}
	err := addMissing(p, key)
	if prefix, nested := strings.CutSuffix(key, chordPrefix+id); nested && err == nil { // such a chord reads each part's result
		var parts string
		parts, err = p.then.text("GET", key)
		for _, part := range anyUUID.FindAllString(parts, -1) {
			err = cmp.Or(err, addMissing(p, prefix+"celery-task-meta-"+part))
		}
	}
	return err
}

// addMissing copies a key unless it exists. A sorted set that does gets its missing members.
func addMissing(p *restorePass, key string) error {
	deadline, err := p.then.integer("PEXPIRETIME", key)
	if err != nil || deadline == -2 || hasPassed(deadline) {
		return err
	}
	dump, err := p.then.text("DUMP", key)
	if err == nil {
		_, err = p.now.call("RESTORE", key, max(deadline, 0), dump, "ABSTTL")
	}
	if err == nil || !strings.HasPrefix(err.Error(), "BUSYKEY") {
		return err
	}
	if sorted, err := p.then.has("zset", key); !sorted {
		return err
	}
	members, err := scored(p.then, "ZRANGE", key, 0, -1, "WITHSCORES")
	for i := 0; i < len(members) && err == nil; i++ {
		_, err = p.now.call("ZADD", key, "NX", formatScore(members[i].at), members[i].text)
	}
	return err
}

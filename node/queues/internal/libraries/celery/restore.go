package celery

import (
	"bytes"
	"cmp"
	"encoding/json"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/trivetdb/trivet/node/queues/internal/model"
	"github.com/trivetdb/trivet/node/queues/internal/payload"
	"github.com/trivetdb/trivet/node/queues/internal/place"
	"github.com/trivetdb/trivet/node/queues/internal/wire"
)

// Celery counts the finished parts of a chord outside the queue. Without that, its callback would never run.

const chordPrefix = "celery-taskset-meta-"

// A chordKey is one of a chord's keys. The result backend may use any database and prefix.
type chordKey struct {
	db       int
	name     string
	restored bool
}

// celeryChords has the keys of each chord, by its ID.
type celeryChords map[string][]chordKey

// findChords looks for them once.
func findChords(c *wire.Client) (celeryChords, error) {
	return wire.Once(c, chordKey{}, func() (all celeryChords, err error) {
		defer c.Use(0)()
		used, err := c.Databases()
		if err != nil {
			return nil, err
		}
		all = celeryChords{}
		for _, c.DB = range used {
			err := c.EachKey("*"+chordPrefix+"*", func(key string) error {
				_, id, _ := strings.Cut(key, chordPrefix)
				id, _, _ = strings.Cut(id, ".")
				all[id] = append(all[id], chordKey{db: c.DB, name: key})
				return nil
			})
			if err != nil && !wire.DeniedDatabase(err) {
				return all, err
			}
		}
		return all, nil
	})
}

// restoreFor restores the chords of those IDs.
func (all celeryChords) restoreFor(p *model.Pass, ids []string) error {
	for _, id := range ids {
		for i, key := range all[id] {
			if key.restored {
				continue
			}
			p.Then.DB, p.Now.DB, all[id][i].restored = key.db, key.db, true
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

// isChordCommand reports whether a command stores a chord, or is an earlier restore's for a chord or its results.
func isChordCommand(name string, key []byte, _ bool) bool {
	return name == "SET" && bytes.Contains(key, []byte(chordPrefix)) || name == "RESTORE" && bytes.Contains(key, []byte("celery-task"))
}

// putTask returns the commands that bring a task back, and that make its chords forget a run since then.
func putTask(p *model.Pass, task string, push []any) (d model.Decision, err error) {
	d.Commands = [][]any{push}
	var j model.Job
	decodeCelery(p.Then, nil, place.Element{Text: task}, &j)
	body, group := payload.Unpack(j.Stored, 64<<20), payload.JSONString(task, "headers", "group")
	if group == "" && !strings.Contains(body, "group_index") {
		return d, nil
	}
	defer func() { p.Then.DB, p.Now.DB = p.DB, p.DB }()
	var now celeryChords
	then, err := findChords(p.Then)
	if err == nil && p.Writes {
		now, err = findChords(p.Now)
	}
	var headers, next any // what cannot be read has no parts
	_ = json.Unmarshal([]byte(payload.JSONAt(task, "headers")), &headers)
	_ = json.Unmarshal([]byte(payload.JSONAt(string(payload.Serialized(body)), "2")), &next)
	for _, part := range append(celeryParts(headers, "group", "id"), celeryParts(next, "group_id", "task_id")...) {
		if db, chord := then.place(part.group); chord != "" {
			d.Parts = append(d.Parts, model.ChordPart{Chord: part.group, Index: part.index, Lacks: celeryChord{p, db, chord}.lacks})
		}
		db, chord := now.place(part.group)
		if p.Now.DB = db; chord == "" {
			continue
		}
		if ordered, _ := p.Now.Has("zset", chord+".j"); ordered {
			d.Commands = append(d.Commands, []any{"SELECT", db}, []any{"ZREMRANGEBYSCORE", chord + ".j", part.index, part.index},
				[]any{"SREM", chord + ".d", part.task + ":" + wire.Text(part.index)}, []any{"SELECT", p.DB})
		}
	}
	if err != nil || !p.Writes {
		return d, err
	}
	named := payload.AnyUUID.FindAllString(body, -1)
	for _, id := range named { // a chord that has begun and failed since then will begin again
		db, chord := now.place(id)
		if chord != "" && then[id] == nil && id != group && !slices.ContainsFunc(now[id], func(k chordKey) bool { return k.name == chord+".s" }) {
			d.Commands = append(d.Commands, []any{"SELECT", db}, []any{"DEL", chord + ".j", chord + ".d"}, []any{"SELECT", p.DB})
		}
	}
	return d, then.restoreFor(p, append(named, group))
}

type celeryChord struct {
	*model.Pass
	db     int
	prefix string
}

// lacks counts a part that has failed since then as missing.
func (c celeryChord) lacks(queued map[int]bool) (missing, size int, err error) {
	defer c.Then.Use(c.db)()
	defer c.Now.Use(c.db)()
	stored, err := c.Then.Text("GET", c.prefix+".s")
	size, _ = strconv.Atoi(stored)
	finished, _ := c.Then.Length(c.prefix + ".j")
	missing = size - len(queued) - int(finished)
	ordered, _ := c.Now.Has("zset", c.prefix+".j")
	for i := 0; i < size && missing > 0 && ordered && err == nil; i++ {
		if queued[i] {
			continue
		}
		if before, _ := c.Then.Integer("ZCOUNT", c.prefix+".j", i, i); before == 0 {
			var since []string
			if since, err = c.Now.Texts("ZRANGEBYSCORE", c.prefix+".j", i, i); len(since) > 0 && strings.Contains(since[0], "SUCCESS") {
				missing--
			}
		}
	}
	return missing, size, err
}

func restoreChordKey(p *model.Pass, key, id string) error {
	if strings.HasSuffix(key, ".c") {
		return nil
	}
	if chord, size := strings.CutSuffix(key, ".s"); size { // Celery ignores the parts of a chord that has lately ended
		const reopen = "if redis.call('EXISTS', KEYS[1]) == 0 then redis.call('DEL', KEYS[2]) end"
		if _, err := p.Now.Call("EVAL", reopen, 2, key, chord+".c"); err != nil {
			return err
		}
	}
	err := addMissing(p, key)
	if prefix, nested := strings.CutSuffix(key, chordPrefix+id); nested && err == nil { // such a chord reads each part's result
		var parts string
		parts, err = p.Then.Text("GET", key)
		for _, part := range payload.AnyUUID.FindAllString(parts, -1) {
			err = cmp.Or(err, addMissing(p, prefix+"celery-task-meta-"+part))
		}
	}
	return err
}

// addMissing copies a key unless it exists. A sorted set that does gets its missing members.
func addMissing(p *model.Pass, key string) error {
	deadline, err := p.Then.Integer("PEXPIRETIME", key)
	if err != nil || deadline == -2 || model.HasPassed(deadline) {
		return err
	}
	dump, err := p.Then.Text("DUMP", key)
	if err == nil {
		_, err = p.Now.Call("RESTORE", key, max(deadline, 0), dump, "ABSTTL")
	}
	if err == nil || !strings.HasPrefix(err.Error(), "BUSYKEY") {
		return err
	}
	if sorted, err := p.Then.Has("zset", key); !sorted {
		return err
	}
	members, err := place.Scored(p.Then, "ZRANGE", key, 0, -1, "WITHSCORES")
	for i := 0; i < len(members) && err == nil; i++ {
		_, err = p.Now.Call("ZADD", key, "NX", place.FormatScore(members[i].At), members[i].Text)
	}
	return err
}

// restoreSources reads fetched tasks without their index, to which an option may have given another name.
func restoreSources(_ *wire.Client, q *model.Queue, state model.State) (place.Place, error) {
	switch state {
	case model.Waiting:
		return q.Places[state], nil
	case model.Running:
		return place.At(q.Namespace+"unacked", place.Front), nil
	}
	return nil, nil
}

func prepareCelery(p *model.Pass, q *model.Queue) error {
	set, member := usualBinding(q.Entry)
	if had, err := p.Then.IsMember(set, member); !had && q.Exchange == "" { // the name may have a prefix
		return err
	}
	_, err := p.Now.Call("SADD", cmp.Or(q.Exchange, set), cmp.Or(q.Binding, member))
	return err
}

// putCelery lets a task that a worker had fetched wait again. Those include all with a countdown.
func putCelery(p *model.Pass, q *model.Queue, j model.OldJob) (model.Decision, error) {
	if j.State != model.Running {
		return putTask(p, j.Text, j.Back())
	}
	exchange, route := payload.JSONString(j.Text, "1"), payload.JSONString(j.Text, "2")
	bindings, err := p.Then.Texts("SMEMBERS", q.Namespace+bindingPrefix+exchange)
	ours := exchange == "" && route == q.Local()
	for _, binding := range bindings {
		if name, _, _ := parseBinding(binding); name == q.Local() {
			ours = ours || routes(binding, route)
		}
	}
	if !ours {
		return model.Decision{}, err
	}
	task := payload.JSONAt(j.Text, "0")
	return putTask(p, task, []any{"LPUSH", q.Key, task})
}

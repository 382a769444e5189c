package queues

import (
	"cmp"
	"regexp"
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
	db   int
	name string
}

// celeryChords has the keys of each chord that is not restored yet, by its ID.
type celeryChords map[string][]chordKey

func findChords(then *client) (all celeryChords, err error) {
	defer func(db int) { then.db = db }(then.db)
	all = celeryChords{}
	for then.db = 0; then.db < maxDatabases && err == nil; then.db++ {
		err = eachKey(then, "*"+chordPrefix+"*", func(key string) error {
			_, id, _ := strings.Cut(key, chordPrefix)
			id, _, _ = strings.Cut(id, ".")
			all[id] = append(all[id], chordKey{then.db, key})
			return nil
		})
	}
	return all, err
}

// restoreFor restores the chords that a task names. Its body has those that follow it.
func (all celeryChords) restoreFor(p *restorePass, task string) error {
	if len(all) == 0 {
		return nil
	}
	defer func() { p.then.db, p.now.db = p.DB, p.DB }()
	var j Job
	decodeCelery(p.then, element{text: task}, &j)
	for _, id := range append(anyUUID.FindAllString(unpack(j.stored, 64<<20), -1), jsonString(jsonAt(task, "headers"), "group")) {
		for _, key := range all[id] {
			p.then.db, p.now.db = key.db, key.db
			if err := restoreChordKey(p, key.name, id); err != nil {
				return err
			}
		}
		delete(all, id)
	}
	return nil
}

func restoreChordKey(p *restorePass, key, id string) error {
	if strings.HasSuffix(key, ".c") {
		return nil
	}
	err := addMissing(p, key)
	if chord, size := strings.CutSuffix(key, ".s"); size && err == nil { // Celery ignores the parts of a chord that it has marked as done
		const reopen = "if redis.call('GET', KEYS[1]) == 'done' then redis.call('DEL', KEYS[1]) end"
		_, err = p.now.call("EVAL", reopen, 1, chord+".c")
	}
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

// Each adds a record of huey's if it is missing, and then counts it for the chord ARGV[1], if any.
const (
	addHueyField = `if redis.call('HSETNX', KEYS[1], ARGV[3], ARGV[2]) == 1 and ARGV[1] ~= '' then
  redis.call('HINCRBY', KEYS[2], ARGV[1], 1)
end`
	addHueyKey = `if redis.call('SETNX', KEYS[1], ARGV[2]) == 1 and ARGV[1] ~= '' then
  redis.call('INCR', KEYS[2])
  if tonumber(ARGV[3]) > 0 then
    redis.call('PEXPIRE', KEYS[1], ARGV[3])
    redis.call('PEXPIRE', KEYS[2], ARGV[3])
  end
end`
)

// hueyRecord matches the revocation of one task, and the result of a chord's part.
var hueyRecord = regexp.MustCompile(`^(?:r:.+|(chord:.+):\d+)$`)

// prepareHuey restores those records, for both of huey's ways to store results.
func prepareHuey(p *restorePass, q *queueRestore) (failure error) {
	hash, prefix := "huey.results."+q.Name, "huey.r."+q.Name+"."
	add := func(read []any, script, key, counter, chord string, more any) error {
		value, err := p.then.text(read...)
		if err == nil {
			_, err = p.now.call("EVAL", script, 2, key, counter, chord, value, more)
		}
		return err
	}
	err := p.then.pages(func(cursor string) []any { return []any{"HSCAN", hash, cursor, "COUNT", 1000, "NOVALUES"} }, func(field string) bool {
		if m := hueyRecord.FindStringSubmatch(field); m != nil {
			failure = add([]any{"HGET", hash, field}, addHueyField, hash, "huey.counters."+q.Name, m[1], field)
		}
		return failure == nil
	})
	return cmp.Or(err, failure, eachKey(p.then, prefix+"[rc]*:*", func(key string) error {
		m := hueyRecord.FindStringSubmatch(strings.TrimPrefix(key, prefix))
		life, err := p.then.integer("PTTL", key)
		if m == nil || err != nil {
			return err
		}
		return add([]any{"GET", key}, addHueyKey, key, "huey.c."+q.Name+"."+m[1], m[1], life)
	}))
}

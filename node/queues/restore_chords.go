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
	db       int
	name     string
	restored bool
}

// celeryChords has the keys of each chord, by its ID.
type celeryChords map[string][]chordKey

func findChords(then *client) (all celeryChords, err error) {
	defer func(db int) { then.db = db }(then.db)
	all = celeryChords{}
	for then.db = 0; then.db < maxDatabases && err == nil; then.db++ {
		err = eachKey(then, "*"+chordPrefix+"*", func(key string) error {
			_, id, _ := strings.Cut(key, chordPrefix)
			id, _, _ = strings.Cut(id, ".")
			all[id] = append(all[id], chordKey{db: then.db, name: key})
			return nil
		})
	}
	return all, err
}

// restoreFor restores the chords that a task names. Its body has those that follow it.
func (all celeryChords) restoreFor(p *restorePass, task string) error {
	defer func() { p.then.db, p.now.db = p.DB, p.DB }()
	var j Job
	decodeCelery(p.then, element{text: task}, &j)
	for _, id := range append(anyUUID.FindAllString(unpack(j.stored, 64<<20), -1), jsonString(jsonAt(task, "headers"), "group")) {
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

// put returns the commands that bring a task back, and that make its chord forget a run since then.
func (all celeryChords) put(p *restorePass, task string, push []any) (d decision, _ error) {
	if len(all) == 0 {
		return doing(push)
	}
	headers := jsonAt(task, "headers")
	defer func() { p.now.db = p.DB }()
	for _, key := range all[jsonString(headers, "group")] {
		chord, size := strings.CutSuffix(key.name, ".s")
		index := jsonAt(headers, "group_index")
		if p.now.db = key.db; !size || !isNumber(index) {
			continue
		}
		if ordered, _ := p.now.has("zset", chord+".j"); ordered {
			d.commands = append(d.commands, []any{"SELECT", key.db}, []any{"ZREMRANGEBYSCORE", chord + ".j", index, index},
				[]any{"SREM", chord + ".d", jsonString(headers, "id") + ":" + index}, []any{"SELECT", p.DB})
		}
	}
	d.commands = append(d.commands, push)
	return d, all.restoreFor(p, task)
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

// Each adds a record of huey's if it is missing, and then counts it for the chord ARGV[1].
const (
	addHueyField = `if redis.call('HSETNX', KEYS[1], ARGV[3], ARGV[2]) == 1 then
  redis.call('HINCRBY', KEYS[2], ARGV[1], 1)
end`
	addHueyKey = `if redis.call('SETNX', KEYS[1], ARGV[2]) == 1 then
  redis.call('INCR', KEYS[2])
  if tonumber(ARGV[3]) > 0 then
    redis.call('PEXPIRE', KEYS[1], ARGV[3])
    redis.call('PEXPIRE', KEYS[2], ARGV[3])
  end
end`
)

// hueyRecord matches the result of a chord's part.
var hueyRecord = regexp.MustCompile(`^(chord:.+):\d+$`)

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
	return cmp.Or(err, failure, eachKey(p.then, prefix+"chord:*", func(key string) error {
		m := hueyRecord.FindStringSubmatch(strings.TrimPrefix(key, prefix))
		life, err := p.then.integer("PTTL", key)
		if m == nil || err != nil {
			return err
		}
		return add([]any{"GET", key}, addHueyKey, key, "huey.c."+q.Name+"."+m[1], m[1], life)
	}))
}

// putHuey restores a revocation only with its task. That of a task which is still queued may have been lifted.
func putHuey(p *restorePass, q *queueRestore, j oldJob) (decision, error) {
	if !p.writes {
		return doing(j.back())
	}
	const stamp = 8
	task, id := j.text, q.idIn(p.then, j.state, j.element)
	if j.state == Waiting && j.holder == fromSorted {
		task = task[min(stamp, len(task)):]
	}
	if task = unpack(task, 64<<20); id == j.text { // it is too large to decode
		id = cmp.Or(anyUUID.FindString(task), id)
	}
	d, err := putHueyPart(p, q, j, task)
	hash, key := "huey.results."+q.Name, "huey.r."+q.Name+".r:"+id
	inHash, hashErr := p.then.text("HGET", hash, "r:"+id)
	if inHash != "" {
		d.commands = append(d.commands, []any{"HSETNX", hash, "r:" + id, inHash})
	}
	inKey, keyErr := p.then.text("GET", key)
	if inKey != "" {
		d.commands = append(d.commands, []any{"SETNX", key, inKey})
	}
	return d, cmp.Or(err, hashErr, keyErr)
}

// putHueyPart takes back the result that a chord's part has had since then, or it would count twice.
func putHueyPart(p *restorePass, q *queueRestore, j oldJob, task string) (decision, error) {
	chord, part := hueyPart(task)
	if chord == "" {
		return doing(j.back())
	}
	hash, key := "huey.results."+q.Name, "huey.r."+q.Name+"."+part
	if p.now.hasField(hash, part) {
		return doing([]any{"HDEL", hash, part}, []any{"HINCRBY", "huey.counters." + q.Name, chord, -1}, j.back())
	}
	if n, err := p.now.integer("EXISTS", key); n == 0 {
		return decision{commands: [][]any{j.back()}}, err
	}
	return doing([]any{"DEL", key}, []any{"DECR", "huey.c." + q.Name + "." + chord}, j.back())
}

// hueyPart looks in a pickle of any size for a chord's ID, its size and the task's index. It returns the names of their records.
func hueyPart(task string) (chord, part string) {
	const idBytes = 36
	for rest, found := task, true; found; {
		if _, rest, found = strings.Cut(rest, "\x8c$"); len(rest) > idBytes && anyUUID.MatchString(rest[:idBytes]) {
			size, after := pickledInt(rest[idBytes+1:])
			if index, _ := pickledInt(after); index >= 0 && index < size {
				return "chord:" + rest[:idBytes], "chord:" + rest[:idBytes] + ":" + text(index)
			}
		}
	}
	return "", ""
}

// pickledInt returns -1 unless data begins with BININT1, BININT2 or BININT.
func pickledInt(data string) (n int, rest string) {
	if len(data) < 5 || !strings.Contains("KMJ", data[:1]) {
		return -1, ""
	}
	width := 1 << strings.Index("KMJ", data[:1])
	for i := width; i > 0; i-- {
		n = n<<8 | int(data[i])
	}
	return n, data[1+width:]
}

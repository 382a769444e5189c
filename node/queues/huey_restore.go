package queues

import (
	"cmp"
	"regexp"
	"strings"
)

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
	const stamp = 8
	task, id := j.text, q.idIn(p.then, j.state, j.element)
	if j.state == Waiting && j.holder == fromSorted {
		task = task[min(stamp, len(task)):]
	}
	if task = unpack(task, 64<<20); id == j.text { // it is too large to decode
		id = cmp.Or(anyUUID.FindString(task), id)
	}
	d := decision{commands: [][]any{j.back()}, parts: hueyParts(p, q.Name, task)}
	if !p.writes {
		return d, nil
	}
	for _, part := range d.parts {
		forget, err := forgetHueyPart(p.now, q.Name, part)
		if err != nil {
			return d, err
		}
		if once := fingerprint(part.chord, text(part.index)); forget != nil && !p.forgotten[once] {
			d.commands, p.forgotten[once] = append(d.commands, forget...), true
		}
	}
	hash, key := "huey.results."+q.Name, "huey.r."+q.Name+".r:"+id
	inHash, hashErr := p.then.text("HGET", hash, "r:"+id)
	if inHash != "" {
		d.commands = append(d.commands, []any{"HSETNX", hash, "r:" + id, inHash})
	}
	inKey, keyErr := p.then.text("GET", key)
	if inKey != "" {
		d.commands = append(d.commands, []any{"SETNX", key, inKey})
	}
	return d, cmp.Or(hashErr, keyErr)
}

// forgetHueyPart takes back the result that a chord's part has had since then, or it would count twice.
func forgetHueyPart(now *client, queue string, part chordPart) ([][]any, error) {
	chord := "chord:" + part.chord
	record := chord + ":" + text(part.index)
	hash, key := "huey.results."+queue, "huey.r."+queue+"."+record
	if now.hasField(hash, record) {
		return [][]any{{"HDEL", hash, record}, {"HINCRBY", "huey.counters." + queue, chord, -1}}, nil
	}
	if n, err := now.integer("EXISTS", key); n == 0 {
		return nil, err
	}
	return [][]any{{"DEL", key}, {"DECR", "huey.c." + queue + "." + chord}}, nil
}

// hueyParts looks in a pickle of any size for the IDs of chords, each with its size and the part's index.
func hueyParts(p *restorePass, queue, task string) (all []chordPart) {
	const idBytes, callback = 36, "h\x02" // the class Message again
	for rest, found := task, true; found; {
		if _, rest, found = strings.Cut(rest, "\x8c$"); len(rest) <= idBytes || !anyUUID.MatchString(rest[:idBytes]) {
			continue
		}
		size, after := pickledInt(rest[idBytes+1:])
		if index, after := pickledInt(after); index >= 0 && index < size && strings.HasPrefix(after, callback) {
			c := hueyChord{p, queue, strings.Clone(rest[:idBytes]), size}
			all = append(all, chordPart{c.id, index, c.lacks})
		}
	}
	return all
}

type hueyChord struct {
	*restorePass
	queue, id string
	size      int
}

func (c hueyChord) lacks(queued map[int]bool) (missing, size int, failure error) {
	finished := func(in *client, index int) bool {
		undo, err := forgetHueyPart(in, c.queue, chordPart{chord: c.id, index: index})
		failure = cmp.Or(failure, err)
		return undo != nil
	}
	for i := 0; i < c.size && failure == nil; i++ {
		if !queued[i] && !finished(c.then, i) && !finished(c.now, i) {
			missing++
		}
	}
	return missing, c.size, failure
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

// isHueyLock reports whether a key or its field is a task's lock. Nobody would release one that is restored, and huey drops the tasks that meet it.
func isHueyLock(key, field string) bool {
	return strings.HasPrefix(key, "huey.results.") && strings.Contains(field, ".lock.") || strings.HasPrefix(key, "huey.r.") && strings.Contains(key, ".lock.")
}

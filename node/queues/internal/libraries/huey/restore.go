package huey

import (
	"cmp"
	"regexp"
	"strings"

	"github.com/trivetdb/trivet/node/queues/internal/model"
	"github.com/trivetdb/trivet/node/queues/internal/payload"
	"github.com/trivetdb/trivet/node/queues/internal/pickle"
	"github.com/trivetdb/trivet/node/queues/internal/place"
	"github.com/trivetdb/trivet/node/queues/internal/wire"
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
func prepareHuey(p *model.Pass, q *model.Queue) error {
	hash, prefix := "huey.results."+q.Name, "huey.r."+q.Name+"."
	add := func(read []any, script, key, counter, chord string, more any) error {
		value, err := p.Then.Text(read...)
		if err == nil {
			_, err = p.Now.Call("EVAL", script, 2, key, counter, chord, value, more)
		}
		return err
	}
	err := p.Then.Pages([]any{"HSCAN", hash, 0, "COUNT", 1000, "NOVALUES"}, func(field string) error {
		if m := hueyRecord.FindStringSubmatch(field); m != nil {
			return add([]any{"HGET", hash, field}, addHueyField, hash, "huey.counters."+q.Name, m[1], field)
		}
		return nil
	})
	return cmp.Or(err, p.Then.EachKey(prefix+"chord:*", func(key string) error {
		m := hueyRecord.FindStringSubmatch(strings.TrimPrefix(key, prefix))
		life, err := p.Then.Integer("PTTL", key)
		if m == nil || err != nil {
			return err
		}
		return add([]any{"GET", key}, addHueyKey, key, "huey.c."+q.Name+"."+m[1], m[1], life)
	}))
}

// putHuey restores a revocation only with its task. That of a task which is still queued may have been lifted.
func putHuey(p *model.Pass, q *model.Queue, j model.OldJob) (model.Decision, error) {
	task, id := j.Text, q.IDIn(p.Then, j.State, j.Element)
	commands := [][]any{j.Back()}
	switch {
	case isLeased(j.Element) && j.Text == "":
		return model.Decision{Hollow: true}, nil
	case isLeased(j.Element):
		p.Handle(itemsPrefix + q.Name)
		task = decodeLease(j.Element, new(model.Job))
		commands = putLeased(q, j)
	case j.State == model.Waiting && j.Holder == place.FromSorted:
		task = task[min(stampBytes, len(task)):]
	}
	if task = payload.Unpack(task, 64<<20); id == j.Text { // it is too large to decode
		id = cmp.Or(payload.AnyUUID.FindString(task), id)
	}
	d := model.Decision{Commands: commands, Parts: hueyParts(p, q.Name, task)}
	if !p.Writes {
		return d, nil
	}
	forgotten, _ := wire.Once(p.Now, hueyChord{}, func() (map[uint64]bool, error) { return map[uint64]bool{}, nil })
	for _, part := range d.Parts {
		forget, err := forgetHueyPart(p.Now, q.Name, part)
		if err != nil {
			return d, err
		}
		if which := model.Fingerprint(part.Chord, wire.Text(part.Index)); forget != nil && !forgotten[which] {
			d.Commands, forgotten[which] = append(d.Commands, forget...), true
		}
	}
	hash, key := "huey.results."+q.Name, "huey.r."+q.Name+".r:"+id
	inHash, hashErr := p.Then.Text("HGET", hash, "r:"+id)
	if inHash != "" {
		d.Commands = append(d.Commands, []any{"HSETNX", hash, "r:" + id, inHash})
	}
	inKey, keyErr := p.Then.Text("GET", key)
	if inKey != "" {
		d.Commands = append(d.Commands, []any{"SETNX", key, inKey})
	}
	return d, cmp.Or(hashErr, keyErr)
}

// forgetHueyPart takes back the result that a chord's part has had since then, or it would count twice.
func forgetHueyPart(now *wire.Client, queue string, part model.ChordPart) ([][]any, error) {
	chord := "chord:" + part.Chord
	record := chord + ":" + wire.Text(part.Index)
	hash, key := "huey.results."+queue, "huey.r."+queue+"."+record
	if now.HasField(hash, record) {
		return [][]any{{"HDEL", hash, record}, {"HINCRBY", "huey.counters." + queue, chord, -1}}, nil
	}
	if n, err := now.Integer("EXISTS", key); n == 0 {
		return nil, err
	}
	return [][]any{{"DEL", key}, {"DECR", "huey.c." + queue + "." + chord}}, nil
}

// hueyParts looks in a pickle of any size for the IDs of chords, each with its size and the part's index.
func hueyParts(p *model.Pass, queue, task string) (all []model.ChordPart) {
	const idBytes, callback = 36, pickle.Ref(2) // the class Message again
	var last [3]any
	for token := range pickle.Tokens(task) {
		id, _ := last[0].(string)
		size, _ := last[1].(int64)
		index, isInt := last[2].(int64)
		if token == callback && isInt && index >= 0 && index < size && len(id) == idBytes && payload.AnyUUID.MatchString(id) {
			c := hueyChord{p, queue, strings.Clone(id), int(size)}
			all = append(all, model.ChordPart{Chord: c.id, Index: int(index), Lacks: c.lacks})
		}
		last = [3]any{last[1], last[2], token}
	}
	return all
}

type hueyChord struct {
	*model.Pass
	name, id string
	size     int
}

func (c hueyChord) lacks(queued map[int]bool) (missing, size int, failure error) {
	finished := func(in *wire.Client, index int) bool {
		undo, err := forgetHueyPart(in, c.name, model.ChordPart{Chord: c.id, Index: index})
		failure = cmp.Or(failure, err)
		return undo != nil
	}
	for i := 0; i < c.size && failure == nil; i++ {
		if !queued[i] && !finished(c.Then, i) && !finished(c.Now, i) {
			missing++
		}
	}
	return missing, c.size, failure
}

// isHueyLock reports whether a key or its field is a task's lock. Nobody would release one that is restored, and huey drops the tasks that meet it.
func isHueyLock(key, field string) bool {
	return strings.HasPrefix(key, "huey.results.") && strings.Contains(field, ".lock.") || strings.HasPrefix(key, "huey.r.") && strings.Contains(key, ".lock.")
}

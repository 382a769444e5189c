package queues

import (
	"encoding/binary"
	"math"
	"regexp"
	"strings"
	"time"

	"github.com/trivetdb/trivet/node/queues/internal/pickle"
)

var huey = &library{
	name: "huey",
	recognizer: byKeys{drains: true, keys: []pattern{
		glob("list", "huey.redis.*"), glob("zset", "huey.redis.*"), glob("zset", "huey.schedule.*"), glob("hash", "huey.results.*"),
	}},
	queue: func(e entry) Queue {
		key := "huey.redis." + e.name
		ended := several(resultStore{hash: "huey.results." + e.name}.place(), resultStore{prefix: "huey.r." + e.name + "."}.place())
		return Queue{Key: key, places: map[State]place{
			Waiting: inList(key, back), Delayed: at("huey.schedule."+e.name, front).timed(hueyDue), Failed: ended, Completed: ended,
		}}
	},
	decode: decodeHuey, format: hueyFormat, owns: hasPrefix("huey."), hidesIDs: true, workers: takers, restorer: &restorer{byID: true, prepare: prepareHuey, put: putHuey},
	noRetry: "huey does not keep the name or arguments of a failed task, so it cannot be retried; give the task the options retries and retry_delay",
	outcome: hueyOutcome, noOutcome: "; huey does not record running tasks, drops a result once it is read, and stores None only with store_none",

	actions: map[State][]Action{Delayed: {RunNow, Delete}},
	requeue: requeueHuey, runWarning: "huey schedules a task again if it is not due.",
}

// hasHueyResults looks for the only keys of an idle RedisExpireHuey. Unless it is thorough, it gives up in a large database.
func (c *client) hasHueyResults(name string, thorough bool) bool {
	const pages = 50
	for i, cursor := 0, "0"; thorough || i < pages; i++ {
		v, err := c.call("SCAN", cursor, "MATCH", globEscapes.Replace("huey.r."+name+".")+"*", "COUNT", 1000)
		next, keys := page(v)
		if cursor = next; err != nil || len(keys) > 0 || next == "0" {
			return len(keys) > 0
		}
	}
	return false
}

// hueyDrops matches the characters that huey removes from its name to make its keys.
var hueyDrops = regexp.MustCompile(`\W`)

var hueyFormat = &format{
	matches: isHueyMessage, pluggable: true, nameOf: afterPrefix("huey.redis."),
	sibling: func(_ *Queue, e entry) (entry, bool) {
		e.name = hueyDrops.ReplaceAllString(e.name, "")
		return e, e.name != ""
	},
}

// isHueyMessage looks for the class that starts the pickle, which may be compressed or signed.
func isHueyMessage(job string) bool {
	const head = 64
	job = unpack(job, head)
	return strings.HasPrefix(job, "\x80") && strings.Contains(job[:min(len(job), head)], "huey.registry")
}

// hueyMessage returns the fields of a pickled huey.registry.Message, or nil: id, name, eta, retries, retry_delay,
// priority, args, kwargs and more.
func hueyMessage(job string) []any {
	if f := hueyTuple(unpack(job, maxPickle+1)); len(f) >= 8 {
		return f
	}
	return nil
}

// hueyTuple returns the fields of a pickled named tuple.
func hueyTuple(data string) (fields []any) {
	call, _ := pickle.Decode(data).(map[string]any)
	for _, tuple := range call {
		fields, _ = tuple.([]any)
	}
	return fields
}

// hueyOwn matches the revocations, chords, locks and rate limits that huey keeps among its results.
var hueyOwn = regexp.MustCompile(`^(r|rt|chord):|\.(lock|rl)\.`)

// hueyOutcome reads a result, which is a huey.utils.Error if the task has failed.
func hueyOutcome(_ *client, e element) (*Job, error) {
	if hueyOwn.MatchString(e.id) {
		return nil, nil
	}
	id, data := e.id, unpack(e.text, maxPickle+1)
	if !strings.HasPrefix(data, "\x80") {
		return nil, errorf(ErrUnsupported, "job %s has ended, but its result is in a format that trivet cannot read", printable(id))
	}
	if head := data[:min(len(data), 64)]; !strings.Contains(head, "huey.utils") || !strings.Contains(head, "\x05Error") {
		return &Job{State: Completed, Result: serialized(data)}, nil
	}
	j := &Job{State: Failed}
	if len(data) > maxPickle {
		j.Error = "(the error is too large to show)"
	}
	for _, field := range hueyTuple(data) {
		details, _ := field.(map[string]any)
		j.Error, j.Stack = text(details["error"]), text(details["traceback"])
		if left, _ := decimal(string(asJSON(details["retries"]))); left > 0 {
			j.unlisted, j.Options = true, asJSON(map[string]any{"retries_left": left})
		}
	}
	return j, nil
}

func decodeHuey(_ *client, e element, j *Job) {
	const stamp = 8 // a queue with priorities has the time before each task, in microseconds
	if j.At = e.at; j.State == Waiting && e.holder == fromSorted && len(e.text) > stamp {
		j.At, e.text = float64(binary.BigEndian.Uint64([]byte(e.text[:stamp])))/1e6, e.text[stamp:]
	}
	if j.stored = e.text; j.State == Delayed && j.At == 0 { // huey's score for a task without an eta, which is due
		j.At = 1
	}
	if eta, ok := HueyETA([]byte(e.text[:min(len(e.text), hueyHeadBytes)])); ok && j.State == Delayed {
		j.doubt = max(math.Floor(j.At)-float64(eta.Unix()), 0) // see hueyDue
	}
	if f := hueyMessage(e.text); f != nil {
		j.ID, j.Name = text(f[0]), text(f[1])
		j.Data = asJSON(map[string]any{"args": f[6], "kwargs": f[7]})
	} else {
		j.ID, j.Name, _ = hueyHead(e.text)
	}
}

const hueyHeadBytes = 1 << 10

// hueyHead returns the first fields of a task of any size, and the start of what follows them.
func hueyHead(task string) (id, name, rest string) {
	_, rest, _ = strings.Cut(unpack(task[:min(len(task), hueyHeadBytes)], hueyHeadBytes), "Message\x94\x93\x94(")
	for _, field := range []*string{&id, &name} { // an opcode, a length, the text and MEMOIZE
		if len(rest) < 2 || len(rest) < int(rest[1])+3 {
			return "", "", ""
		}
		*field, rest = strings.Clone(rest[2:int(rest[1])+2]), rest[int(rest[1])+3:]
	}
	return id, name, rest
}

// HueyETA returns the eta of a task of any size, if it has one. It takes the time for UTC.
func HueyETA(task []byte) (time.Time, bool) {
	_, _, rest := hueyHead(string(task[:min(len(task), hueyHeadBytes)]))
	_, eta, _ := strings.Cut(rest, "C\n")
	if !strings.HasPrefix(rest, "\x8c\x08datetime") || len(eta) < 10 {
		return time.Time{}, false
	}
	return pythonTime(map[string]any{"datetime.datetime": []any{pickle.Date(eta[:10])}})
}

// hueyDue is never too early. huey makes the score from the task's eta as if that were local time, although it is UTC
// by default. So either the score or the eta is right.
func hueyDue(e element) float64 {
	const widestZone = 14 * 3600
	if f := hueyMessage(e.text); f != nil {
		if eta, ok := pythonTime(f[2]); ok {
			return max(e.at, float64(eta.Unix()))
		}
	} else if eta, ok := HueyETA([]byte(e.text[:min(len(e.text), hueyHeadBytes)])); ok {
		return max(e.at, float64(eta.Unix()))
	}
	return e.at + widestZone
}

package queues

import (
	"cmp"
	"encoding/json"
	"strconv"
	"strings"
)

// laravel's queues are called by their keys, which begin with the prefix of the application's connection. It keeps
// failed jobs in its SQL database.
var laravel = &library{
	name:       "laravel",
	recognizer: byKeys{confirm: isLaravel, drains: true, keys: []pattern{glob("list", "*:notify"), glob("zset", "*:delayed"), glob("zset", "*:reserved")}},
	queue: func(e entry) Queue {
		return Queue{Key: e.name, helpers: []string{e.name + ":notify"}, places: map[State]place{
			Waiting: inList(e.name, front), Running: inSorted(e.name + ":reserved").timed(byScore), Delayed: inSorted(e.name + ":delayed").timed(byScore),
		}}
	},
	decode: decodeLaravel, stampsOnce: true, restorer: &restorer{byID: true, put: putLaravel},
	actions: map[State][]Action{Delayed: {RunNow, Delete}}, script: plainLua + laravelLua,
	requeue: func(q *Queue, _ element) (push, string) { return push{key: q.Key, command: "RPUSH"}, "" },
}

func isLaravel(c *client, name string) (bool, error) {
	if !strings.Contains(name, "queues:") {
		return false, nil
	}
	return c.has("none", name+":id") // Bull and BullMQ may have that prefix, too
}

func decodeLaravel(_ *client, e element, j *Job) {
	var m struct {
		UUID     string          `json:"uuid"`
		ID       string          `json:"id"`
		Name     string          `json:"displayName"`
		Data     json.RawMessage `json:"data"`
		Attempts int64           `json:"attempts"`
		Created  float64         `json:"createdAt"`
	}
	_ = json.Unmarshal([]byte(e.text), &m) // what it cannot read stays empty
	j.ID, j.Name, j.Data, j.Attempts, j.At = cmp.Or(m.UUID, m.ID), m.Name, m.Data, m.Attempts, m.Created
	if j.State == Delayed {
		j.At = e.at
	}
}

// putLaravel has a reserved job wait again, without the attempt that may have been its last.
func putLaravel(p *restorePass, q *queueRestore, j oldJob) (decision, error) {
	if p.handle(q.Key + ":notify"); j.state == Delayed {
		return doing(j.back())
	}
	if start, end, found := jsonSpan(j.text, "attempts"); found && j.state == Running {
		attempts, _ := strconv.Atoi(j.text[start:end])
		j.text = j.text[:start] + strconv.Itoa(max(attempts-1, 0)) + j.text[end:]
	}
	return doing([]any{"RPUSH", q.Key, j.text}, []any{"RPUSH", q.Key + ":notify", 1})
}

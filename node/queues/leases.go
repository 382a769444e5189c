package queues

import (
	"math"
	"strings"
)

// Leases stands for a library in queues whose workers use QUEUE TAKE, see docs/leases.md.
const Leases = "leases"

// deadSuffix makes the key of the list that a queue's dead jobs go to.
const deadSuffix = ":dead"

var leases = &library{
	name: Leases, recognizer: leasedLists{},
	queue: func(e entry) Queue {
		key := e.name
		failed := deadLetters(key + deadSuffix)
		failed[0].count = leased(key, "dead")[0].count // the number needs no right to that key
		return Queue{Key: key, places: map[State]place{
			Waiting: inList(key, back), Running: leased(key, "taken"), Delayed: leased(key, "delayed"), Failed: failed,
		}}
	},
	decode:  decodeAny,
	actions: usualActions, edit: editWhole, restorer: &restorer{put: putLeased},
	requeue: func(q *Queue, e element) (push, string) { return push{key: q.Key, command: "LPUSH", body: e.text}, "" },
}

// leasedLists have no signs: the server knows them.
type leasedLists struct{ byKeys }

func (leasedLists) guess(text string) []entry {
	return named(text, strings.TrimSuffix(text, deadSuffix))
}

func (leasedLists) exists(c *client, e entry) (bool, error) {
	if c.leased == nil || c.leasedDB != e.db {
		found := map[string]bool{}
		err := c.pages(func(cursor string) []any { return []any{"QUEUE", "SCAN", cursor, "COUNT", 1000} }, func(key string) bool {
			found[key] = true
			return true
		})
		if err != nil {
			return false, err
		}
		c.leased, c.leasedDB = found, e.db
	}
	return c.leased[e.name], nil
}

// deadLetters is the place of dead jobs, which are pushed to the front of their list.
func deadLetters(key string) place {
	return keyed(source{key: key, kind: "list", next: front, newest: true})
}

// leased is the place of jobs that were taken with a lease, or are delayed by QUEUE ADD or BACK.
func leased(key, state string) place {
	p := computed(
		func(c *client) (int64, error) {
			v, err := c.call("QUEUE", "INFO", key)
			n, _ := pairs(v)[state].(int64)
			return n, err
		},
		func(c *client, n int) ([]element, error) { return c.peekLeases(key, state, "COUNT", n) },
	)
	fromStart := p[0].read
	p[0].key = key
	p[0].read = func(c *client, from position, n int, reversed bool) ([]element, error) {
		all, err := c.peekLeases(key, state, "COUNT", n, "OFFSET", from.index)
		if err != nil && strings.HasPrefix(err.Error(), "ERR syntax error") { // an older node has no OFFSET
			return fromStart(c, from, n, reversed)
		}
		for i := range all {
			all[i].after = position{index: from.index + int64(i) + 1}
		}
		return all, err
	}
	return p
}

// peekLeases runs QUEUE PEEK.
func (c *client) peekLeases(args ...any) (all []element, _ error) {
	v, err := c.call(append([]any{"QUEUE", "PEEK"}, args...)...)
	jobs, _ := v.([]any)
	for _, job := range jobs {
		if j, _ := job.([]any); len(j) == 4 { // lease, element, tries, until when
			attempts, _ := j[2].(int64)
			until, _ := decimal(j[3])
			all = append(all, element{id: text(j[0]), text: text(j[1]), at: seconds(until), attempts: attempts, holder: fromLeases})
		}
	}
	return all, err
}

func putLeased(_ *restorePass, q *queueRestore, j oldJob) (decision, error) {
	if j.state == Delayed {
		return doing([]any{"QUEUE", "ADD", q.Key, j.text, "AT", int64(math.Round(j.at * 1000))})
	}
	return doing(j.back())
}

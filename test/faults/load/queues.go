package load

import (
	"context"
	"fmt"
	"time"

	"github.com/trivetdb/trivet/resp"
)

// blockTime is how long a worker waits for a job.
const blockTime = 300 * time.Millisecond

var blockSeconds = fmt.Sprint(blockTime.Seconds())

// drops is the setting with which no job of popped and timed comes twice: what is popped there
// and not delivered is lost. The work named returned has the default.
const drops = "return key:*:popped key:*:timed"

// awaitDrops returns once the setting holds, or the load ends. Workers need it too, because a pop
// goes by the setting with which it began to wait. A version without the setting returns nothing.
func awaitDrops(c *client) {
	for c.next() {
		v, err := c.do("CONFIG", "GET", "undelivered-pops")
		if err == nil && len(v.Elems) > 0 {
			_, err = c.do("CONFIG", "SET", "undelivered-pops", drops)
		}
		if err == nil {
			return
		}
	}
}

// popped is a queue that is a list. Workers take jobs out for good.
type popped struct {
	jobs
	key string
}

func newPopped(l *Load) work { return &popped{newJobs(l), l.prefix + "popped"} }

func (q *popped) run(c *client) {
	awaitDrops(c)
	if c.place == 0 {
		q.produce(c, func(name string) []string { return []string{"LPUSH", q.key, name} })
		return
	}
	for c.next() {
		q.take(c, blockTime, "BRPOP", q.key, blockSeconds)
	}
}

func (q *popped) check(ctx context.Context, c *client) []error {
	if err := q.rest(ctx, c, "LRANGE", q.key, "0", "-1"); err != nil {
		return []error{err}
	}
	return append(q.checkPopped(), q.checkOrder()...)
}

// rest notes what is left.
func (j *jobs) rest(ctx context.Context, c *client, command ...string) error {
	called := j.load.since()
	v, err := c.must(ctx, command...)
	if err == nil {
		j.took(0, called, jobsIn(v))
	}
	return err
}

// timed is a queue that is a sorted set, by the times at which jobs are due. Workers take
// them out for good.
type timed struct {
	jobs
	key string
}

func newTimed(l *Load) work { return &timed{newJobs(l), l.prefix + "timed"} }

func (q *timed) run(c *client) {
	awaitDrops(c)
	if c.place == 0 {
		q.produce(c, func(name string) []string {
			return []string{"ZADD", q.key, text(q.load.since().Milliseconds() + c.rand.Int64N(1000)), name}
		})
		return
	}
	for c.next() {
		if c.rand.IntN(2) == 0 {
			q.take(c, 0, "ZPOPMIN", q.key)
		} else {
			q.take(c, blockTime, "BZPOPMIN", q.key, blockSeconds)
		}
	}
}

func (q *timed) check(ctx context.Context, c *client) []error {
	if err := q.rest(ctx, c, "ZRANGE", q.key, "0", "-1"); err != nil {
		return []error{err}
	}
	return q.checkPopped()
}

// moved is a queue that is a list. A worker moves a job to a list of its own, and removes it
// from there when it has finished it. Where its connection ends, it looks there first.
type moved struct {
	jobs
	key     string
	workers []string // their lists
}

func newMoved(l *Load) work {
	q := &moved{jobs: newJobs(l), key: l.prefix + "moved"}
	for i := range queueClients {
		q.workers = append(q.workers, fmt.Sprint(q.key, ":", i))
	}
	return q
}

func (q *moved) run(c *client) {
	if c.place == 0 {
		q.produce(c, func(name string) []string { return []string{"LPUSH", q.key, name} })
		return
	}
	c.linearizable = true // another node may not know yet that a job was removed
	mine := q.workers[c.place]
	for c.next() {
		var names []string
		switch {
		case c.conn == nil || c.rand.IntN(50) == 0:
			names, _ = q.take(c, 0, "LRANGE", mine, "0", "-1")
		case c.rand.IntN(2) == 0:
			names, _ = q.take(c, 0, "RPOPLPUSH", q.key, mine)
		default:
			names, _ = q.take(c, blockTime, "BLMOVE", q.key, mine, "RIGHT", "LEFT", blockSeconds)
		}
		for _, name := range names {
			q.finish(c, name, "LREM", mine, "1", name)
		}
	}
}

func (q *moved) check(ctx context.Context, c *client) []error {
	for _, key := range append(q.workers, q.key) {
		if err := q.rest(ctx, c, "LRANGE", key, "0", "-1"); err != nil {
			return []error{err}
		}
	}
	return q.checkFinished()
}

// streamed is a queue that is a stream with a consumer group. A worker acknowledges a job when it
// has finished it, and takes over what others do not.
type streamed struct {
	jobs
	key string
}

func newStreamed(l *Load) work { return &streamed{newJobs(l), l.prefix + "streamed"} }

const streamGroup = "workers"

func (q *streamed) run(c *client) {
	if c.place == 0 {
		q.produce(c, func(name string) []string { return []string{"XADD", q.key, "*", "job", name} })
		return
	}
	for !q.grouped(c) {
		if !c.next() {
			return
		}
	}
	name := fmt.Sprint(c.place)
	for c.next() {
		var v resp.Value
		switch {
		case c.conn == nil:
			_, v = q.take(c, 0, "XREADGROUP", "GROUP", streamGroup, name, "STREAMS", q.key, "0")
		case c.rand.IntN(20) == 0:
			_, v = q.take(c, 0, "XAUTOCLAIM", q.key, streamGroup, name, "1000", "0")
		default:
			_, v = q.take(c, blockTime, "XREADGROUP", "GROUP", streamGroup, name, "COUNT", "3", "BLOCK", text(blockTime.Milliseconds()), "STREAMS", q.key, ">")
		}
		for _, e := range entriesIn(v) {
			q.finish(c, e.job, "XACK", q.key, streamGroup, e.id)
		}
	}
}

// grouped sees that there is a group, and reports whether there is.
func (q *streamed) grouped(c *client) bool {
	_, err := c.do("XGROUP", "CREATE", q.key, streamGroup, "0", "MKSTREAM")
	return err == nil || code(err.Error()) == "BUSYGROUP"
}

type streamEntry struct{ id, job string }

// entriesIn returns the entries of a stream that are anywhere in a reply.
func entriesIn(v resp.Value) (entries []streamEntry) {
	if len(v.Elems) == 2 && len(v.Elems[1].Elems) == 2 && v.Elems[1].Elems[0].Str == "job" {
		return []streamEntry{{v.Elems[0].Str, v.Elems[1].Elems[1].Str}}
	}
	for _, e := range v.Elems {
		entries = append(entries, entriesIn(e)...)
	}
	return entries
}

// check has one more worker take all that is left.
func (q *streamed) check(ctx context.Context, c *client) []error {
	for more := true; more; {
		called := q.load.since()
		v, err := c.must(ctx, "XREADGROUP", "GROUP", streamGroup, "last", "COUNT", "1000", "STREAMS", q.key, ">")
		if err != nil {
			return []error{err}
		}
		names := jobsIn(v)
		q.took(0, called, names)
		more = len(names) > 0
	}
	for cursor := "0-0"; cursor != ""; {
		called := q.load.since()
		v, err := c.must(ctx, "XAUTOCLAIM", q.key, streamGroup, "last", "0", cursor, "COUNT", "1000")
		if err != nil {
			return []error{err}
		}
		q.took(0, called, jobsIn(v.Elems[1]))
		if cursor = v.Elems[0].Str; cursor == "0-0" {
			cursor = ""
		}
	}
	return q.checkFinished()
}

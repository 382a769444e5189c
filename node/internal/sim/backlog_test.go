package sim

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/trivetdb/trivet/resp"
)

// A backlog is a few queues that are too long for the nodes' memory. Their jobs are numbered, and one client works
// on them, so it knows exactly what each must hold.
type backlog struct {
	queues []*queue
	steps  int   // changes that are known to be done
	open   *step // the change that may or may not be done; nil for none
}

// A queue holds the jobs from head up to tail.
type queue struct {
	shape
	head, tail int
}

// A shape is a way to store jobs.
type shape struct {
	name string
	push func(job int) command
	take func(job int) command // of the oldest
	// read returns the jobs of a queue from first up to end, as the last strings of the reply's elements.
	read func(q *queue, first, end int) command
}

var shapes = []shape{
	{
		name: "list",
		push: func(job int) command { return command{"RPUSH", "backlog:list", payload(job)} },
		take: func(int) command { return command{"LPOP", "backlog:list"} },
		read: func(q *queue, first, end int) command {
			return command{"LRANGE", "backlog:list", strconv.Itoa(first - q.head), strconv.Itoa(end - 1 - q.head)}
		},
	},
	{
		name: "stream",
		push: func(job int) command { return command{"XADD", "backlog:stream", streamID(job), "job", payload(job)} },
		take: func(job int) command { return command{"XTRIM", "backlog:stream", "MINID", streamID(job + 1)} },
		read: func(_ *queue, first, end int) command {
			return command{"XRANGE", "backlog:stream", streamID(first), streamID(end - 1)}
		},
	},
	{
		name: "key per job",
		push: func(job int) command { return command{"APPEND", jobKey(job), payload(job)} },
		take: func(job int) command { return command{"GETDEL", jobKey(job)} },
		read: func(_ *queue, first, end int) command {
			words := command{"MGET"}
			for job := first; job < end; job++ {
				words = append(words, jobKey(job))
			}
			return words
		},
	},
	{
		name: "sorted set",
		push: func(job int) command { return command{"ZADD", "backlog:zset", strconv.Itoa(job), payload(job)} },
		take: func(int) command { return command{"ZPOPMIN", "backlog:zset"} },
		read: func(q *queue, first, end int) command {
			return command{"ZRANGE", "backlog:zset", strconv.Itoa(first - q.head), strconv.Itoa(end - 1 - q.head)}
		},
	},
}

func streamID(job int) string { return fmt.Sprintf("%d-1", job) }
func jobKey(job int) string   { return fmt.Sprint("backlog:job:", job) }

// payload returns a job of about jobSize bytes, no part of which could be another's.
func payload(job int) string {
	return strings.Repeat(fmt.Sprintf("job %05d;", job), jobSize/20+job*37%(jobSize/10))
}

const (
	jobSize = 700
	// A queue has at least depth jobs, which makes it too large to be evicted as a whole.
	depth = 140
	batch = 20 // the most jobs in a step
)

func newBacklog() *backlog {
	b := &backlog{}
	for _, s := range shapes {
		b.queues = append(b.queues, &queue{shape: s})
	}
	return b
}

// A step pushes or takes jobs. It can be sent until it is known to be done, and counts once.
type step struct {
	of            *queue
	pushed, taken int
}

// stepScript runs commands, each given as its length and its words, if ARGV[1] steps are done.
const stepScript = `
	if (redis.call('GET', KEYS[1]) or '0') ~= ARGV[1] then return 0 end
	local i = 2
	while i <= #ARGV do
		redis.call(unpack(ARGV, i + 1, i + ARGV[i]))
		i = i + ARGV[i] + 1
	end
	return redis.call('SET', KEYS[1], ARGV[1] + 1)`

// send sends the open step once, and reports whether it is done.
func (b *backlog) send(c *client) bool {
	q := b.open.of
	words := command{"EVAL", stepScript, "1", "backlog:steps", strconv.Itoa(b.steps)}
	add := func(inner command) { words = append(append(words, strconv.Itoa(len(inner))), inner...) }
	for i := range b.open.pushed {
		add(q.push(q.tail + i))
	}
	for i := range b.open.taken {
		add(q.take(q.head + i))
	}
	if _, result := c.do(words); result != done {
		return false
	}
	q.tail, q.head = q.tail+b.open.pushed, q.head+b.open.taken
	b.steps, b.open = b.steps+1, nil
	return true
}

// finish sends the open step until it is done. It is for a healthy cluster.
func (b *backlog) finish(c *client) {
	for end := time.Now().Add(recoverWithin); b.open != nil && !c.trace.failed() && !b.send(c); time.Sleep(10 * time.Millisecond) {
		if time.Now().After(end) {
			c.trace.violate("the cluster does not recover: the backlog's %s cannot be changed", b.open.of.name)
		}
	}
}

// compare checks the reply to shape.read.
func (q *queue) compare(c *client, first, end int, reply resp.Value) {
	var got, want []string
	for _, e := range reply.Elems {
		for len(e.Elems) > 0 {
			e = e.Elems[len(e.Elems)-1]
		}
		if !isNil(e) {
			got = append(got, e.Str)
		}
	}
	for job := max(first, q.head); job < min(end, q.tail); job++ {
		want = append(want, payload(job))
	}
	if !slices.Equal(got, want) {
		c.trace.violate("the backlog's %s is wrong at %s: jobs %d to %d are %.10q", q.name, c.node, first, end-1, got)
	}
}

func (b *backlog) work(ctx context.Context, c *client) {
	for c.think(ctx) {
		q, n := pick(c.rand, b.queues...), 1+c.rand.IntN(batch)
		switch length := q.tail - q.head; {
		case b.open != nil:
		case length < depth+n:
			b.open = &step{of: q, pushed: n}
		case c.rand.IntN(3) == 0:
			b.open = &step{of: q, taken: n}
		default:
			first := q.head + c.rand.IntN(length-n)
			if reply, result := c.do(q.read(q, first, first+n)); result == done {
				q.compare(c, first, first+n, reply)
			}
			continue
		}
		b.send(c)
		sleep(ctx, 400*time.Millisecond) // steps are large
	}
}

// fill brings the queues to their depth, and checks that the nodes with little memory have most of it on disk.
func (b *backlog) fill(c *client) {
	b.finish(c)
	for _, q := range b.queues {
		for q.tail-q.head < depth && !c.trace.failed() {
			b.open = &step{of: q, pushed: batch}
			b.finish(c)
		}
	}
	all := int64(len(b.queues) * depth * jobSize)
	for _, m := range c.members() {
		least := min(all*2/3, all-m.size.DataMemory*2/3) // data in use may take over half of the memory
		for end := time.Now().Add(recoverWithin); m.size.DataMemory > 0 && totalSize(m.segments()) < least && sleep(c.ctx, statusEvery); {
			if time.Now().After(end) {
				c.trace.violate("the backlog is not cold: %s has %d bytes in segments", m.Name, totalSize(m.segments()))
				return
			}
		}
	}
}

// check takes all jobs. It reads one more than it takes, so that it sees any behind the tail.
func (b *backlog) check(c *client) {
	b.fill(c)
	for _, q := range b.queues {
		for q.head < q.tail && !c.trace.failed() {
			n := min(4*batch, q.tail-q.head)
			if reply, ok := c.insist(q.read(q, q.head, q.head+n+1)...); ok {
				q.compare(c, q.head, q.head+n+1, reply)
			}
			b.open = &step{of: q, taken: n}
			b.finish(c)
		}
	}
}

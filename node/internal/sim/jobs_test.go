package sim

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/trivetdb/trivet/fsm"
)

// jobs is a queue. Each job that was accepted must reach a client. A job may come twice if a
// fault keeps its node from learning that it has arrived, but not in a healthy cluster.
type jobs struct {
	healthy *atomic.Bool // the cluster has recovered

	mu       sync.Mutex
	pushed   map[string]outcome
	received map[string]bool // true if the cluster was healthy when the pop began
}

const queueKey = "jobs"

func newJobs(healthy *atomic.Bool) *jobs {
	return &jobs{healthy: healthy, pushed: map[string]outcome{}, received: map[string]bool{}}
}

func (js *jobs) work(ctx context.Context, c *client) {
	// A node of a new cluster tracks its pops only once it has applied the entry that raises the level.
	for !fsm.FeatureLeases.On(c.level()) && sleep(ctx, 10*time.Millisecond) {
	}
	for c.think(ctx) {
		switch c.rand.IntN(6) {
		case 0, 1, 2:
			js.push(c)
		case 3:
			js.pop(c, 15*time.Second, command{"RPOP", queueKey})
		case 4:
			js.pop(c, 15*time.Second, command{"BRPOP", queueKey, "0.5"})
		default: // the client is gone before the reply comes
			js.pop(c, between(c.rand, 100*time.Microsecond, 50*time.Millisecond), command{"BRPOP", queueKey, "0"})
		}
	}
}

func (js *jobs) push(c *client) {
	job := c.unique()
	js.mu.Lock()
	js.pushed[job] = unknown
	js.mu.Unlock()
	_, result := c.do(command{"LPUSH", queueKey, job})
	js.mu.Lock()
	js.pushed[job] = result
	js.mu.Unlock()
}

// pop reports whether it got a job.
func (js *jobs) pop(c *client, timeout time.Duration, pop command) bool {
	healthy := js.healthy.Load()
	reply, result := c.doWithin(timeout, pop)
	if result != done || isNil(reply) {
		return false
	}
	job := reply.Str
	if len(reply.Elems) == 2 {
		job = reply.Elems[1].Str
	}
	js.mu.Lock()
	defer js.mu.Unlock()
	if js.received[job] {
		c.trace.violate("a job comes twice in a healthy cluster: %s", job)
	}
	js.received[job] = healthy
	return true
}

// returnWithin is how long an undelivered job may take to return to the queue of a healthy cluster.
const returnWithin = 15 * time.Second

// check empties the queue.
func (js *jobs) check(c *client) {
	for end := time.Now().Add(returnWithin); !c.trace.failed(); {
		if js.pop(c, 15*time.Second, command{"RPOP", queueKey}) {
			end = time.Now().Add(returnWithin)
			continue
		}
		lost := js.missing()
		if lost == "" {
			break
		}
		if time.Now().After(end) {
			c.trace.violate("a job is lost: %s", lost)
		}
		time.Sleep(50 * time.Millisecond)
	}
	for job := range js.received {
		if result, pushed := js.pushed[job]; !pushed || result == refused {
			c.trace.violate("a job was delivered that was not accepted: %s", job)
		}
	}
}

// missing returns a job that was accepted and has not arrived, or "".
func (js *jobs) missing() string {
	for job, result := range js.pushed {
		if _, received := js.received[job]; result == done && !received {
			return job
		}
	}
	return ""
}

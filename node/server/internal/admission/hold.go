package admission

import (
	"time"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/node/internal/backend"
	"github.com/trivetdb/trivet/node/internal/task"
)

const (
	// poll is how often a write that waits looks at this node's state. That costs no log entry.
	poll = 50 * time.Millisecond
	// The pause between attempts doubles from minPause to maxPause, since each refusal costs a rollback.
	minPause = 250 * time.Millisecond
	maxPause = 20 * time.Second
	// A job whose client has left goes on waiting for orphanWait, unless more than maxOrphans writes wait. A client that
	// keeps trying leaves one behind each time.
	orphanWait = 10 * time.Minute
	maxOrphans = 256
	// refusalDelay is how long each of a group's first maxDelayed refusals is held back, so that a client that
	// retries at once does not fill the log.
	refusalDelay = 10 * time.Millisecond
	maxDelayed   = 100
)

// hold has a refused request wait until it may be sent again, and permits what it needs.
func (c *Client) hold(t *Ticket, role Role, r Request, refusal fsm.Refusal) error {
	a, jobs := &t.first, max(refusal.Jobs, r.jobs)
	switch {
	case a.sentAsWorker:
		return c.awaitSpace(t, jobs > 0 || r.mayTake)
	case a.worker:
		return nil
	case jobs == 0 && !a.reserve && mayStore(role, r, c.c.Reserve()):
		a.reserve = true
		return nil
	}
	a.worker = true
	return c.delay(t, jobs)
}

// delay is the wait of an Unknown client.
func (c *Client) delay(t *Ticket, jobs int) error {
	c.c.warn("jobs wait at a limit, because their address has workers and may also have producers; set worker-users to tell them apart", "host", c.host)
	began := time.Now()
	return c.wait(t, true, func() bool {
		if c.conn.Ending() {
			return true
		}
		fits := jobs == 0 || c.c.Reserve().Queued < sharedJobs
		return time.Since(began) >= jobDelay && fits && c.c.shared.admits(c.host, jobs)
	})
}

// awaitSpace is the wait of a worker at the end of the reserve.
func (c *Client) awaitSpace(t *Ticket, job bool) error {
	t.first.pause = min(max(2*t.first.pause, minPause), maxPause)
	c.RemindOfWait(t.Waited)
	began, used := time.Now(), c.c.Reserve().Used
	return c.wait(t, job, func() bool {
		waited := time.Since(began)
		return waited >= t.first.pause || waited >= minPause && c.c.Reserve().Used < used
	})
}

// RemindOfWait logs now and then that a worker has waited long for space.
func (c *Client) RemindOfWait(waited time.Duration) {
	if waited >= maxPause {
		c.c.warn("a worker's write waits for space; delete data, or add memory or disk space", "host", c.host, "waited", waited)
	}
}

// wait returns once due reports true. Only a job outlasts its client, since a late result could replace a newer one.
func (c *Client) wait(t *Ticket, job bool, due func() bool) error {
	_ = c.conn.Flush() // a broken connection shows as a client that has left
	c.c.waiting.Add(1)
	defer c.c.waiting.Add(-1)
	began := time.Now().Add(-t.Waited)
	for c.c.Paused() || !due() { // a cutover must find no write behind its pause
		outlasts := job && t.Waited < orphanWait && c.c.waiting.Load() <= maxOrphans
		if c.conn.Ending() || !outlasts && c.conn.ClientLeft() || task.Sleep(c.ctx, poll) != nil {
			return backend.ErrUnknown
		}
		t.Waited = time.Since(began)
	}
	return nil
}

func (c *Client) delayRefusal(t *Ticket) {
	if t.refusals++; t.refusals <= maxDelayed {
		t.Waited += refusalDelay
		_ = task.Sleep(c.ctx, refusalDelay) // a closed connection shows when the reply is sent
	}
}

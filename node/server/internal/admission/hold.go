package admission

import (
	"time"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/node/internal/backend"
	"github.com/trivetdb/trivet/node/internal/task"
)

const (
	// jobDelay is how long each job of an Unknown client waits. The shortest default timeout of a library is 1 s.
	jobDelay = 500 * time.Millisecond
	// smallBatch is the most jobs that wait together as one does. A library may write several keys for a job.
	smallBatch = 4
	// poll is how often a write that waits looks at this node's state. That costs no log entry.
	poll = 50 * time.Millisecond
	// The pause between attempts doubles from minPause to maxPause, since each refusal costs a rollback.
	minPause = 250 * time.Millisecond
	maxPause = 20 * time.Second
	// orphanWait is for how long a job whose client has left may wait in all.
	orphanWait = 10 * time.Minute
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
		return c.awaitSpace(t, r, jobs > 0 || r.mayTake)
	case a.worker:
		return nil
	case jobs == 0 && !a.reserve && mayStore(role, r, c.reserve()):
		a.reserve = true
		return nil
	}
	return c.delay(t, r, jobs)
}

// delay is the wait of an Unknown client. A long one ends early now and then without a permit, since the limit may have gone.
func (c *Client) delay(t *Ticket, r Request, jobs int) error {
	c.c.shared.add(c.host)
	c.c.warn("jobs wait at a limit, because their address has workers and may also have producers; set worker-users to tell them apart", "host", c.host)
	a, full := &t.first, time.Duration(jobs)*jobDelay
	retry := time.Now().Add(2*jobDelay + a.nextPause())
	outlasts := jobs <= smallBatch // a client that sends its batch again may reach another node, which would add it too
	return c.wait(t, r, outlasts, func() bool {
		waited, fits := time.Since(a.since), jobs == 0 || c.reserve().Queued < sharedJobs
		a.worker = c.conn.Ending() || fits && waited >= jobDelay && (jobs <= smallBatch || c.pool().batches.admits(c.host, waited, full))
		return a.worker || time.Now().After(retry)
	})
}

// awaitSpace is the wait of a worker at the end of the reserve. Only a job outlasts its client, since a late result could replace a newer one.
func (c *Client) awaitSpace(t *Ticket, r Request, job bool) error {
	c.RemindOfWait(t.Waited)
	began, pause, used := time.Now(), t.first.nextPause(), c.reserve().Used
	return c.wait(t, r, job, func() bool {
		waited := time.Since(began)
		return waited >= pause || waited >= minPause && c.reserve().Used < used
	})
}

func (a *attempt) nextPause() time.Duration {
	a.pause = min(max(2*a.pause, minPause), maxPause)
	return a.pause
}

// RemindOfWait logs now and then that a worker has waited long for space.
func (c *Client) RemindOfWait(waited time.Duration) {
	if waited >= maxPause {
		c.c.warn("a worker's write waits for space; delete data, raise the database's quota, or add memory or disk space", "host", c.host, "db", c.conn.DB(), "waited", waited)
	}
}

// wait returns once due reports true. Outlasts says that it goes on if the client leaves.
func (c *Client) wait(t *Ticket, r Request, outlasts bool, due func() bool) error {
	_ = c.conn.Flush() // a broken connection shows as a client that has left
	a, orphans, key := &t.first, &c.c.orphans, orphanKey{c.host, r.sum}
	began := time.Now()
	defer func() { t.Waited += time.Since(began) }()
	if a.since.IsZero() {
		a.since = began
	}
	var place *time.Time
	for {
		if place == nil {
			if since, found := orphans.take(key, nil); found && since.Before(a.since) {
				a.since = since
			}
		}
		if !c.c.Paused() && due() { // a cutover must find no write behind its pause
			break
		}
		if place == nil && c.conn.ClientLeft() {
			if place = orphans.add(key, a.since); place == nil {
				return backend.ErrUnknown
			}
			defer orphans.take(key, place)
		}
		over := place != nil && (!outlasts || time.Since(a.since) > orphanWait)
		if over || c.conn.Ending() || task.Sleep(c.ctx, poll) != nil || place != nil && !orphans.has(key, place) {
			return backend.ErrUnknown
		}
	}
	return nil
}

func (c *Client) delayRefusal(t *Ticket) {
	if t.refusals++; t.refusals <= maxDelayed {
		t.Waited += refusalDelay
		_ = task.Sleep(c.ctx, refusalDelay) // a closed connection shows when the reply is sent
	}
}

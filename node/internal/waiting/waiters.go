package waiting

import (
	"cmp"
	"context"
	"runtime"
	"slices"
	"sync"
	"time"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/node/internal/consensus/lead"
	"github.com/trivetdb/trivet/node/internal/task"
	"github.com/trivetdb/trivet/node/internal/tick"
)

const (
	// checkPeriod is how often a report is sent without changes, so that the leader
	// compares its count with ours.
	checkPeriod = 500 * time.Millisecond
	// reportTimeout is how long the leader may take to answer a report.
	reportTimeout = 2 * time.Second
	maxChanges    = 1000 // in a report
	maxReport     = 256 << 10
	// maxWaitKeys bounds the bytes of one command's keys. A client that names more is
	// never woken.
	maxWaitKeys = 8 << 20
)

// Waiters are the clients of this node that wait in blocking commands. One goroutine,
// Run, reports them to the leader, in order and many at a time. Each new leader gets all
// of them, with how long each has waited. An epoch belongs to one leader. Any doubt about a
// report ends it: after an error all waiters are reported again, since the leader may or may
// not have got the report.
type Waiters struct {
	cfg   WaitersConfig
	wake  chan struct{} // there is something to report
	calls task.Calls    // of Run

	mu      sync.Mutex // guards what follows
	lastID  uint64
	newest  int64 // Waiter.heard of the last to be reported
	here    map[uint64]*Waiter
	pending []pendingChange // not reported yet, in order

	epoch  uint64
	number uint64 // of the next report
	count  uint64 // of the waiters that the leader has after the last report
	sum    uint64
}

// A WaitersConfig is what Waiters need of their node.
type WaitersConfig struct {
	Origin  fsm.Origin
	Addr    string // of this node, for others
	Leaders *lead.Tracker
	Send    func(ctx context.Context, to lead.Leader, r *Report) (Answer, error)
}

// A Waiter is a client that waits.
type Waiter struct {
	of    *Waiters
	id    uint64
	since time.Time
	db    int
	wait  fsm.Wait
	wake  func(wrongType bool)

	// guarded by of.mu
	isKnown  bool          // see Known
	known    chan struct{} // nil until somebody asks, as few do
	reported bool          // in this epoch
	heard    int64         // when a leader heard of it, by its clock; 0 for not yet
	wakeup   uint64        // the number of its last wakeup
	key      int           // the index of the key that it is trying; -1 for none
}

// A pendingChange is a change that is filled in when it is reported.
type pendingChange struct {
	kind   byte
	of     *Waiter
	wakeup uint64
	id     uint64 // where of is nil: the leader woke a waiter that is not here
}

// NewWaiters returns Waiters that report nothing until Run is called.
func NewWaiters(cfg WaitersConfig) *Waiters {
	return &Waiters{cfg: cfg, wake: make(chan struct{}, 1), here: map[uint64]*Waiter{}}
}

// Len returns how many clients wait.
func (w *Waiters) Len() int {
	w.mu.Lock()
	defer w.mu.Unlock()
	return len(w.here)
}

// Add lets a client wait. It calls wake, which must not block, whenever the client
// should try its command. Wake runs in the goroutine that got the message, without a lock.
func (w *Waiters) Add(db int, wait fsm.Wait, wake func(wrongType bool)) *Waiter {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.lastID++
	c := &Waiter{of: w, id: w.lastID, since: time.Now(), db: db, wait: wait, wake: wake, key: -1}
	size := len(wait.Destination)
	for _, key := range wait.Keys {
		size += len(key)
	}
	if size <= maxWaitKeys {
		w.here[c.id] = c
		w.report(pendingChange{kind: waiterCame, of: c})
	}
	return c
}

// report has a change reported soon. The caller holds mu.
func (w *Waiters) report(c pendingChange) {
	w.pending = append(w.pending, c)
	task.Signal(w.wake)
}

// Known is closed once the leader has heard of the client and has woken it for what was
// there. It stays open where others, who came before, were trying just then.
func (c *Waiter) Known() <-chan struct{} {
	c.of.mu.Lock()
	defer c.of.mu.Unlock()
	if c.known == nil {
		if c.known = make(chan struct{}); c.isKnown {
			close(c.known)
		}
	}
	return c.known
}

// Stay is for a client that was woken and found nothing. Its place in the queue does not
// change.
func (c *Waiter) Stay() {
	c.of.mu.Lock()
	defer c.of.mu.Unlock()
	c.key = -1
	if c.reported {
		c.of.report(pendingChange{kind: waiterStays, of: c, wakeup: c.wakeup})
	}
}

// Leave is for a client that got something, or has gone.
func (c *Waiter) Leave() {
	c.of.mu.Lock()
	defer c.of.mu.Unlock()
	delete(c.of.here, c.id)
	if c.reported {
		c.of.report(pendingChange{kind: waiterLeft, of: c})
	}
}

// Wake has clients try their commands.
func (w *Waiters) Wake(m Wakeups) {
	for _, wakeup := range m.wakeups {
		if c := w.woken(&m, wakeup); c != nil {
			c.wake(wakeup.wrongType)
		}
	}
}

// woken notes a wakeup and returns whom it is for, nil for nobody. A wakeup of an earlier
// epoch is ignored: the leader has reported tickets anew since. One for a client that has
// left is answered, so that the leader wakes the next.
func (w *Waiters) woken(m *Wakeups, wakeup wakeup) *Waiter {
	w.mu.Lock()
	defer w.mu.Unlock()
	if m.origin != w.cfg.Origin || m.epoch != w.epoch {
		return nil
	}
	c := w.here[wakeup.id]
	if c == nil {
		w.report(pendingChange{kind: waiterLeft, id: wakeup.id})
		return nil
	}
	c.wakeup, c.key = wakeup.number, wakeup.key
	return c
}

// Run reports to the leader until ctx ends.
func (w *Waiters) Run(ctx context.Context) {
	check := time.NewTimer(tick.Until(checkPeriod))
	defer check.Stop()
	var under context.Context // the reign that the epoch is for
	for ctx.Err() == nil {
		due := false
		select {
		case <-w.wake:
		case <-check.C:
			due = true
			check.Reset(tick.Until(checkPeriod))
		case <-ctx.Done():
			return
		}
		runtime.Gosched() // other sessions that were just answered share the report
		for ctx.Err() == nil && w.due(due) {
			to, reign, err := w.cfg.Leaders.Wait(ctx)
			if err != nil {
				return
			}
			// A new leader knows no waiters.
			if reign != under {
				w.restart()
				under = reign
			}
			w.send(ctx, reign, to)
			due = false
		}
	}
}

// due reports whether there is something to report, or a check due. Where nobody waits
// and nobody leads, there is not.
func (w *Waiters) due(check bool) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	if now, _ := w.cfg.Leaders.Current(); now == (lead.Leader{}) && len(w.here) == 0 {
		w.pending = nil
		return false
	}
	return len(w.pending) > 0 || check && w.count > 0
}

// restart begins a new epoch, which reports all waiters again, oldest first.
func (w *Waiters) restart() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.epoch++
	w.number, w.count, w.sum = 0, 0, 0
	w.pending = make([]pendingChange, 0, len(w.here))
	for _, c := range w.here {
		c.reported = false
		w.pending = append(w.pending, pendingChange{kind: waiterCame, of: c})
	}
	slices.SortFunc(w.pending, func(x, y pendingChange) int { return cmp.Compare(x.of.id, y.of.id) })
}

// send sends one report.
func (w *Waiters) send(ctx, reign context.Context, to lead.Leader) {
	r := w.compose()
	ctx = w.calls.Begin(ctx, reign, reportTimeout)
	defer w.calls.End()
	answer, err := w.cfg.Send(ctx, to, r)
	if err == nil && answer.verdict == accepted {
		w.Wake(Wakeups{r.origin, r.epoch, answer.wakeups})
		w.heard(r, &answer)
		return
	}
	w.restart()
	if answer.verdict != outOfStep {
		lead.Retry(ctx)
	}
}

// compose takes the changes of the next report. It counts the report as sent. If that fails,
// restart begins to count anew.
func (w *Waiters) compose() *Report {
	w.mu.Lock()
	defer w.mu.Unlock()
	r := &Report{origin: w.cfg.Origin, addr: w.cfg.Addr, epoch: w.epoch, number: w.number}
	r.changes = make([]change, 0, min(len(w.pending), maxChanges))
	w.number++
	taken, size := 0, 0
	for taken < len(w.pending) && len(r.changes) < maxChanges && size < maxReport {
		p := w.pending[taken]
		taken++
		if c, ok := w.fill(p); ok {
			r.changes = append(r.changes, c)
			size += len(c.wait.Destination)
			for _, key := range c.wait.Keys {
				size += len(key)
			}
		}
	}
	if w.pending = slices.Delete(w.pending, 0, taken); len(w.pending) == 0 && cap(w.pending) > maxChanges {
		w.pending = nil
	}
	r.count, r.sum = w.count, w.sum
	return r
}

// fill returns a change as it is by now; ok is false where there is nothing to report. Count
// and sum change here, and not when a client comes or goes, so they match what the leader has
// been told.
func (w *Waiters) fill(p pendingChange) (c change, ok bool) {
	of := p.of
	switch {
	case of == nil:
		return change{kind: p.kind, id: p.id}, true
	case p.kind != waiterCame:
		if p.kind == waiterLeft {
			w.count--
			w.sum ^= of.id
		}
		return change{kind: p.kind, id: of.id, wakeup: p.wakeup}, true
	case w.here[of.id] == nil: // it has left again
		return c, false
	}
	of.reported = true
	w.count++
	w.sum ^= of.id
	return change{
		kind: waiterCame, id: of.id, wakeup: of.wakeup, since: of.heard, age: time.Since(of.since),
		key: of.key, db: of.db, wait: of.wait,
	}, true
}

// heard notes that the leader has heard of the waiters in a report.
func (w *Waiters) heard(r *Report, a *Answer) {
	w.mu.Lock()
	defer w.mu.Unlock()
	slices.Sort(a.behind)
	for _, change := range r.changes {
		if c := w.here[change.id]; c != nil && change.kind == waiterCame && c.heard == 0 {
			w.newest = max(a.at-change.age.Microseconds(), w.newest)
			c.heard = w.newest
			_, behind := slices.BinarySearch(a.behind, change.id)
			if c.isKnown = !behind; c.isKnown && c.known != nil {
				close(c.known)
			}
		}
	}
}

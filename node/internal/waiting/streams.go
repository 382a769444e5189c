package waiting

import (
	"sync/atomic"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/node/internal/task"
)

// StreamWaiters are the clients of this node in XREAD. An entry is for all of them, so no
// other node has to know of them, and they are woken from this node's own state. Mu may be
// held while the state is read. So Applied and Replaced must be called without the state's
// lock.
type StreamWaiters struct {
	view  func(func(*fsm.State))
	now   func() int64 // Unix milliseconds
	count atomic.Int64

	mu   task.HotMutex // guards what follows
	keys map[key]map[*StreamWaiter]bool
}

// A StreamWaiter is a client in XREAD.
type StreamWaiter struct {
	of    *StreamWaiters
	db    int
	wait  fsm.Wait
	wake  func(wrongType bool)
	woken bool // guarded by of.mu
}

// NewStreamWaiters returns StreamWaiters that look at the state by view.
func NewStreamWaiters(view func(func(*fsm.State)), now func() int64) *StreamWaiters {
	return &StreamWaiters{view: view, now: now, keys: map[key]map[*StreamWaiter]bool{}}
}

// Len returns how many clients wait.
func (w *StreamWaiters) Len() int { return int(w.count.Load()) }

// Add lets a client wait; see Waiters.Add.
func (w *StreamWaiters) Add(db int, wait fsm.Wait, wake func(wrongType bool)) *StreamWaiter {
	c := &StreamWaiter{of: w, db: db, wait: wait, wake: wake}
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, name := range wait.Keys {
		k := key{db, string(name)}
		if w.keys[k] == nil {
			w.keys[k] = map[*StreamWaiter]bool{}
		}
		w.keys[k][c] = true
	}
	// It is counted before the look at the state, so that either the look or the
	// next entry finds what there is.
	w.count.Add(1)
	w.view(c.look)
	return c
}

// look wakes the client if there is what it waits for. The caller holds mu of StreamWaiters,
// and the state's lock.
func (c *StreamWaiter) look(s *fsm.State) {
	now := c.of.now()
	for i := range c.wait.Keys {
		if !c.woken && s.Arrived(c.db, &c.wait, i, now) {
			c.woken = true
			c.wake(false)
		}
	}
}

// known is closed: Add has woken the client if there was something.
var known = func() chan struct{} {
	c := make(chan struct{})
	close(c)
	return c
}()

// Known is as Waiter.Known.
func (c *StreamWaiter) Known() <-chan struct{} { return known }

// Stay is as Waiter.Stay.
func (c *StreamWaiter) Stay() {
	c.of.mu.Lock()
	defer c.of.mu.Unlock()
	c.woken = false
	c.of.view(c.look)
}

// Leave is as Waiter.Leave.
func (c *StreamWaiter) Leave() {
	w := c.of
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, name := range c.wait.Keys {
		k := key{c.db, string(name)}
		if delete(w.keys[k], c); len(w.keys[k]) == 0 {
			delete(w.keys, k)
		}
	}
	w.count.Add(-1)
}

// Applied looks at keys that may have gained something.
func (w *StreamWaiters) Applied(signals []fsm.Signal) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, s := range signals {
		if !s.All {
			w.look(w.keys[key{s.DB, s.Key}])
			continue
		}
		for k, waiters := range w.keys {
			if k.db == s.DB {
				w.look(waiters)
			}
		}
	}
}

// Replaced looks at all keys, as the state is another one.
func (w *StreamWaiters) Replaced() {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, waiters := range w.keys {
		w.look(waiters)
	}
}

func (w *StreamWaiters) look(waiters map[*StreamWaiter]bool) {
	if len(waiters) == 0 {
		return
	}
	w.view(func(s *fsm.State) {
		for c := range waiters {
			c.look(s)
		}
	})
}

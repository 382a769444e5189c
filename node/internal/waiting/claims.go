package waiting

import (
	"slices"
	"sync/atomic"
	"time"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/node/internal/task"
)

const (
	// minClaimPause is the least time between two looks at what can be claimed. Where a
	// client tries in vain, others were faster.
	minClaimPause = 50 * time.Millisecond
	// maxClaimPause is the most. XCLAIM and RESTORE can bring forward the time of the next one.
	maxClaimPause = time.Second
)

// A Claimer is a client in XREADGROUP with CLAIM. It waits for new entries as others do,
// and also for the time when one that is pending can be claimed. No write tells of that, so
// the client is woken from this node's own state, like those of StreamWaiters.
type Claimer struct {
	*Waiter
	among *Claimers
	left  chan struct{}
	woken bool // by its Claimers, whose mu guards it
}

// run looks for what the client can claim, until it leaves.
func (c *Claimer) run() {
	for {
		var ms int64 // until there may be something
		c.among.view(func(s *fsm.State) { ms = s.Claimable(c.db, &c.wait, c.among.now()) })
		if ms == 0 {
			c.wake(false)
		}
		pause := time.Duration(min(ms, maxClaimPause.Milliseconds())) * time.Millisecond
		select {
		case <-time.After(max(pause, minClaimPause)):
		case <-c.left:
			return
		}
	}
}

// Leave is as Waiter.Leave.
func (c *Claimer) Leave() {
	close(c.left)
	c.Waiter.Leave()
	c.among.remove(c)
}

// Claimers are the clients of this node in XREADGROUP with CLAIM. When entries are released, it wakes
// as many as it takes to claim them, in the order in which they came. Mu may be held while the state
// is read, so Applied must be called without the state's lock.
type Claimers struct {
	view  func(func(*fsm.State))
	now   func() int64 // Unix milliseconds
	count atomic.Int64

	mu   task.HotMutex // guards what follows
	keys map[key][]*Claimer
}

// NewClaimers returns Claimers that look at the state by view.
func NewClaimers(view func(func(*fsm.State)), now func() int64) *Claimers {
	return &Claimers{view: view, now: now, keys: map[key][]*Claimer{}}
}

// Len returns how many clients wait.
func (cs *Claimers) Len() int { return int(cs.count.Load()) }

// Add has a waiter also woken for what it can claim, until it leaves.
func (cs *Claimers) Add(w *Waiter) *Claimer {
	cl := &Claimer{Waiter: w, among: cs, left: make(chan struct{})}
	cs.mu.Lock()
	for _, name := range cl.wait.Keys {
		k := key{cl.db, string(name)}
		if all := cs.keys[k]; len(all) == 0 || all[len(all)-1] != cl { // it may name a key twice
			cs.keys[k] = append(all, cl)
		}
	}
	cs.mu.Unlock()
	cs.count.Add(1) // before the first look, so that either the look or a signal finds a release
	go cl.run()
	return cl
}

// remove forgets a client. If it was woken, it may have left entries for the next ones.
func (cs *Claimers) remove(cl *Claimer) {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	cs.count.Add(-1)
	for _, name := range cl.wait.Keys {
		k := key{cl.db, string(name)}
		cs.keys[k] = slices.DeleteFunc(cs.keys[k], func(other *Claimer) bool { return other == cl })
		if len(cs.keys[k]) == 0 {
			delete(cs.keys, k)
		} else if cl.woken {
			cs.look(k)
		}
	}
}

// Applied looks at the streams whose pending entries have become claimable.
func (cs *Claimers) Applied(signals []fsm.Signal) {
	if cs.Len() == 0 {
		return
	}
	cs.mu.Lock()
	defer cs.mu.Unlock()
	seen := map[key]bool{}
	for _, s := range signals {
		if k := (key{s.DB, s.Key}); s.Claimable && len(cs.keys[k]) > 0 && !seen[k] {
			seen[k] = true
			cs.look(k)
		}
	}
}

// maxCounted bounds the claimable entries that a look counts. Clients that it leaves asleep are woken
// when the first ones leave.
const maxCounted = 256

// look wakes the clients for which a stream has entries. The caller holds mu.
func (cs *Claimers) look(k key) {
	now, taken := cs.now(), map[string]int{} // by group: the entries that woken clients will claim
	cs.view(func(s *fsm.State) {
		for _, cl := range cs.keys[k] {
			ahead := taken[cl.wait.Group]
			if ahead >= maxCounted || s.ClaimableNow(k.db, k.name, &cl.wait, now, ahead+1) <= ahead {
				continue
			}
			share := maxCounted
			if cl.wait.Count > 0 {
				share = int(min(cl.wait.Count, maxCounted))
			}
			taken[cl.wait.Group] += share
			cl.woken = true
			cl.wake(false)
		}
	})
}

package waiting

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/node/internal/task"
)

// A Dispatcher has the waiters of all nodes, on the leader, and wakes them in the
// order in which they came. It keeps them in memory only. Its methods may be called
// from many goroutines. A waiter has one ticket, which stands in the queue of each of its
// keys. If a key has n elements, the n oldest tickets are woken. A woken ticket counts for
// one element until its node reports back: the waiter left, since it got something, or it
// stays.
//
// Mu may be held while the state is read, never the other way round.
type Dispatcher struct {
	cfg   DispatcherConfig
	count atomic.Int64 // tickets
	grace atomic.Int64 // what is left of graceWrites

	mu       task.HotMutex // guards what follows
	term     uint64        // that this node leads; 0 for none
	stopped  bool
	reign    context.Context // ends with the term
	end      context.CancelFunc
	queues   map[key]*queue
	groups   map[key]map[string]*queue // of a stream, by consumer group
	peers    map[uint64]*peer          // by the origin's ID
	incoming map[key]incoming
	batches  map[batchID][]fsm.Push // that the log is getting
	tickets  uint64                 // counts all there were
	wakeups  uint64                 // counts all there were
	searched int                    // positions tried to keep the queues in order, for tests
	newest   int64                  // time of a report or a ticket, microseconds
	moves    moves
	senders  sync.WaitGroup
}

// A DispatcherConfig is what a Dispatcher needs of its node.
type DispatcherConfig struct {
	Self  uint64 // this node's ID as an origin
	State State
	Now   func() int64 // the cluster's time, Unix milliseconds
	Send  func(ctx context.Context, addr string, w Wakeups) error
}

// A State tells what there is to take. Its methods must not block.
type State interface {
	// Elements returns the kind of a key and how many elements it has, or
	// fsm.WaitNone where nobody can wait for it as it is.
	Elements(db int, key string) (kind fsm.WaitKind, n int)
	// Unread returns how many entries a consumer group has not got, and whether
	// there is such a group.
	Unread(db int, key, group string) (n int, ok bool)
}

// A key names a key of a database.
type key struct {
	db   int
	name string
}

// A peer is a node that has waiters. An epoch ends when either side is not sure that the
// other has the same tickets. Then all of them are reported again.
type peer struct {
	origin  fsm.Origin
	addr    string
	epoch   uint64
	number  uint64        // of the next report
	since   int64         // of its newest ticket
	silence time.Duration // since its last report
	tickets map[uint64]*ticket
	sum     uint64   // the exclusive or of their IDs
	wakeups []wakeup // to be sent
	pending chan struct{}
	gone    context.CancelFunc
	calls   task.Calls // of deliver
}

// NewDispatcher returns a Dispatcher that takes no waiters until Open is called.
func NewDispatcher(cfg DispatcherConfig) *Dispatcher {
	d := &Dispatcher{cfg: cfg}
	d.reset()
	return d
}

// reset forgets all waiters. The caller holds mu, unless nobody else has the Dispatcher yet.
func (d *Dispatcher) reset() {
	d.queues, d.groups = map[key]*queue{}, map[key]map[string]*queue{}
	d.peers, d.term = map[uint64]*peer{}, 0
	d.incoming, d.batches = map[key]incoming{}, map[batchID][]fsm.Push{}
	d.moves.reset()
	d.count.Store(0)
	d.grace.Store(0)
}

// Len returns how many waiters there are.
func (d *Dispatcher) Len() int { return int(d.count.Load()) }

// Leads reports whether a term is open.
func (d *Dispatcher) Leads() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.term != 0
}

// Open takes waiters from now on. This node leads in the term, and holds all that was
// committed before it.
func (d *Dispatcher) Open(term uint64) {
	d.Close(0)
	d.mu.Lock()
	defer d.mu.Unlock()
	if !d.stopped {
		d.term = term
		d.reign, d.end = context.WithCancel(context.Background())
		reign := d.reign
		d.senders.Go(func() { d.forgetSilent(reign) })
	}
}

// Close forgets all waiters if the term is that of Open; 0 means any.
func (d *Dispatcher) Close(term uint64) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.term != 0 && (term == 0 || term == d.term) {
		d.end()
		d.reset()
	}
}

// Stop is Close for good. It returns when nothing is sent any more.
func (d *Dispatcher) Stop() {
	d.mu.Lock()
	d.stopped = true
	d.mu.Unlock()
	d.Close(0)
	d.senders.Wait()
}

// Receive takes in a report of a node. A report that does not follow on the last one, or
// after which the two sides count differently, is answered with outOfStep. So a lost message
// costs a new epoch, and no waiter is forgotten.
func (d *Dispatcher) Receive(r Report) Answer {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.term == 0 {
		return Answer{verdict: notLeading}
	}
	d.newest = max(d.newest+1, d.cfg.Now()*1000)
	at := d.newest
	from := d.peers[r.origin.ID]
	if r.number == 0 && (from == nil || from.origin.Life < r.origin.Life ||
		from.origin == r.origin && from.epoch < r.epoch) {
		from = d.welcome(from, &r)
	}
	if from == nil || from.origin != r.origin || from.epoch != r.epoch || from.number != r.number {
		return Answer{verdict: outOfStep}
	}
	from.number, from.silence = from.number+1, 0
	for i := range r.changes {
		d.change(from, &r.changes[i], at)
	}
	if uint64(len(from.tickets)) != r.count || from.sum != r.sum {
		d.drop(from)
		return Answer{verdict: outOfStep}
	}
	return Answer{accepted, at, from.next(), d.behind(from, &r)}
}

// behind returns the waiters that a report added and that were not woken, though
// others in one of their queues were.
func (d *Dispatcher) behind(from *peer, r *Report) (ids []uint64) {
	for i := range r.changes {
		t := from.tickets[r.changes[i].id]
		if t == nil || r.changes[i].kind != waiterCame || t.woken != nil {
			continue
		}
		if slices.ContainsFunc(t.links, func(k link) bool { return k.queue.claimed > 0 }) {
			ids = append(ids, t.id)
		}
	}
	return ids
}

// welcome begins an epoch of a node, and forgets the one before.
func (d *Dispatcher) welcome(old *peer, r *Report) *peer {
	if old != nil {
		d.drop(old)
	}
	ctx, gone := context.WithCancel(d.reign)
	from := &peer{
		origin: r.origin, addr: r.addr, epoch: r.epoch, tickets: map[uint64]*ticket{},
		pending: make(chan struct{}, 1), gone: gone,
	}
	d.peers[r.origin.ID] = from
	d.senders.Go(func() { d.deliver(ctx, from) })
	return from
}

// drop removes all waiters of a node. Others are woken in their place. The caller holds mu.
func (d *Dispatcher) drop(from *peer) {
	if d.peers[from.origin.ID] != from {
		return
	}
	delete(d.peers, from.origin.ID)
	from.gone()
	freed := map[*queue]bool{}
	for _, t := range from.tickets {
		if q := d.remove(t); q != nil {
			freed[q] = true
		}
	}
	for q := range freed {
		d.wake(q)
	}
}

// change carries out one change of a report that came at a time. One that stays frees its
// element only if it answers the last wakeup: an older answer may have crossed a newer
// wakeup. The caller holds mu.
func (d *Dispatcher) change(from *peer, c *change, at int64) {
	t := from.tickets[c.id]
	switch {
	case c.kind == waiterCame && t == nil:
		d.add(from, c, at)
	case c.kind == waiterLeft && t != nil:
		d.grace.Store(graceWrites)
		if q := d.remove(t); q != nil {
			d.wake(q)
		}
	case c.kind == waiterStays && t != nil && t.woken != nil && t.wakeup == c.wakeup:
		d.moves.stop(t)
		q := t.stopTrying()
		d.searched += t.sleep()
		d.wakeFor(t)
		d.wake(q) // for another ticket, if this one is not first or has gone to another key
	}
}

package budget

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/trivetdb/trivet/fsm/cost"
)

// messageLimits is how many times the limit may be taken by messages, which cannot wait.
const messageLimits = 2

// The bounds of Budget.Small.
const (
	Small      = 64 << 10
	leastSmall = 4 << 10
)

// A Budget is the memory for all clients. All methods may be called concurrently.
type Budget struct {
	pressure func() int
	limit    atomic.Int64  // 0 for none
	clients  atomic.Int64  // that are connected
	bytes    atomic.Int64  // of all accounts, and messages; changed under the lock
	over     chan struct{} // the limit was passed

	mu        sync.Mutex // guards what follows, and the accounts
	messages  int64      // bytes
	shared    map[*byte]int
	overdraft *Account                // nil if nobody has it; then nobody waits
	second    *Account                // has an overdraft beside a slow client's; see mayPass and passesUpload
	classes   [cost.SizeClasses]int64 // the accounts' totals, by their size
	queue     []*waiter               // in the order of their turns
}

// A waiter wants so many bytes for a use.
type waiter struct {
	account *Account
	use     Use
	bytes   int64
	since   time.Time
	granted chan struct{}
}

// New returns a budget without a limit. Pressure says how many times to halve the limit for those who
// ask now, and may be nil.
func New(pressure func() int) *Budget {
	return &Budget{pressure: pressure, over: make(chan struct{}, 1), shared: map[*byte]int{}}
}

// NewAccount returns the account of a new client.
func (b *Budget) NewAccount() *Account { return &Account{budget: b} }

// Connected adds to the number of clients.
func (b *Budget) Connected(n int64) { b.clients.Add(n) }

// Small returns the least that is counted for one use. Any client may take less at any time, so it falls as clients
// connect: they share a quarter of the limit, down to leastSmall each.
func (b *Budget) Small() int {
	shared, clients := max(b.Limit()/4, fewClients*Small), b.clients.Load()
	if b.Limit() == 0 || clients*Small <= shared {
		return Small
	}
	return int(max(shared/clients, leastSmall))
}

// fewClients always get the largest Small, however low the limit is set.
const fewClients = 128

// Bytes returns how much is held or reserved for all clients.
func (b *Budget) Bytes() int64 { return b.bytes.Load() }

// Limit returns the limit; 0 is none.
func (b *Budget) Limit() int64 { return b.limit.Load() }

// SetLimit changes the limit.
func (b *Budget) SetLimit(bytes int64) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.limit.Store(bytes)
	b.serve()
}

// Exceeded reports whether more is held than the limit for those who ask now. It is cheap while little is held.
func (b *Budget) Exceeded() bool { return b.Bytes() > b.Limit()/8 && b.Bytes() > b.available() }

// Over tells whenever more is taken and the limit is exceeded.
func (b *Budget) Over() <-chan struct{} { return b.over }

// Flooded reports whether unread messages take so much that a subscriber has to go.
func (b *Budget) Flooded() bool {
	if b.Limit() == 0 || b.Bytes() < b.Limit()/8 { // it is asked for each message
		return false
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.messages/messageLimits > b.available()
}

// Blocked returns for how long the first in line has waited, or 0 if nobody waits.
func (b *Budget) Blocked() time.Duration {
	b.mu.Lock()
	defer b.mu.Unlock()
	if len(b.queue) == 0 {
		return 0
	}
	return time.Since(b.queue[0].since)
}

// Obstacle returns the index of the stalled account that is most in the way of the first in line. It
// returns -1 if that would have to wait even without them all.
func (b *Budget) Obstacle(stalled []*Account) int {
	b.mu.Lock()
	defer b.mu.Unlock()
	if len(b.queue) == 0 {
		return -1
	}
	largest, sum := -1, int64(0)
	for i, a := range stalled {
		if b.overdraws(a) {
			return i
		}
		if sum += a.Total(); a.Total() > 0 && (largest < 0 || a.Total() > stalled[largest].Total()) {
			largest = i
		}
	}
	if w := b.queue[0]; b.within()-sum+w.account.growth(w.use, w.bytes) > w.account.part.of(b.available()) {
		return -1
	}
	return largest
}

// The methods below need the lock.

// placeFor returns the place of a new waiter. A transaction that grows keeps its memory for as long as its client
// takes, so others pass all but the first of those at the end of the line.
func (b *Budget) placeFor(use Use) int {
	at := len(b.queue)
	for use != Queue && at > 1 && b.queue[at-1].use == Queue && b.queue[at-2].use == Queue {
		at--
	}
	return at
}

// urgentPlace returns the place that leaves one other waiter behind the last urgent one.
func (b *Budget) urgentPlace() int {
	at := len(b.queue)
	for at > 0 && !b.queue[at-1].account.urgent.Load() {
		at--
	}
	return min(at+1, len(b.queue))
}

// within returns the bytes that count against the limit.
func (b *Budget) within() int64 {
	bytes := b.Bytes()
	for _, a := range [...]*Account{b.overdraft, b.second} {
		if a != nil {
			bytes -= a.Total()
		}
	}
	return bytes
}

func (b *Budget) overdraws(a *Account) bool { return a == b.overdraft || a == b.second }

// mayPass reports whether a use gets a second overdraft. A request does if the first only has replies of a usual size.
// Those stay for as long as their client takes to read, and a worker that cannot put its job back in time drops it.
func (b *Budget) mayPass(use Use) bool {
	first := b.overdraft
	return b.second == nil && (use == Requests || use == Queue) &&
		first.Total() <= min(max(first.Get(Replies), first.Get(Expected)), 2*b.Limit()-1)
}

// passesUpload reports whether a worker gets the second overdraft for a pop, because the first is with what is still arriving.
func (b *Budget) passesUpload(a *Account, use Use, bytes int64) bool {
	return b.second == nil && b.overdraft.part != Whole && a.urgent.Load() && use == Expected && bytes < 2*b.Limit()
}

// inReserve reports whether an account may have so many bytes because few others of that size have any.
func (b *Budget) inReserve(a *Account, total, available int64) bool {
	class := cost.SizeClass(int(total))
	others := b.classes[class]
	if class == cost.SizeClass(int(a.Total())) {
		others -= a.Total()
	}
	return total <= available/4 && others < available/16
}

// available returns the limit for those who ask now. It needs no lock.
func (b *Budget) available() int64 {
	switch limit := b.Limit(); {
	case limit == 0:
		return 1 << 62
	case b.pressure != nil:
		return limit >> b.pressure()
	default:
		return limit
	}
}

// grant gives an account so many bytes for a use if they fit, or if it has or can get the overdraft.
func (b *Budget) grant(a *Account, use Use, bytes, available int64) bool {
	switch {
	case b.overdraws(a) || b.within()+a.growth(use, bytes) <= a.part.of(available):
	case b.overdraft == nil:
		b.overdraft = a
	case a.part == Whole && b.inReserve(a, a.Total()+a.growth(use, bytes), available):
	case a.part == Whole && b.overdraft.part != Whole && (use == Requests || use == Queue) && b.within()+a.growth(use, bytes) <= b.Limit():
		// Under pressure it would wait for the overdraft, but an upload can keep that for any time.
	case a.part != Quarter && b.mayPass(use), b.passesUpload(a, use, bytes):
		b.second = a
	default:
		return false
	}
	a.set(use, bytes)
	return true
}

// serve takes the overdraft back if it is not needed, and grants what it can. A waiter that fits may
// pass those that do not, since these get the overdraft in their turn.
func (b *Budget) serve() {
	if b.overdraft == nil {
		return
	}
	available := b.available()
	spare := func(a *Account) bool { return a != nil && (a.Total() == 0 || b.Bytes() <= a.part.of(available)) }
	for again := true; again; {
		if spare(b.second) {
			b.second = nil
		}
		if spare(b.overdraft) {
			b.overdraft, b.second = b.second, nil
		}
		b.queue = slices.DeleteFunc(b.queue, func(w *waiter) bool {
			if !b.grant(w.account, w.use, w.bytes, available) {
				return false
			}
			w.account.waiter = nil
			close(w.granted)
			return true
		})
		again = spare(b.overdraft) || spare(b.second) // it has asked for nothing
	}
}

func (b *Budget) add(bytes int64) {
	if b.bytes.Add(bytes); bytes > 0 && b.Limit() > 0 && b.Bytes() > b.Limit() {
		select {
		case b.over <- struct{}{}:
		default:
		}
	}
}

func (b *Budget) addMessages(bytes int64) {
	b.messages += bytes
	b.add(bytes)
}

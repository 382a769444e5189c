package budget

import (
	"slices"
	"sync/atomic"
	"time"
	"unsafe"

	"github.com/trivetdb/trivet/fsm/cost"
	"github.com/trivetdb/trivet/resp"
)

// A Use is one of the things that a client makes its node hold.
type Use uint8

// What takes memory for a client.
const (
	Replies  Use = iota // replies that were not sent yet
	Requests            // requests that were not carried out yet
	Writes              // writes on their way through the log
	Queue               // what MULTI queued and WATCH watches
	Expected            // what Replies may become; only the larger of the two counts
	Messages            // messages that were not sent yet; they cannot wait, and so are not in the Total
	uses
)

// A Part says how much of the limit may be in use, by anybody, for a client to fit.
type Part uint8

// Each is half of the one before.
const (
	Whole Part = iota
	Half
	Quarter
)

func (p Part) of(bytes int64) int64 { return bytes >> p }

// An Account counts the memory that a node holds for one client. All methods may be called
// concurrently, but only one goroutine may be in Take.
type Account struct {
	budget *Budget
	parts  [uses]atomic.Int64 // these three change under the budget's lock
	total  atomic.Int64
	ended  atomic.Bool
	urgent atomic.Bool // see Urge

	waiter *waiter  // nil unless it is in line
	part   Part     // with which it has last asked
	shared []string // see Share; the oldest first
}

// Urge says whether the account gets every second turn, together with those like it, however many others wait.
func (a *Account) Urge(on bool) { a.urgent.Store(on) }

// Small is Budget.Small.
func (a *Account) Small() int { return a.budget.Small() }

func (a *Account) counted(n int) int64 {
	if n < leastSmall || n < a.budget.Small() { // the first spares most requests a look at the budget
		return 0
	}
	return int64(n)
}

// Set says how many bytes a use takes now, whether they fit or not. It is cheap if nothing changes, so
// it may be called for each request.
func (a *Account) Set(use Use, n int) {
	if a.Get(use) == a.counted(n) {
		return
	}
	a.budget.mu.Lock()
	defer a.budget.mu.Unlock()
	a.set(use, a.counted(n))
	a.budget.serve()
}

// TryTake is Set if the account need not wait for that, and reports whether it was. It may have
// to wait even for what it has been Set to already.
func (a *Account) TryTake(use Use, n int) bool {
	a.budget.mu.Lock()
	defer a.budget.mu.Unlock()
	return a.tryTake(Whole, use, n)
}

// TryAdvance is TryTake for what is still arriving, and so is held for as long as the client likes. That gets
// no overdraft, and has to fit in a part of the limit.
func (a *Account) TryAdvance(part Part, use Use, n int) bool {
	b := a.budget
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.overdraws(a) || b.within()+a.growth(use, a.counted(n)) > part.of(b.available()) {
		return false
	}
	a.set(use, a.counted(n))
	return true
}

func (a *Account) tryTake(part Part, use Use, n int) bool {
	b := a.budget
	a.part = part
	defer b.serve()
	return a.Ended() || b.grant(a, use, a.counted(n), b.available())
}

// Take is Set once it is the account's turn. It reports false if cancel has fired first.
func (a *Account) Take(use Use, n int, cancel <-chan struct{}) bool {
	return a.TakeWithin(Whole, use, n, cancel)
}

// TakeWithin is Take, but waits for the overdraft unless it fits in a part of the limit.
func (a *Account) TakeWithin(part Part, use Use, n int, cancel <-chan struct{}) bool {
	b := a.budget
	b.mu.Lock()
	if a.tryTake(part, use, n) {
		b.mu.Unlock()
		return true
	}
	w := &waiter{a, use, a.counted(n), time.Now(), make(chan struct{})}
	at := b.placeFor(use)
	if a.urgent.Load() {
		at = b.urgentPlace()
	}
	a.waiter, b.queue = w, slices.Insert(b.queue, at, w)
	b.mu.Unlock()
	select {
	case <-w.granted:
		return true
	case <-cancel:
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	return !a.leaveQueue()
}

// StepBack is called before a client waits for other clients, who may be in line. It gives up what is Expected, and the
// overdraft too unless it holds much.
func (a *Account) StepBack() {
	if a.Total() == 0 {
		return
	}
	b := a.budget
	b.mu.Lock()
	defer b.mu.Unlock()
	if a.set(Expected, 0); b.overdraft == a && a.Total() <= b.Limit()/16 {
		b.overdraft = b.NewAccount() // which has no need of it
	}
	b.serve()
}

// Waits reports whether the account is in line.
func (a *Account) Waits() bool {
	a.budget.mu.Lock()
	defer a.budget.mu.Unlock()
	return a.waiter != nil
}

// Short reports whether the client should hold no more than it must.
func (a *Account) Short() bool {
	b := a.budget
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.overdraws(a) || len(b.queue) > 0 || b.within() > b.available()
}

// Get returns the bytes of one use.
func (a *Account) Get(use Use) int64 { return a.parts[use].Load() }

// Total returns the bytes of all uses but Messages.
func (a *Account) Total() int64 { return a.total.Load() }

// Share counts a string of a message until Unshare. It counts once, however many accounts have it.
func (a *Account) Share(s string) {
	b := a.budget
	b.mu.Lock()
	defer b.mu.Unlock()
	if a.Ended() {
		return
	}
	a.shared = append(a.shared, s)
	if b.shared[unsafe.StringData(s)]++; b.shared[unsafe.StringData(s)] == 1 {
		b.addMessages(int64(len(s)))
	}
}

// Unshare ends the oldest Share if sent is the memory of its string, and reports whether it is.
func (a *Account) Unshare(sent []byte) bool {
	a.budget.mu.Lock()
	defer a.budget.mu.Unlock()
	if len(a.shared) == 0 || unsafe.StringData(a.shared[0]) != unsafe.SliceData(sent) || len(a.shared[0]) != len(sent) {
		return false
	}
	a.unshare()
	a.budget.serve()
	return true
}

// End stops counting: the client is gone. It reports whether it was counted before.
func (a *Account) End() bool {
	a.budget.mu.Lock()
	defer a.budget.mu.Unlock()
	if a.Ended() {
		return false
	}
	if w := a.waiter; a.leaveQueue() {
		close(w.granted)
	}
	for use := range uses {
		a.set(use, 0)
	}
	for len(a.shared) > 0 {
		a.unshare()
	}
	a.ended.Store(true)
	a.budget.serve()
	return true
}

// Ended reports whether End was called.
func (a *Account) Ended() bool { return a.ended.Load() }

// The methods below need the budget's lock.

// growth returns by how much the Total grows if a use takes so many bytes.
func (a *Account) growth(use Use, bytes int64) int64 {
	var other int64
	switch use {
	case Replies:
		other = a.Get(Expected)
	case Expected:
		other = a.Get(Replies)
	}
	return max(bytes, other) - max(a.Get(use), other)
}

func (a *Account) set(use Use, bytes int64) {
	if a.Ended() {
		return
	}
	grown := a.growth(use, bytes)
	if a.parts[use].Store(bytes); use == Messages {
		a.budget.addMessages(grown)
		return
	}
	total := a.total.Add(grown)
	a.budget.classes[cost.SizeClass(int(total-grown))] -= total - grown
	a.budget.classes[cost.SizeClass(int(total))] += total
	a.budget.add(grown)
}

func (a *Account) unshare() {
	b, s := a.budget, a.shared[0]
	a.shared[0], a.shared = "", a.shared[1:]
	if b.shared[unsafe.StringData(s)]--; b.shared[unsafe.StringData(s)] == 0 {
		delete(b.shared, unsafe.StringData(s))
		b.addMessages(-int64(len(s)))
	}
}

// leaveQueue reports whether the account was in line.
func (a *Account) leaveQueue() bool {
	w := a.waiter
	if w == nil {
		return false
	}
	a.waiter, a.budget.queue = nil, slices.DeleteFunc(a.budget.queue, func(x *waiter) bool { return x == w })
	return true
}

// Size returns the bytes that a reply refers to.
func Size(v *resp.Value) int {
	n := len(v.Str) + len(v.Elems)*resp.ElemCost
	for i := range v.Elems {
		if e := &v.Elems[i]; len(e.Elems) == 0 {
			n += len(e.Str)
		} else {
			n += Size(e)
		}
	}
	return n
}

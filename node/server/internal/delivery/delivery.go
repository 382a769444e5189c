// Package delivery finds out which pops have reached their clients, and tells the state.
//
// The state keeps what a client pops until it is told that the reply was delivered; see
// fsm.Group.AddPop. Only the client's node can know: its kernel learns which bytes the client's kernel
// has acknowledged. A Tracker never waits for a client, and knows no session.
package delivery

import (
	"cmp"
	"context"
	"log/slog"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/node/internal/task"
	"github.com/trivetdb/trivet/resp"
)

const (
	// pace is how often the kernel is asked about replies that are on their way.
	pace = 5 * time.Millisecond
	// paceEach is what each connection adds to that: a look at thousands is not free.
	paceEach = 20 * time.Microsecond
	// maxNumbers bounds what one command tells the state. It is more than a batch pops.
	maxNumbers = 20_000
	// Limit is how often clients may fail to receive an element before it is set aside.
	Limit = 5
)

// A Config is what a Tracker needs of its server.
type Config struct {
	Write func(ctx context.Context, g *fsm.Group) ([]resp.Value, error) // has a group applied exactly once
	Log   *slog.Logger
	Level func() uint64 // the cluster's; may be nil
}

// An Output is the way to a client. It watches marked replies until the client's kernel has
// acknowledged them, and may be used from any goroutine.
type Output interface {
	Mark(numbers []uint64)    // the last reply answers pops with these numbers
	Marked() bool             // whether there are marked replies on their way
	Arrived() (pops []uint64) // those that have arrived since the last call
	Missing() (pops []uint64) // those that have not; the watch ends
}

// A Tracker watches the replies to a node's pops. Its methods may be called from any
// goroutine. Run tells the state.
type Tracker struct {
	Config
	last     atomic.Uint64 // number given to a pop
	returned atomic.Uint64 // elements
	dead     atomic.Uint64 // likewise
	// newest is among the outputs, so the rest of its pipeline needs no lock. Whoever may remove one clears it
	// first, and then sees all marks that relied on it.
	newest atomic.Pointer[Output]

	mu      sync.Mutex          // guards what follows
	outputs map[Output]struct{} // with marked replies
	arrived []uint64            // numbers that the state does not know of yet
	missing []uint64            // the same
	broken  [][]uint64          // the same, by client; see Fail
	after   []func()            // see AfterReturns
	wake    chan struct{}
	// telling lets one group go at a time, so that Settle waits for what Run tells.
	telling task.Mutex
}

// NewTracker returns a tracker that watches nothing yet.
func NewTracker(c Config) *Tracker {
	return &Tracker{Config: c, outputs: map[Output]struct{}{}, wake: make(chan struct{}, 1), telling: task.NewMutex()}
}

// Number returns the number for the next pop.
func (t *Tracker) Number() uint64 { return t.last.Add(1) }

// Returned returns how many elements have returned to their keys, since their replies did not
// reach the clients of this node.
func (t *Tracker) Returned() uint64 { return t.returned.Load() }

// Dead returns how many elements were set aside when a client of this node failed to receive them.
func (t *Tracker) Dead() uint64 { return t.dead.Load() }

// Watch marks the last reply of an output, which answers the pops with these numbers.
func (t *Tracker) Watch(o Output, numbers []uint64) {
	if len(numbers) == 0 {
		return
	}
	o.Mark(numbers)
	if newest := t.newest.Load(); newest != nil && *newest == o {
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.outputs[o] = struct{}{}
	t.newest.Store(new(o))
	task.Signal(t.wake)
}

// Decide says of pops whose replies were not sent whether they count as delivered.
func (t *Tracker) Decide(delivered bool, numbers ...uint64) {
	if len(numbers) == 0 {
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if delivered {
		t.arrived = append(t.arrived, numbers...)
	} else {
		t.missing = append(t.missing, numbers...)
	}
	task.Signal(t.wake)
}

// Fail says that a client cannot receive some pops, which counts toward the Limit.
func (t *Tracker) Fail(numbers []uint64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.fail(numbers, true)
}

// fail needs the lock.
func (t *Tracker) fail(numbers []uint64, brokeOff bool) {
	if brokeOff && len(numbers) > 0 && len(numbers) <= maxNumbers && t.knows(brokenOff) {
		t.broken = append(t.broken, slices.Clone(numbers))
	} else {
		t.missing = append(t.missing, numbers...)
	}
	task.Signal(t.wake)
}

// knows reports whether the cluster has a command.
func (t *Tracker) knows(c *fsm.Command) bool { return t.Level != nil && c.Feature.On(t.Level()) }

// End is called when a connection has ended, and the output knows for good what has arrived. The
// other replies count as undelivered, and as with Fail if the client has broken off.
func (t *Tracker) End(o Output, brokeOff bool) {
	if !o.Marked() {
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.newest.Store(nil)
	t.arrived = append(t.arrived, o.Arrived()...)
	t.fail(o.Missing(), brokeOff)
	delete(t.outputs, o)
}

// AfterReturns calls f once the state has taken back all pops that are known to be undelivered. F must not block.
func (t *Tracker) AfterReturns(f func()) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.after = append(t.after, f)
	task.Signal(t.wake)
}

// callAfter needs the lock telling, so that no report is under way.
func (t *Tracker) callAfter() {
	t.mu.Lock()
	defer t.mu.Unlock()
	if len(t.missing)+len(t.broken) > 0 {
		return
	}
	for _, f := range t.after {
		f()
	}
	t.after = nil
}

// look asks the kernel about all replies that are on their way. It reports whether there is
// more to do.
func (t *Tracker) look() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.newest.Store(nil)
	for o := range t.outputs {
		t.arrived = append(t.arrived, o.Arrived()...)
		if !o.Marked() {
			delete(t.outputs, o)
		}
	}
	return len(t.outputs)+len(t.arrived)+len(t.missing)+len(t.broken)+len(t.after) > 0
}

// Run tells the state of pops until ctx ends.
func (t *Tracker) Run(ctx context.Context) {
	for ctx.Err() == nil && task.Wait(ctx, t.wake) == nil {
		for t.look() {
			if task.Sleep(ctx, t.rest(t.tell(ctx))) != nil {
				return
			}
		}
	}
}

// rest returns the time until the next look: none if the state listens, and there is much to tell.
func (t *Tracker) rest(told bool) time.Duration {
	t.mu.Lock()
	defer t.mu.Unlock()
	if told && len(t.arrived)+len(t.missing) >= maxNumbers {
		return 0
	}
	return pace + time.Duration(len(t.outputs))*paceEach
}

// Settle returns once the state knows the outcome of every pop, before the node stops. If a write
// fails or ctx ends first, the node's next process returns the elements that are left.
func (t *Tracker) Settle(ctx context.Context) {
	for ctx.Err() == nil && t.unsettled() && t.tell(ctx) {
		time.Sleep(t.rest(true))
	}
}

// unsettled is look, after any write that Run has under way: its numbers are in no list.
func (t *Tracker) unsettled() bool {
	t.telling.Lock()
	defer t.telling.Unlock()
	return t.look()
}

// tell gives the state some of what is known, and reports whether that worked. If not, it is told
// again: these commands can be repeated.
func (t *Tracker) tell(ctx context.Context) bool {
	t.telling.Lock()
	defer t.telling.Unlock()
	defer t.callAfter()
	t.mu.Lock()
	arrived, missing, broken := cut(&t.arrived), cut(&t.missing), t.broken
	t.broken = nil
	t.mu.Unlock()
	// Delivered pops are in no hurry, and go with a batch that others begin.
	g := fsm.Group{Rides: len(missing)+len(broken) == 0}
	add(&g, "TX|UNDELIVERED", missing) // first, since it also has replies that arrive, but are likely to be discarded
	for _, numbers := range broken {
		add(&g, brokenOff.Name, numbers, []byte(strconv.Itoa(Limit)))
	}
	returns := g.Len()
	if t.knows(deliveredRuns) {
		add(&g, deliveredRuns.Name, runsOf(arrived))
	} else {
		add(&g, "TX|DELIVERED", arrived)
	}
	if g.Len() == 0 {
		return true
	}
	replies, err := t.Write(ctx, &g)
	if err != nil {
		t.Decide(true, arrived...)
		t.Decide(false, missing...)
		for _, numbers := range broken {
			t.Fail(numbers)
		}
		return false
	}
	for _, v := range replies[:returns] {
		t.Report(v)
	}
	return true
}

// Report counts and logs what the state says of elements that were to return: the reply to
// TX|UNDELIVERED, TX|BROKEOFF or TX|LOST.
func (t *Tracker) Report(v resp.Value) {
	if len(v.Elems) < 2 {
		t.Log.Error("cannot return undelivered pops to their keys, so those elements may be lost", "err", v.Str)
		return
	}
	returned, refused := v.Elems[0].Int, v.Elems[1].Int
	t.returned.Add(uint64(returned))
	if returned > 0 {
		t.Log.Info("elements have returned to their keys: the clients that popped them never got the reply", "elements", returned)
	}
	if refused > 0 {
		t.Log.Warn("cannot return undelivered pops, because their keys have changed type; those elements are lost", "elements", refused)
	}
	if len(v.Elems) == 4 {
		t.dead.Add(1)
		t.Log.Warn("set a job aside that workers keep failing to receive, probably because it is too large for them; see docs/jobs.md",
			"failures", Limit, "db", v.Elems[2].Int, "key", v.Elems[3].Str)
	}
}

// cut takes the first numbers of a list.
func cut(numbers *[]uint64) []uint64 {
	n := min(len(*numbers), maxNumbers)
	first := (*numbers)[:n:n]
	if *numbers = (*numbers)[n:]; len(*numbers) == 0 {
		*numbers = nil
	}
	return first
}

var deliveredRuns, brokenOff = fsm.Lookup("TX|DELIVEREDRUNS"), fsm.Lookup("TX|BROKEOFF")

// runsOf returns the first and last of each run of consecutive numbers, in ascending order.
func runsOf(numbers []uint64) (ends []uint64) {
	var runs [][2]uint64
	for _, n := range numbers { // those of a pipeline follow one another, which leaves few to sort
		if last := len(runs) - 1; last >= 0 && runs[last][1]+1 == n {
			runs[last][1] = n
		} else {
			runs = append(runs, [2]uint64{n, n})
		}
	}
	slices.SortFunc(runs, func(a, b [2]uint64) int { return cmp.Compare(a[0], b[0]) })
	for _, run := range runs {
		if last := len(ends) - 1; last >= 0 && run[0] <= ends[last]+1 {
			ends[last] = max(ends[last], run[1])
		} else {
			ends = append(ends, run[:]...)
		}
	}
	return ends
}

// add appends a command with some arguments and then the numbers, if there are any.
func add(g *fsm.Group, name string, numbers []uint64, first ...[]byte) {
	if len(numbers) == 0 {
		return
	}
	slices.Sort(numbers) // else each node would
	args := append(make([][]byte, 1, 1+len(first)+len(numbers)), first...)
	digits := make([]byte, 0, 10*len(numbers))
	for _, n := range numbers {
		digits = strconv.AppendUint(digits[len(digits):], n, 10)
		args = append(args, digits)
	}
	g.Add(fsm.Lookup(name), args, nil)
}

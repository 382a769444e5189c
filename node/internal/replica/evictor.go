package replica

import (
	"context"
	"time"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/value"
	"github.com/trivetdb/trivet/node/internal/task"
)

// evictionSlice is the work that eviction does with the state locked, in bytes. It takes about as long as an entry.
const evictionSlice = 256 << 10

const (
	portion = 512 << 10
	maxRest = 20 * time.Millisecond
	// pacedFor limits the pacing of a pass that holds up a snapshot, since producers may be faster.
	pacedFor = 2 * time.Second
)

// An evictor moves data from memory to the disk, in slices between entries.
type evictor struct {
	m   *machine
	due chan struct{}

	// The machine's lock guards these.
	pressure fsm.Pressure
	relief   *fsm.Pass // the pass that relieves the pressure; nil for none
}

// observe is called after the state has changed, with the machine's lock.
func (e *evictor) observe() {
	e.pressure = e.m.state.Pressure()
	e.m.urgent.Store(e.pressure == fsm.Urgent)
	if e.pressure != fsm.Relaxed {
		task.Signal(e.due)
	}
}

// run evicts in the background.
func (e *evictor) run(ctx context.Context) {
	for {
		select {
		case <-e.due:
			for ctx.Err() == nil && e.slice(e.relieve) {
				e.pace()
			}
		case <-ctx.Done():
			return
		}
	}
}

// catchUp is called before an entry. It evicts while the background is too far behind, so that entries
// come no faster than the disk takes their data.
func (e *evictor) catchUp() {
	for e.m.urgent.Load() && !e.m.stopping() && e.slice(e.relieve) {
		e.m.activity.report(0)
	}
}

func (e *evictor) relieve(s *fsm.State) (more bool) {
	if e.relief == nil && e.pressure == fsm.Relaxed {
		return false
	}
	if e.relief == nil {
		e.relief = s.NewPass(false, nil)
	}
	if s.Evict(e.relief, evictionSlice) {
		e.relief = nil
	}
	return true
}

// beforeSnapshot evicts what is due later, so that the snapshot need not write it. A paced pass takes most
// of it, and a quick one what has arrived meanwhile.
func (e *evictor) beforeSnapshot() {
	if e.pass(true, nil, pacedFor) {
		e.pass(true, nil, 0)
	}
}

// pass makes a pass of its own; see fsm.State.NewPass. It is paced for so long, and reports whether that
// has delayed it.
func (e *evictor) pass(snapshot bool, sparse func(*value.Segment) bool, paced time.Duration) (delayed bool) {
	var p *fsm.Pass
	hurry := time.Now().Add(paced)
	for !e.m.stopping() && e.slice(func(s *fsm.State) bool {
		if p == nil {
			p = s.NewPass(snapshot, sparse)
		}
		return !s.Evict(p, evictionSlice)
	}) {
		delayed = time.Now().Before(hurry) && e.pace() || delayed
	}
	return delayed
}

// pace syncs a portion of records and then leaves the disk to the log, whose syncs would otherwise queue
// behind a whole generation. It reports whether it did.
func (e *evictor) pace() bool {
	if e.m.urgent.Load() || e.m.cold.Unsynced() < portion {
		return false
	}
	began := time.Now()
	_ = e.m.cold.SyncWritten() // the next write fails, too
	time.Sleep(min(2*time.Since(began), maxRest))
	return true
}

// slice calls work with the state locked, and then writes what it has evicted. It reports whether there is
// more to do, and that can be done now.
func (e *evictor) slice(work func(*fsm.State) (more bool)) bool {
	store := e.m.cold
	if store.Stalled() && store.Write() != nil {
		return false
	}
	more := e.locked(work)
	return store.Write() == nil && more
}

func (e *evictor) locked(work func(*fsm.State) bool) (more bool) {
	m := e.m
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.broken {
		return false
	}
	defer onStorageFault(m.fail)
	more = work(m.state)
	m.copyFacts()
	return more
}

// onStorageFault is deferred. It ends a value.StorageFault, and tells f.
func onStorageFault(f func(error)) {
	switch p := recover().(type) {
	case nil:
	case value.StorageFault:
		f(p)
	default:
		panic(p)
	}
}

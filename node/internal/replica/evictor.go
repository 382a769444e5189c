package replica

import (
	"context"
	"sync/atomic"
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

// leastSqueezeShare is the part of the memory that must be evictable, by the estimate, for a tight heap to be
// worth a pass over all keys.
const leastSqueezeShare = 512

// An evictor moves data from memory to the disk, in slices between entries.
type evictor struct {
	m    *machine
	due  chan struct{}
	gaps defragmenter
	// tight has passes take everything, whatever the estimates say. It is set until one has done so.
	tight atomic.Bool
	// stored is the bytes of the blocks of keys that were stored for the last snapshot.
	stored   atomic.Int64
	storedAt atomic.Uint64 // the index then

	// The machine's lock guards these.
	pressure fsm.Pressure
	relief   *fsm.Pass // the pass that relieves the pressure; nil for none
	squeezes bool      // it began while tight was set
	left     int64     // the least evictable bytes since the last such pass, which may be unable to take them
}

// observe is called after the state has changed, with the machine's lock.
func (e *evictor) observe(f fsm.Footprint) {
	e.left = min(e.left, f.Resident-f.Pinned)
	e.pressure = e.m.state.Pressure()
	e.m.urgent.Store(e.pressure == fsm.Urgent)
	if e.pressure != fsm.Relaxed {
		task.Signal(e.due)
	}
}

// squeeze says whether the real heap asks for a pass that takes everything. It needs no lock.
func (e *evictor) squeeze(tight bool) {
	if e.tight.Store(tight); tight {
		task.Signal(e.due)
	}
}

// behind reports whether entries have to wait for eviction.
func (e *evictor) behind() bool {
	return e.m.urgent.Load() || e.tight.Load() && e.m.governor.short.Load()
}

// run evicts in the background.
func (e *evictor) run(ctx context.Context) {
	for {
		select {
		case <-e.due:
			for ctx.Err() == nil && (e.slice(e.relieve) || e.gaps.due.Load() && e.slice(e.defragment)) {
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
	for e.behind() && !e.m.stopping() && e.slice(e.relieve) {
		e.m.activity.report(0)
	}
}

func (e *evictor) relieve(s *fsm.State) (more bool) {
	if e.tight.Load() && !e.squeezes {
		if f := s.Footprint(); f.Resident-f.Pinned > e.left+e.m.memory/leastSqueezeShare {
			e.relief, e.squeezes = s.NewPass(false, nil), true
		} else {
			e.tight.Store(false)
			e.observe(f)
		}
	}
	if e.relief == nil && e.pressure == fsm.Relaxed {
		return false
	}
	if e.relief == nil {
		e.relief = s.NewPass(false, nil)
	}
	if !s.Evict(e.relief, evictionSlice) {
		return true
	}
	if f := s.Footprint(); e.squeezes {
		e.left = f.Resident - f.Pinned
		e.tight.Store(false)
	}
	e.relief, e.squeezes = nil, false
	return true
}

func (e *evictor) defragment(s *fsm.State) (more bool) { return e.gaps.step(s, e.m.cold.Pinned()) }

// beforeSnapshot evicts what is due later and stores new blocks of keys, so that the snapshot need not write them. A paced
// pass evicts most, and a quick one what has arrived meanwhile.
func (e *evictor) beforeSnapshot() {
	delayed, before := e.pass(true, nil, pacedFor, nil), e.m.cold.WrittenApart()
	delayed = e.finish((*fsm.State).NewStoringPass, pacedFor, nil) || delayed
	if index := e.m.applied.load(); e.storedAt.Swap(index) != index { // or there will be no new snapshot
		e.stored.Store(0)
	}
	if e.stored.Add(e.m.cold.WrittenApart() - before); delayed {
		e.pass(true, nil, 0, nil)
	}
}

// yield makes room for a large request, or for a read that has ended with fsm.Crowded.
func (e *evictor) yield() { e.finish((*fsm.State).NewYieldingPass, 0, nil) }

// pass makes a pass of its own; see fsm.State.NewPass. It is paced for so long, and reports whether that
// has delayed it. It ends early once goOn, which may be nil, reports false.
func (e *evictor) pass(snapshot bool, sparse func(*value.Segment) bool, paced time.Duration, goOn func() bool) (delayed bool) {
	return e.finish(func(s *fsm.State) *fsm.Pass { return s.NewPass(snapshot, sparse) }, paced, goOn)
}

func (e *evictor) finish(begin func(*fsm.State) *fsm.Pass, paced time.Duration, goOn func() bool) (delayed bool) {
	var p *fsm.Pass
	hurry := time.Now().Add(paced)
	for !e.m.stopping() && (goOn == nil || goOn()) && e.slice(func(s *fsm.State) bool {
		if p == nil {
			p = begin(s)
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
	if e.behind() || e.m.cold.Unsynced() < portion {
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
	e.m.governor.beforeSlice()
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

package memory

import (
	"context"
	"runtime/metrics"
	"sync/atomic"
	"time"

	"github.com/trivetdb/trivet/node/internal/tick"
)

const (
	scavengeInterval = time.Second
	// idleChecks is how many checks in a row must find the process idle before memory is released.
	idleChecks = 3
	// idleBytes is the most that an idle process allocates between two checks. The messages of an
	// idle leader take a third of it.
	idleBytes = 4 << 20
	// idleObjects is the same in objects, of which an idle leader makes a tenth. Thousands of small writes a second
	// stay below idleBytes, and would fault the released pages in again.
	idleObjects = 20_000
	// minRelease is the least memory worth releasing, unless a sixteenth of the live heap is more.
	minRelease = 8 << 20
	// After a release, the next waits restFactor times as long as it took, unless it would free much. Periodic work, such as
	// sampling the queues, would otherwise cause a collection each time.
	restFactor = 1000
)

// Indexes into scavenger.samples.
const (
	sampleAllocated = iota // since the process started
	sampleObjects          // live objects and uncollected garbage
	sampleLive             // live at the last collection
	sampleFree             // collected but not released
	sampleMade             // objects since the process started
)

// A scavenger releases memory to the operating system when the process is idle. The runtime keeps
// free memory in proportion to the heap, which is fast under load and wasteful without.
type scavenger struct {
	samples       []metrics.Sample
	allocated     uint64 // bytes at the last check
	made          uint64 // objects then
	checks        int    // since the process was last busy
	idleAllocated uint64 // during those checks, since memory was last released
	rested        time.Time
}

// unseen is set while the last collection may have taken much for live that is garbage.
var unseen atomic.Bool

// ExpectGarbage says that much of the live heap may have become garbage, as when a snapshot ends. The process then
// collects it once it is idle, because an idle one allocates too little to trigger a collection.
func ExpectGarbage() { unseen.Store(true) }

func newScavenger() *scavenger {
	s := &scavenger{}
	for _, name := range []string{
		"/gc/heap/allocs:bytes", "/memory/classes/heap/objects:bytes", "/gc/heap/live:bytes", "/memory/classes/heap/free:bytes",
		"/gc/heap/allocs:objects",
	} {
		s.samples = append(s.samples, metrics.Sample{Name: name})
	}
	return s
}

// run checks until ctx ends.
func (s *scavenger) run(ctx context.Context) {
	tick.Every(ctx.Done(), scavengeInterval, func() { s.check() })
}

// check releases memory if the process is idle and there is enough, and reports whether it did.
func (s *scavenger) check() bool {
	metrics.Read(s.samples)
	sample := func(i int) uint64 { return s.samples[i].Value.Uint64() }
	recent := sample(sampleAllocated) - s.allocated
	if s.idleAllocated += recent; recent > idleBytes || sample(sampleMade)-s.made > idleObjects {
		s.checks, s.idleAllocated = 0, 0
	}
	s.allocated, s.made = sample(sampleAllocated), sample(sampleMade)
	s.checks++
	live := sample(sampleLive)
	garbage := max(sample(sampleObjects), live) - live
	// Discount the garbage of heartbeats. It builds up again at once, and would cause a
	// collection every few seconds.
	least := max(minRelease, live/16)
	began := time.Now()
	if began.Before(s.rested) {
		least *= 6
	}
	if s.checks <= idleChecks {
		return false
	}
	if !unseen.Swap(false) && garbage+sample(sampleFree) < least+min(s.idleAllocated, 3*least) {
		return false
	}
	s.idleAllocated = 0
	Collect()
	s.rested = began.Add(min(restFactor*time.Since(began), 2*time.Minute))
	return true
}

package main

import (
	"context"
	"runtime/debug"
	"runtime/metrics"
	"time"

	"github.com/trivetdb/trivet/node/tick"
)

const (
	// quietLook is how often the process is checked.
	quietLook = time.Second
	// quietFor is after how many checks without work memory is given back.
	quietFor = 3
	// quietBytes is how much may be allocated between two checks that find no work. An idle
	// leader's messages take a third of it.
	quietBytes = 4 << 20
	// worthwhile is how much memory there must be to give back; a sixteenth of the data, if
	// that is more.
	worthwhile = 8 << 20
)

// The order of the metrics that are read from the runtime.
const (
	sampleAllocated = iota // since the start
	sampleObjects          // in use, and not yet known to be garbage
	sampleLive             // in use, at the last collection
	sampleFree             // collected, and not given back
)

// A quiet gives memory back to the system when the process has little to do. Go may keep
// as much room for garbage as there is data, and never less than it once had. That makes it
// fast under load, and wastes memory without.
type quiet struct {
	samples   []metrics.Sample
	allocated uint64 // at the last check
	looks     int    // in a row without work
	idle      uint64 // allocated in those, since memory was given back
}

func newQuiet() *quiet {
	q := &quiet{}
	for _, name := range []string{
		"/gc/heap/allocs:bytes", "/memory/classes/heap/objects:bytes", "/gc/heap/live:bytes", "/memory/classes/heap/free:bytes",
	} {
		q.samples = append(q.samples, metrics.Sample{Name: name})
	}
	return q
}

// run checks until ctx ends.
func (q *quiet) run(ctx context.Context) {
	tick.Every(ctx.Done(), quietLook, func() { q.look() })
}

// look gives memory back if it is time and worthwhile, and reports whether it did.
func (q *quiet) look() bool {
	metrics.Read(q.samples)
	sample := func(i int) uint64 { return q.samples[i].Value.Uint64() }
	made := sample(sampleAllocated) - q.allocated
	if q.idle += made; made > quietBytes {
		q.looks, q.idle = 0, 0
	}
	q.allocated = sample(sampleAllocated)
	q.looks++
	live := sample(sampleLive)
	garbage := max(sample(sampleObjects), live) - live
	// What heartbeats leave comes back at once, and would cause a collection every few seconds.
	least := max(worthwhile, live/16)
	if q.looks <= quietFor || garbage+sample(sampleFree) < least+min(q.idle, 3*least) {
		return false
	}
	q.idle = 0
	debug.FreeOSMemory()
	return true
}

package pressure

import (
	"context"
	"sync"
	"sync/atomic"
	"time"
)

// The runtime's memory limit is soft: once collections take half of the CPU time, as they do with a large heap on a
// busy machine, it lets the program allocate at full speed. So near the ceiling, whoever is about to allocate much
// waits for a forced collection.

// paceBytes is how much passes between two looks at the process. It may leave ten times as much garbage.
const paceBytes = 256 << 10

// garbage is what Views knows of the heap between two forced collections.
type garbage struct {
	passed atomic.Int64 // bytes since the last look

	mu    sync.Mutex // is held during a collection, which would otherwise take new garbage for live
	floor int64      // the least Heap.Used since the last one
}

// Pace is called by whatever moves data in bulk, with the bytes that it is about to handle. It waits while garbage
// has to be collected. V may be nil.
func (v *Views) Pace(bytes int) {
	if v != nil && bytes > 0 {
		v.pace(bytes, nil)
	}
}

// pace collects garbage if it has taken half of the room that the last collection left, and the process is within an
// eighth of its ceiling. It calls before first, unless that is nil.
func (v *Views) pace(bytes int, before func()) {
	g, ceiling := &v.garbage, v.Gauge.Ceiling
	if ceiling == 0 || g.passed.Add(int64(bytes)) < paceBytes {
		return
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	defer g.passed.Store(0)
	used := v.Gauge.Heap.Used()
	g.floor = min(g.floor, used)
	if used >= ceiling/8*7 && used-g.floor >= max(ceiling-used, ceiling/128) {
		v.collectLocked(before)
	}
}

// collect forces a collection. Callers of Pace wait meanwhile.
func (v *Views) collect(before func()) {
	v.garbage.mu.Lock()
	defer v.garbage.mu.Unlock()
	v.collectLocked(before)
}

func (v *Views) collectLocked(before func()) {
	if before != nil {
		before()
	}
	v.garbage.passed.Store(paceBytes)
	v.Gauge.Heap.Collect()
	v.garbage.floor = v.Gauge.Heap.Used()
}

// fits reports whether the process stays within a limit if it takes so many more bytes. It collects garbage before it says no.
func (v *Views) fits(bytes, limit int64, before func()) bool {
	if v.Gauge.Heap.Used()+bytes <= limit {
		return true
	}
	v.collect(before)
	return v.Gauge.Heap.Used()+bytes <= limit
}

// Await waits a while for the process to have room for an allocation of a 16th of its memory or more. The last large
// write may be on its way to the disk. V may be nil.
func (v *Views) Await(ctx context.Context, bytes int64) {
	const patience, pause = 2 * time.Second, 200 * time.Millisecond
	if v == nil || v.Gauge.Ceiling == 0 || bytes < v.Gauge.Ceiling/16 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	for !v.fits(bytes, v.Gauge.Ceiling/8*7, nil) {
		select {
		case <-time.After(pause):
		case <-ctx.Done():
			return
		}
	}
}

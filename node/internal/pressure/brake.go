package pressure

import (
	"context"
	"io"
	"sync"
	"sync/atomic"
	"time"
)

// brakeBytes is how much passes between two looks at the process. It may leave ten times as much garbage.
const brakeBytes = 256 << 10

// A brake keeps garbage from killing the process. The runtime's limit is soft: once collections take half of the
// CPU time, as they do with a large heap on a busy machine, it lets the program allocate at full speed.
type brake struct {
	passed atomic.Int64 // bytes since the last look

	mu    sync.Mutex
	floor int64 // the least Heap.Used since the brake last collected
}

// pass collects garbage if it has taken half of the room that the last collection left, and the process is within an
// eighth of its ceiling. All callers wait meanwhile. It calls before first, unless that is nil.
func (b *brake) pass(g Gauge, bytes int, before func()) {
	if g.Ceiling == 0 || b.passed.Add(int64(bytes)) < brakeBytes {
		return
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	defer b.passed.Store(0)
	used := g.Heap.Used()
	if b.floor = min(b.floor, used); used < g.Ceiling/8*7 || used-b.floor < max(g.Ceiling-used, g.Ceiling/128) {
		return
	}
	if before != nil {
		before()
	}
	g.Heap.Collect()
	b.floor = g.Heap.Used()
}

// collect holds all callers up for a collection, which would otherwise take their new garbage for live.
func (b *brake) collect(heap Heap) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.passed.Store(brakeBytes)
	heap.Collect()
	b.floor = heap.Used()
}

// Pace is called by whatever moves data in bulk, with the bytes that it is about to handle. It waits while garbage
// has to be collected. V may be nil.
func (v *Views) Pace(bytes int) {
	if v != nil && bytes > 0 {
		v.brake.pass(v.Gauge, bytes, nil)
	}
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
	g := v.Gauge
	fits := func() bool { return g.Heap.Used()+bytes <= g.Ceiling/8*7 }
	for !fits() {
		if v.brake.collect(g.Heap); fits() {
			return
		}
		select {
		case <-time.After(pause):
		case <-ctx.Done():
			return
		}
	}
}

// A pacedWriter calls Pace before each write.
type pacedWriter struct {
	io.Writer
	views *Views
}

// Write implements io.Writer.
func (w pacedWriter) Write(b []byte) (int, error) {
	w.views.Pace(len(b))
	return w.Writer.Write(b)
}

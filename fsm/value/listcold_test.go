package value

import (
	"runtime"
	"testing"
)

// BenchmarkCollectBacklog times a garbage collection with the stubs of 8 GiB of jobs in the heap.
func BenchmarkCollectBacklog(b *testing.B) {
	l, segment := NewList(1), new(Segment)
	for range 1 << 16 {
		l.appendRun(&coldRun{Stub: Stub{Segment: segment}, n: maxChunk})
	}
	for b.Loop() {
		runtime.GC()
	}
	runtime.KeepAlive(l)
}

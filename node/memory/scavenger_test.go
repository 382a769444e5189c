package memory

import (
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"testing"
)

// TestScavenger creates garbage and expects an idle process to release it once.
func TestScavenger(t *testing.T) {
	q := newScavenger()
	held := func() uint64 {
		s := []metrics.Sample{{Name: "/memory/classes/heap/objects:bytes"}, {Name: "/memory/classes/heap/free:bytes"}}
		metrics.Read(s)
		return s[0].Value.Uint64() + s[1].Value.Uint64()
	}
	q.check()
	waste()
	runtime.GC() // the runtime does it by itself after two minutes
	before := held()
	for i := range idleChecks {
		if q.check() {
			t.Fatalf("memory was released at check %d after work", i+1)
		}
	}
	if !q.check() {
		t.Fatalf("memory was not released: %v", q.samples)
	}
	if after := held(); after+3*minRelease > before {
		t.Errorf("%d bytes are held after %d", after, before)
	}
	if q.check() {
		t.Error("memory was released again")
	}
	ExpectGarbage()
	if !q.check() || q.check() {
		t.Error("expected garbage was not collected exactly once")
	}
}

// TestScavengerIdle creates as little garbage between checks as an idle node does, which is not worth a
// collection every few seconds.
func TestScavengerIdle(t *testing.T) {
	defer debug.SetGCPercent(debug.SetGCPercent(-1))
	debug.FreeOSMemory()
	q := newScavenger()
	q.check()
	for made := 0; made < 2*minRelease; made += idleBytes / 4 {
		sink = make([]byte, idleBytes/4)
		if q.check() {
			t.Fatalf("memory was released after %d bytes", made)
		}
	}
}

var sink []byte

//go:noinline
func waste() {
	garbage := make([]byte, 4*minRelease)
	for i := range garbage {
		garbage[i] = 1
	}
	runtime.KeepAlive(garbage)
}

// TestScavengerUnderLightLoad allocates as a follower does for some thousand small writes a second.
func TestScavengerUnderLightLoad(t *testing.T) {
	defer debug.SetGCPercent(debug.SetGCPercent(-1))
	q := newScavenger()
	waste()
	q.check()
	objects := make([]*[64]byte, 2*idleObjects)
	for i := range 4 * idleChecks {
		for j := range objects {
			objects[j] = new([64]byte)
		}
		if q.check() {
			t.Fatalf("memory was released at check %d", i+1)
		}
	}
}

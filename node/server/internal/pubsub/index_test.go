package pubsub

import (
	"runtime"
	"strconv"
	"testing"
)

// Subscriptions are ended because memory is short, so giving theirs back must not take much more.
func TestLeavingTakesLittleMemory(t *testing.T) {
	const names, step = 200_000, 20
	var h Hub
	var stats runtime.MemStats
	live := func() int64 {
		runtime.GC()
		runtime.ReadMemStats(&stats)
		return int64(stats.HeapAlloc)
	}
	empty := live()
	for i := range names {
		h.Subscribe(Channel, strconv.Itoa(i), idler{})
	}
	full := live() - empty
	for i := range names {
		h.Unsubscribe(Channel, strconv.Itoa(i), idler{})
		if i%step != 0 {
			continue
		}
		before := stats.TotalAlloc
		runtime.ReadMemStats(&stats)
		if took := int64(stats.TotalAlloc - before); took > full/8 {
			t.Fatalf("ending %d subscriptions took %d bytes, and all together have %d", step, took, full)
		}
	}
	if left := live() - empty; left > full/8 {
		t.Errorf("%d of %d bytes are left", left, full)
	}
	if n := h.Names(Channel); n != 0 {
		t.Errorf("%d names are left", n)
	}
}

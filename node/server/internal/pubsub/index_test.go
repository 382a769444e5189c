package pubsub

import (
	"runtime"
	"slices"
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

// One client may have all subscriptions of a node, so its names must not be copied either.
func TestUnsubscribeAllCopiesNothing(t *testing.T) {
	const count = 100_000
	var h Hub
	names := make([]string, count)
	for i := range names {
		names[i] = strconv.Itoa(i)
		h.Subscribe(Channel, names[i], idler{0})
		h.Subscribe(Channel, names[i], idler{1}) // it stays, so no shard shrinks
	}
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	h.UnsubscribeAll(Channel, slices.Values(names), idler{0})
	runtime.ReadMemStats(&after)
	if took := after.TotalAlloc - before.TotalAlloc; took > count {
		t.Errorf("ending %d subscriptions took %d bytes", count, took)
	}
	for _, name := range names {
		if n := h.Subscribers(Channel, name); n != 1 {
			t.Fatalf("%s has %d subscribers, want 1", name, n)
		}
	}
}

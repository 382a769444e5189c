package cold

import (
	"runtime"
	"strings"
	"testing"

	"github.com/trivetdb/trivet/fsm/value"
)

func liveHeap() int64 {
	var m runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&m)
	return int64(m.HeapAlloc)
}

// TestCacheKeepsToItsSize compares the real heap with the cache's size, for chunks of streams.
func TestCacheKeepsToItsSize(t *testing.T) {
	const size, entries = 4 << 20, 128
	for _, shape := range []struct{ fields, length int }{{2, 2}, {2, 1000}, {40, 4}, {100, 17}} {
		s := &Store{opts: Options{CacheBytes: size}, cache: newCache(size)}
		record := entries * (16 + shape.fields*(1+shape.length))
		for i := range min(size/record+2, 300) {
			chunk := make([]value.StreamEntry, entries)
			for e := range chunk {
				chunk[e].Fields = make([]string, shape.fields)
				for f := range shape.fields {
					chunk[e].Fields[f] = strings.Repeat("x", shape.length)
				}
			}
			s.cache.add(value.Stub{Offset: uint32(i), Size: uint32(record)}, chunk)
		}
		full := liveHeap()
		s.SizeCache(size / 4)
		shrunk := liveHeap()
		runtime.KeepAlive(s)
		empty := liveHeap()
		if full-empty > size*5/4 || full-empty < size/2 || shrunk-empty > size/3 || shrunk-empty < size/16 {
			t.Errorf("%+v: a cache of %d bytes takes %d, and %d once it has shrunk", shape, size, full-empty, shrunk-empty)
		}
	}
}

func TestCacheExpires(t *testing.T) {
	s := &Store{cache: newCache(1 << 20)}
	idle, busy := value.Stub{Offset: 1}, value.Stub{Offset: 2}
	s.cache.add(busy, "b")
	s.cache.add(idle, "i")
	for period := range 3 {
		s.ExpireCache()
		if kept := s.cache.entries[idle] != nil; s.cache.get(busy, true) == nil || kept != (period == 0) {
			t.Errorf("after %d periods the cache has %v", period+1, s.cache.entries)
		}
	}
}

// A large job is in memory once while it is loaded, and not at all afterwards.
func TestLargeRecordIsNeitherCopiedNorKept(t *testing.T) {
	const size = 8 << 20
	f, list := newFixture(t, 0), value.NewList(0)
	list.PushBack(strings.Repeat("a", size))
	list.PushBack(strings.Repeat("b", size))
	(&value.Spiller{Store: f.Store, Resident: true, Left: 4 * size}).Spill(list, 0)
	f.stubs = nil
	if value.MemoryOf(list).Cold < 2*size {
		t.Fatal("the list is not cold")
	}
	f.snapshot()
	var before, after runtime.MemStats
	live := liveHeap()
	runtime.ReadMemStats(&before)
	if job := list.At(0); job != list.At(0) || strings.Count(job, "a") != size {
		t.Fatal("wrong job")
	}
	runtime.ReadMemStats(&after)
	f.DropOversized()
	if loaded, kept := after.TotalAlloc-before.TotalAlloc, liveHeap()-live; loaded > size*5/4 || kept > size/4 {
		t.Errorf("a job of %d bytes took %d to load, and %d are kept", size, loaded, kept)
	}
	runtime.KeepAlive(list)
}

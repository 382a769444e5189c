package value

import (
	"math"
	"testing"
)

// BenchmarkPager measures the ends of a queue, and reads of resident and of condensed pages.
func BenchmarkPager(b *testing.B) {
	const n = 4 * maxPage * maxChunk
	fields := []string{"field", "value"}
	for _, kind := range []string{"resident", "cold"} {
		l, s := NewList(1), NewStream(1)
		add := func() { s.Add(StreamID{Ms: s.Last.Ms + 1}, fields) }
		for range n {
			l.PushBack("element")
			add()
		}
		if kind == "cold" {
			w := Spiller{Store: &cachingStore{cache: map[Stub]any{}}, Resident: true, Left: math.MaxInt}
			w.Spill(l, 0)
			w.Spill(s, 0)
		}
		run := func(name string, op func()) {
			b.Run(kind+"/"+name, func(b *testing.B) {
				b.ReportAllocs()
				for b.Loop() {
					op()
				}
			})
		}
		middle := StreamID{Ms: n / 2}
		run("At", func() { l.At(n / 2) })
		run("Entry", func() { s.Load(middle, nil) })
		run("Each", func() { s.Each(middle, StreamID{Ms: n/2 + 200}, false, func(*StreamEntry) bool { return true }) })
		if kind == "resident" { // these would soon leave nothing cold
			run("Push+Pop", func() { l.PushFront("element"); l.PopBack() })
			run("Push+Trim", func() { l.PushBack("element"); l.Trim(1, n+1) })
			run("Add+DropFront", func() { add(); s.DropFront(1) })
		}
	}
}

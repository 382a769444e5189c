package value

import (
	"fmt"
	"strings"
	"testing"
)

// BenchmarkFlat compares the two forms of small containers. A savepoint clones them every few writes.
func BenchmarkFlat(b *testing.B) {
	names := make([]string, 4096)
	for i := range names {
		names[i] = fmt.Sprintf("%018d", i)
	}
	for _, size := range []int{8, 100, 1000} {
		for _, flat := range []bool{true, false} {
			b.Run(fmt.Sprintf("sorted/%d/flat=%v", size, flat), func(b *testing.B) {
				z := NewSortedSet(1)
				if flat {
					Compact(z)
				}
				for i := 0; b.Loop(); i++ {
					if i%16 == 0 {
						z = z.Clone(z.epoch + 1).(*SortedSet)
					}
					member := strings.Clone(names[i%len(names)])
					z.Score(member)
					if z.Put(member, float64(i+i*7919%size)); z.Size() > size {
						z.Remove(z.At(0))
					}
				}
			})
			if size > MaxSmall {
				continue
			}
			b.Run(fmt.Sprintf("hash/%d/flat=%v", size, flat), func(b *testing.B) {
				h := NewHash(1)
				if h.Put(names[0], ""); flat {
					Compact(h)
				}
				for i := 0; b.Loop(); i++ {
					if i%16 == 0 {
						h = h.Clone(h.epoch + 1).(*Hash)
					}
					h.Put(strings.Clone(names[i%size]), strings.Clone(names[i%len(names)]))
					f, _ := h.Field(names[i%size])
					f.Value()
				}
			})
		}
	}
}

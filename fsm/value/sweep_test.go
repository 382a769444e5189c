package value

import (
	"math"
	"runtime"
	"strconv"
	"testing"

	"github.com/trivetdb/trivet/test/random"
)

// The Past catches up in the middle of a large removal, which must stay cheap and be undone whole.
func TestSweep(t *testing.T) {
	const n = 100_000
	r := random.New(t)
	for range 3 {
		old := NewSortedSet(1)
		for i := range n {
			name := strconv.Itoa(i)
			if i%50 == 0 {
				name += filler[:MinColdString]
			}
			old.Insert(Item{float64(r.IntN(1000)), name})
		}
		(&Spiller{Store: &cachingStore{cache: map[Stub]any{}}, Resident: true, Left: math.MaxInt}).Spill(old, 0)
		if old.cold == 0 {
			t.Fatal("no member is cold")
		}
		z, epoch := old.Clone(2).(*SortedSet), uint64(2)
		var past *Past
		past = NewPast(z, func() {
			if r.IntN(300) == 0 {
				past.CatchUp()
				epoch++
				Renew(z, epoch)
			}
		})
		var before, after runtime.MemStats
		from := r.IntN(n / 2)
		runtime.ReadMemStats(&before)
		z.RemoveRanks(from, from+n/2)
		runtime.ReadMemStats(&after)
		if each := (after.TotalAlloc - before.TotalAlloc) / (n / 2); each > 300 {
			t.Errorf("it allocates %d bytes for each member", each)
		}
		if err := z.Check(); err != nil || z.Size() != n/2 || z.At(from) != old.At(from+n/2) {
			t.Fatalf("%d members are left: %v", z.Size(), err)
		}
		z.RemoveRanks(0, r.IntN(200))
		back := past.Restore(epoch + 1).(*SortedSet)
		if err := back.Check(); err != nil || back.Size() != n {
			t.Fatalf("%d members are back: %v", back.Size(), err)
		}
		for rank := range n {
			if back.At(rank) != old.At(rank) {
				t.Fatalf("rank %d differs", rank)
			}
		}
	}
}

package value

import (
	"bytes"
	"math"
	"strconv"
	"testing"
	"unsafe"

	"github.com/trivetdb/trivet/test/random"
)

// addresses returns where the resident strings of a container are.
func addresses(c Container) map[*byte]bool {
	found := map[*byte]bool{}
	add := func(s string) {
		if s != "" {
			found[unsafe.StringData(s)] = true
		}
	}
	for _, p := range partsOf(c) {
		switch p := p.(type) {
		case *Dict[string]:
			p.each(func(e *Entry[string]) bool { add(e.Key); add(e.Val); return true })
		case *Dict[struct{}]:
			p.each(func(e *Entry[struct{}]) bool { add(e.Key); return true })
		case *SortedSet:
			p.each(0, p.Size(), false, func(it ranked) { add(it.member) })
			p.dict().each(func(e *Entry[float64]) bool { add(e.Key); return true })
		}
	}
	return found
}

// Each string is copied, in slices of any size. The contents stay, and so does a version that shares the nodes.
func TestDefragment(t *testing.T) {
	t.Parallel()
	g := random.New(t)
	for range random.Size(40, 1000) {
		old := []Container{NewHash(1), NewMixedSet(1), NewSortedSet(1), NewExpiringHash(NewHash(1))}[g.IntN(4)]
		for size := 4*MaxSmall + g.IntN(1500); old.Size() < size; {
			changeElement(g, old, filler[:g.IntN(2)*MinColdString]+"m"+strconv.Itoa(g.IntN(5000)), true)
		}
		(&Spiller{Store: &cachingStore{cache: map[Stub]any{}}, Resident: true, Left: g.IntN(50_000)}).Spill(old, 0)
		want, before := bytesOfContainer(old), addresses(old)

		now, work := old.Clone(2), []int{1, 5000, math.MaxInt}[g.IntN(3)]
		for cursor, done := uint64(0), false; !done; {
			cursor, done = (&Spiller{Left: work}).Defragment(now, cursor)
		}
		if err := now.Check(); err != nil || !bytes.Equal(bytesOfContainer(now), want) || !bytes.Equal(bytesOfContainer(old), want) {
			t.Fatalf("%T has changed: %v", now, err)
		}
		after := addresses(now)
		for address := range after {
			if before[address] {
				t.Fatalf("a string of %T is where it was", now)
			}
		}
		if _, sorted := now.(*SortedSet); sorted && len(after) > now.Size() {
			t.Fatalf("%d members take %d strings", now.Size(), len(after))
		}
		for address := range addresses(old) {
			if !before[address] {
				t.Fatalf("the old version of %T has been written to", now)
			}
		}
	}
}

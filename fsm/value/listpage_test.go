package value

import (
	"math"
	"math/rand/v2"
	"strconv"
	"testing"
)

// TestCondensedPages edits a list that is long enough to have them. Large trims and pops bring them to its ends.
func TestCondensedPages(t *testing.T) {
	t.Parallel()
	coldModel[*List]{NewList, DecodeList, func(g *rand.Rand, l *List, grow bool) (read []string) {
		const full = maxPage * maxChunk
		for front := g.IntN(2) == 0; l.Size() < 4*full; {
			l.Push(element(g), front)
		}
		switch g.IntN(6) {
		case 0:
			l.Trim(g.IntN(2*full), l.Size()-g.IntN(2*full))
		case 1:
			for n, front := g.IntN(2*full), g.IntN(2) == 0; n > 0; n-- {
				read = append(read, l.Pop(front))
			}
		}
		return append(read, editList(g, l, grow)...)
	}, 60}.run(t)
}

// The garbage collector's work must grow with a backlog's pages, and not with its chunks.
func TestBacklogIsCondensed(t *testing.T) {
	t.Parallel()
	const pages = 5
	l, store := NewList(1), &cachingStore{cache: map[Stub]any{}}
	for i := range pages * maxPage * maxChunk {
		l.PushBack(strconv.Itoa(i))
	}
	spill := func(sparse func(*Segment) bool) {
		w := Spiller{Store: store, Resident: true, Sparse: sparse, Left: math.MaxInt}
		w.Spill(l, 0)
	}
	expectCondensed := func(after string) {
		t.Helper()
		if err := l.Check(); err != nil || len(l.pages) != pages {
			t.Fatalf("after %s: %d pages: %v", after, len(l.pages), err)
		}
		for p := 1; p < pages-1; p++ {
			if n := len(l.pages[p].chunks); n > 0 {
				t.Errorf("after %s, page %d has %d chunks", after, p, n)
			}
		}
	}
	spill(nil)
	expectCondensed("a spill")

	l.Set(l.Size()/2, "changed")
	spill(nil)
	expectCondensed("a change")

	odd := func(s *Segment) bool { return s.ID < pages*maxPage/16 && s.ID%2 == 1 }
	spill(odd)
	expectCondensed("a compaction")
	EachStub(l, func(s Stub) {
		if odd(s.Segment) {
			t.Fatalf("a chunk is left in segment %d", s.Segment.ID)
		}
	})

	l = coldModel[*List]{decode: DecodeList}.throughImage(t, l, 2)
	expectCondensed("a restart")
}

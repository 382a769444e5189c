package value

import (
	"math"
	"math/rand/v2"
	"runtime"
	"slices"
	"strconv"
	"testing"
)

// TestCondensedList edits a list that is long enough to have them. Large trims and pops bring them to its ends.
func TestCondensedList(t *testing.T) {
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

// TestCondensedStream is the same for a stream, whose last page is condensed once the later ones are deleted.
func TestCondensedStream(t *testing.T) {
	t.Parallel()
	coldModel[*Stream]{NewStream, DecodeStream, func(g *rand.Rand, s *Stream, grow bool) (read []string) {
		const full = maxPage * maxChunk
		for s.Size() < 4*full {
			s.Add(StreamID{Ms: s.Last.Ms + 1}, []string{"f", element(g)})
		}
		switch g.IntN(6) {
		case 0:
			s.DropFront(g.IntN(2 * full))
		case 1:
			for range g.IntN(2 * full) {
				s.Remove(s.Edge(true).ID)
			}
		}
		read = append(read, s.Front()[0].ID.String(), s.Edge(true).ID.String())
		return append(read, editStream(g, s, grow)...)
	}, 60}.run(t)
}

// The garbage collector's work must grow with a backlog's pages, and not with its chunks.
func TestBacklogIsCondensed(t *testing.T) {
	t.Parallel()
	l, s := NewList(1), NewStream(1)
	for i := range condensedPages * maxPage * maxChunk {
		l.PushBack(strconv.Itoa(i))
		s.Add(StreamID{Ms: uint64(i + 1)}, []string{"f", "v"})
	}
	t.Run("list", func(t *testing.T) {
		expectCondensed(t, l, DecodeList, func() { l.Set(l.Size()/2, "changed") }, func(l *List) (chunks []int) {
			for _, pg := range l.pages {
				chunks = append(chunks, len(pg.chunks))
			}
			return chunks
		})
	})
	t.Run("stream", func(t *testing.T) {
		expectCondensed(t, s, DecodeStream, func() { s.Remove(StreamID{Ms: s.Last.Ms / 2}) }, func(s *Stream) (chunks []int) {
			for _, pg := range s.pages {
				chunks = append(chunks, len(pg.chunks))
			}
			return chunks
		})
	})
}

const condensedPages = 5

// expectCondensed takes a container through all that writes its pages. Chunks counts each page's separate chunks.
func expectCondensed[C Container](t *testing.T, c C, decode func(*Decoder, uint64) Container, change func(), chunks func(C) []int) {
	store := &cachingStore{cache: map[Stub]any{}}
	spill := func(sparse func(*Segment) bool) {
		w := Spiller{Store: store, Resident: true, Sparse: sparse, Left: math.MaxInt}
		w.Spill(c, 0)
	}
	expect := func(after string) {
		t.Helper()
		n := chunks(c)
		if err := c.Check(); err != nil || len(n) != condensedPages || slices.Max(n[1:len(n)-1]) > 0 {
			t.Fatalf("after %s, the pages have %d chunks: %v", after, n, err)
		}
	}
	spill(nil)
	expect("a spill")

	change()
	spill(nil)
	expect("a change")

	odd := func(s *Segment) bool { return s.ID < condensedPages*maxPage/16 && s.ID%2 == 1 }
	spill(odd)
	expect("a compaction")
	EachStub(c, func(s Stub) {
		if odd(s.Segment) {
			t.Fatalf("a chunk is left in segment %d", s.Segment.ID)
		}
	})

	c = coldModel[C]{decode: decode}.throughImage(t, c, 2)
	expect("a restart")
}

// BenchmarkCollectBacklog times a garbage collection with the stubs of 8 GiB of jobs in the heap.
func BenchmarkCollectBacklog(b *testing.B) {
	collect := func(b *testing.B, queue interface{ appendRun(*coldRun) }) {
		segment := new(Segment)
		for range 1 << 16 {
			queue.appendRun(&coldRun{Stub: Stub{Segment: segment}, n: maxChunk})
		}
		for b.Loop() {
			runtime.GC()
		}
		runtime.KeepAlive(queue)
	}
	b.Run("list", func(b *testing.B) { collect(b, NewList(1)) })
	b.Run("stream", func(b *testing.B) { collect(b, NewStream(1)) })
}

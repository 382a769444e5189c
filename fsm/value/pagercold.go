package value

import (
	"math"
	"slices"
)

// thaw returns a resident copy of a cold chunk, which the caller puts in its place.
func (s *pager[E, L]) thaw(ch *chunk[E, L]) *chunk[E, L] {
	if s.thawed > maxThawed {
		s.thawed = 0
		s.respill(&Spiller{Store: ch.cold.Segment.Store, Left: math.MaxInt})
	}
	s.thawed += ch.cold.bytes
	s.cold -= s.layout.heap(ch.cold)
	elems := slices.Clone(load[E, L](ch.cold, false))
	s.extra += s.layout.extra(elems)
	return s.newChunk(elems...)
}

// chunksAhead is how far ahead of a consumer chunks are prefetched.
const chunksAhead = 8

// readAhead hints that a consumer has reached chunk c of page p, and goes on from there.
func (s *pager[E, L]) readAhead(p, c int, back bool) {
	for c += chunksAhead * direction(back); c >= s.pages[p].size() && p+1 < len(s.pages); p++ {
		c -= s.pages[p].size()
	}
	for ; c < 0 && p > 0; p-- {
		c += s.pages[p-1].size()
	}
	if c < 0 || c >= s.pages[p].size() || !s.pages[p].isCold(c) {
		return
	}
	r := s.pages[p].run(c)
	if store, ok := r.Segment.Store.(prefetcher); ok && r.bytes <= maxRun {
		store.Prefetch(r.Stub, decodeRun[E, L](r.n))
	}
}

// respill spills the chunks that need not be split for it. All indexes stay as they are.
func (s *pager[E, L]) respill(w *Spiller) {
	for p := range s.pages {
		for c, ch := range s.pages[p].chunks { // none of a condensed page
			if ch.cold == nil && ch.len() > 0 && (ch.len() == 1 || ch.bytes() <= maxRun) {
				s.spillChunk(w, p, c)
			}
		}
	}
}

func (s *pager[E, L]) spillChunk(w *Spiller, p, c int) {
	ch := s.pages[p].chunks[c]
	cold := coldChunk[E, L](coldRun{Stub: w.putEncoded(ch.bytes()+s.layout.extra(ch.elems()), ch.encode), n: ch.len(), bytes: ch.bytes(), last: s.layout.lastID(ch.elems())})
	s.page(p).chunks[c] = cold
	s.cold += s.layout.heap(cold.cold)
	s.extra -= s.layout.extra(ch.elems())
}

// spill implements spillable. The cursor is a page.
func (s *pager[E, L]) spill(w *Spiller, cursor uint64) (next uint64, done bool) {
	for p := int(cursor); p < len(s.pages); p++ {
		if w.movesAny(s.pages[p].cold) {
			s.page(p)
		}
		for c := 0; c < len(s.pages[p].chunks); c++ {
			switch ch := s.pages[p].chunks[c]; {
			case ch.cold != nil && w.Moves(ch.cold.Stub):
				moved := *ch.cold
				moved.Stub = w.Move(moved.Stub)
				s.page(p).chunks[c] = coldChunk[E, L](moved)
			case ch.cold != nil || !w.Resident:
				continue
			case ch.len() > 1 && ch.bytes() > maxRun:
				s.split(p, c, 0)
				c = -1 // the page may have been split, too
				continue
			default:
				s.spillChunk(w, p, c)
			}
			if w.Left <= 0 {
				return uint64(p), false
			}
		}
		w.Left -= VisitWork * max(len(s.pages[p].chunks), 1)
		s.condense(p)
		if w.Left <= 0 {
			return uint64(p + 1), p+1 == len(s.pages)
		}
	}
	return 0, true
}

// condense gives page p a coldPage if all its chunks are cold. It leaves the pages at the ends,
// where the next push, pop or trim would undo that.
func (s *pager[E, L]) condense(p int) {
	if p <= 0 || p >= len(s.pages)-1 || s.pages[p].cold != nil {
		return
	}
	pg := s.pages[p]
	if cold := newColdPage(len(pg.chunks), s.layout.hasIDs(), func(c int) *coldRun { return pg.chunks[c].cold }); cold != nil {
		s.pages[p] = &page[E, L]{cold: cold, n: pg.n, epoch: s.epoch}
	}
}

func (s *pager[E, L]) eachStub(f func(Stub)) {
	for _, pg := range s.pages {
		for c := range pg.size() {
			if pg.isCold(c) {
				f(pg.run(c).Stub)
			}
		}
	}
}

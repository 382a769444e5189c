package value

import (
	"fmt"
	"slices"
)

// A pager has the elements of a list or stream in chunks, and the chunks in pages. A clone copies
// the pages' addresses, one for some 16,000 elements; pages and chunks are shared until they
// change. How elements are spread over chunks is never seen, nor encoded.
//
// Reads walk over the pages as they are. Whatever changes an element gets its chunk from
// the method chunk, which copies it if a clone shares it.
type pager[E any, L layout[E]] struct {
	layout L
	pages  []*page[E, L]
	n      int // elements
	epoch  uint64
	taken  int // bytes of the elements, as Container.Bytes has them
	cold   int // see Memory.Cold
	extra  int // see Memory.Extra
	thawed int // see maxThawed
}

func (s *pager[E, L]) clone(epoch uint64) pager[E, L] {
	return pager[E, L]{pages: slices.Clone(s.pages), n: s.n, epoch: epoch, taken: s.taken, cold: s.cold, extra: s.extra}
}

// end returns the page and the chunk at the back, or at the front; there must be one.
func (s *pager[E, L]) end(back bool) (p, c int) {
	if back {
		p = len(s.pages) - 1
		c = s.pages[p].size() - 1
	}
	return p, c
}

// page returns page p, no longer shared or condensed.
func (s *pager[E, L]) page(p int) *page[E, L] {
	pg := s.pages[p]
	if pg.epoch != s.epoch || pg.cold != nil {
		pg = &page[E, L]{chunks: pg.copyChunks(), n: pg.n, epoch: s.epoch}
		s.pages[p] = pg
	}
	return pg
}

// chunk returns chunk c of page p; both are resident and no longer shared.
func (s *pager[E, L]) chunk(p, c int) *chunk[E, L] {
	pg := s.page(p)
	ch := pg.chunks[c]
	if ch.cold != nil {
		ch = s.thaw(ch)
		pg.chunks[c] = ch
	} else if ch.epoch != s.epoch {
		ch = &chunk[E, L]{buf: slices.Clone(ch.buf), lo: ch.lo, hi: ch.hi, epoch: s.epoch}
		pg.chunks[c] = ch
	}
	return ch
}

// newChunk returns a full chunk, which keeps elems.
func (s *pager[E, L]) newChunk(elems ...E) *chunk[E, L] {
	return &chunk[E, L]{buf: elems, hi: len(elems), epoch: s.epoch}
}

// grew counts n more elements, with so many bytes, in page p, which is not shared. Both are
// negative after a removal.
func (s *pager[E, L]) grew(p, n, bytes int) {
	s.pages[p].n += n
	s.n += n
	s.taken += bytes
}

// appendChunk adds a chunk behind all, and counts its elements.
func (s *pager[E, L]) appendChunk(ch *chunk[E, L]) {
	if p := len(s.pages) - 1; p < 0 || s.pages[p].size() == maxPage {
		s.pages = append(s.pages, &page[E, L]{epoch: s.epoch})
		s.condense(p)
	}
	p := len(s.pages) - 1
	pg := s.page(p)
	pg.chunks = append(pg.chunks, ch)
	s.grew(p, ch.len(), ch.bytes())
}

// appendRun adds a cold chunk behind all.
func (s *pager[E, L]) appendRun(r *coldRun) {
	s.appendChunk(coldChunk[E, L](*r))
	s.cold += s.layout.heap(r)
}

// lose subtracts the bytes of a chunk that is removed.
func (s *pager[E, L]) lose(ch *chunk[E, L]) {
	s.taken -= ch.bytes()
	if ch.cold != nil {
		s.cold -= s.layout.heap(ch.cold)
	} else {
		s.extra -= s.layout.extra(ch.elems())
	}
}

// dropChunk removes chunk c of page p without loading it, and the page with its last chunk.
func (s *pager[E, L]) dropChunk(p, c int) {
	ch := s.pages[p].at(c)
	s.lose(ch)
	s.n -= ch.len()
	if s.pages[p].size() == 1 {
		s.pages = slices.Delete(s.pages, p, p+1)
		return
	}
	pg := s.page(p)
	pg.chunks = slices.Delete(pg.chunks, c, c+1)
	pg.n -= ch.len()
}

// cut removes n elements at one end, whole pages and chunks if it can, so it loads one chunk at
// most. It gets that from edit. Without weigh it does not look into whole pages, and the caller
// must set taken.
func (s *pager[E, L]) cut(n int, back, weigh bool, edit func(p, c int) *chunk[E, L]) {
	for n > 0 {
		p, c := s.end(back)
		switch pg := s.pages[p]; {
		case n >= pg.n:
			for c := 0; weigh && c < pg.size(); c++ {
				s.lose(pg.at(c))
			}
			s.pages = slices.Delete(s.pages, p, p+1)
			s.n -= pg.n
			n -= pg.n
		case n >= pg.lenOf(c):
			n -= pg.lenOf(c)
			s.dropChunk(p, c)
		default:
			ch := edit(p, c)
			gone := ch.elems()
			if back {
				gone, ch.hi = gone[len(gone)-n:], ch.hi-n
			} else {
				gone, ch.lo = gone[:n], ch.lo+n
			}
			s.grew(p, -n, -s.layout.bytes(gone))
			s.extra -= s.layout.extra(gone)
			clear(gone)
			return
		}
	}
}

// split makes two chunks of one, and two pages of one that gets too long. It returns where the
// chunk's place at is then.
func (s *pager[E, L]) split(p, c, at int) (int, int, int) {
	ch, pg := s.chunk(p, c), s.page(p)
	half := ch.len() / 2
	right := s.newChunk(slices.Clone(ch.elems()[half:])...)
	clear(ch.elems()[half:])
	ch.hi = ch.lo + half
	pg.chunks = slices.Insert(pg.chunks, c+1, right)
	if at >= half {
		c, at = c+1, at-half
	}
	if len(pg.chunks) > maxPage {
		const middle = maxPage / 2
		next := &page[E, L]{chunks: slices.Clone(pg.chunks[middle:]), epoch: s.epoch}
		for _, ch := range next.chunks {
			next.n += ch.len()
		}
		pg.chunks = slices.Delete(pg.chunks, middle, len(pg.chunks))
		pg.n -= next.n
		s.pages = slices.Insert(s.pages, p+1, next)
		if c >= middle {
			p, c = p+1, c-middle
		}
	}
	return p, c, at
}

// encode writes the elements, or in an image the chunks.
func (s *pager[E, L]) encode(e *Encoder) {
	for _, pg := range s.pages {
		for c := range pg.size() {
			if !pg.isCold(c) {
				e.run(nil, pg.lenOf(c))
				pg.chunks[c].encode(e)
				continue
			}
			r := pg.run(c)
			if e.run(&r, r.n); e.Image() && s.layout.hasIDs() {
				e.streamID(r.last)
			}
		}
	}
}

// check reports an invariant of the pages that does not hold. It calls each with every chunk, and
// returns what the cold ones count for.
func (s *pager[E, L]) check(each func(ch *chunk[E, L], elems []E) error) (cold int, err error) {
	n, extra := 0, 0
	for p, pg := range s.pages {
		inPage := 0
		for c, ch := range pg.copyChunks() {
			elems := pg.elems(c)
			inPage += len(elems)
			if ch.cold != nil {
				cold += s.layout.heap(ch.cold)
			} else {
				extra += s.layout.extra(elems)
			}
			if ch.len() <= 0 || ch.len() > maxChunk || len(ch.buf) > maxChunk || ch.epoch > pg.epoch {
				return 0, fmt.Errorf("chunk %d of page %d has %d elements, and the epoch %d of %d", c, p, ch.len(), ch.epoch, pg.epoch)
			}
			if err := each(ch, elems); err != nil {
				return 0, fmt.Errorf("chunk %d of page %d: %w", c, p, err)
			}
		}
		switch {
		case pg.size() == 0 || pg.size() > maxPage || pg.epoch > s.epoch:
			return 0, fmt.Errorf("page %d has %d chunks, and the epoch %d of %d", p, pg.size(), pg.epoch, s.epoch)
		case pg.n != inPage:
			return 0, fmt.Errorf("page %d counts %d elements, and has %d", p, pg.n, inPage)
		}
		n += inPage
	}
	if n != s.n || extra != s.extra {
		return 0, fmt.Errorf("the pages count %d elements and %d extra bytes, and have %d and %d", s.n, s.extra, n, extra)
	}
	return cold, nil
}

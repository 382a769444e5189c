package value

import (
	"math"
	"slices"
)

func (r *coldRun) entries(keep bool) []StreamEntry {
	return r.Load(keep, r.decodeEntries).([]StreamEntry)
}

func (r *coldRun) decodeEntries(record []byte) any {
	d := NewRecordDecoder(record)
	entries := make([]StreamEntry, r.n)
	for i := range entries {
		entries[i] = decodeEntry(d)
	}
	d.EndRecord()
	return entries
}

// heap returns what a cold chunk of a stream counts for in Memory.Cold.
func (r *coldRun) heap() int { return r.bytes + entryHeap*r.n }

// bytes returns what the chunk's entries count for in Container.Bytes.
func (c *streamChunk) bytes() int {
	if c.cold != nil {
		return c.cold.bytes
	}
	n := 0
	for i := range c.resident {
		n += c.resident[i].weight()
	}
	return n
}

// thaw returns a resident copy of a cold chunk, which the caller puts in its place.
func (s *Stream) thaw(r *coldRun) *streamChunk {
	if s.thawed > maxThawed {
		s.thawed = 0
		s.respill(&Spiller{Store: r.Segment.Store, Left: math.MaxInt})
	}
	s.thawed += r.bytes
	s.cold -= r.heap()
	return &streamChunk{resident: slices.Clone(r.entries(false)), epoch: s.epoch}
}

// readAhead prefetches for a consumer if a chunk is cold. Consumers read a stream forwards.
func (s *Stream) readAhead(p, c int) {
	if pg := s.pages[p]; pg.cold == nil && pg.chunks[c].cold == nil {
		return
	}
	for c += chunksAhead; p < len(s.pages); p++ {
		pg := s.pages[p]
		if c < pg.size() {
			pg.at(c).cold.prefetch((*coldRun).decodeEntries)
			return
		}
		c -= pg.size()
	}
}

// respill spills the chunks that need not be split for it. All indexes stay as they are.
func (s *Stream) respill(w *Spiller) {
	for p := range s.pages {
		for c, ch := range s.pages[p].chunks { // none of a condensed page
			if ch.cold == nil && (ch.len() == 1 || ch.bytes() <= maxRun) {
				s.spillChunk(w, p, c)
			}
		}
	}
}

func (s *Stream) spillChunk(w *Spiller, p, c int) {
	ch := s.pages[p].chunks[c]
	r := &coldRun{Stub: w.Put(ch.encodeEntries), n: ch.len(), bytes: ch.bytes(), last: ch.last()}
	s.page(p).chunks[c] = &streamChunk{cold: r, epoch: s.epoch}
	s.cold += r.heap()
}

func (c *streamChunk) encodeEntries(e *Encoder) {
	for i := range c.resident {
		entry := &c.resident[i]
		e.streamID(entry.ID)
		e.Uvarint(uint64(len(entry.Fields)))
		for _, f := range entry.Fields {
			e.String(f)
		}
	}
}

// split makes two chunks of a resident one, and two pages of one that gets too long.
func (s *Stream) split(p, c int) {
	pg := s.page(p)
	entries := pg.chunks[c].resident
	half := len(entries) / 2
	pg.chunks = slices.Replace(pg.chunks, c, c+1,
		&streamChunk{resident: slices.Clone(entries[:half]), epoch: s.epoch},
		&streamChunk{resident: slices.Clone(entries[half:]), epoch: s.epoch})
	if len(pg.chunks) > maxPage {
		const middle = maxPage / 2
		s.pages = slices.Insert(s.pages, p+1, &streamPage{chunks: slices.Clone(pg.chunks[middle:]), epoch: s.epoch})
		pg.chunks = slices.Delete(pg.chunks, middle, len(pg.chunks))
	}
}

// spill implements spillable. The cursor is a page.
func (s *Stream) spill(w *Spiller, cursor uint64) (next uint64, done bool) {
	for p := int(cursor); p < len(s.pages); p++ {
		if w.movesAny(s.pages[p].cold) {
			s.page(p)
		}
		for c := 0; c < len(s.pages[p].chunks); c++ {
			switch ch := s.pages[p].chunks[c]; {
			case ch.cold != nil && w.Moves(ch.cold.Stub):
				s.page(p).chunks[c] = &streamChunk{cold: w.moveRun(ch.cold), epoch: s.epoch}
			case ch.cold != nil || !w.Resident:
				continue
			case ch.len() > 1 && ch.bytes() > maxRun:
				s.split(p, c)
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

func (s *Stream) eachStub(f func(Stub)) {
	for _, pg := range s.pages {
		for c := range pg.size() {
			if pg.cold != nil {
				f(pg.cold.run(c).Stub)
			} else if r := pg.chunks[c].cold; r != nil {
				f(r.Stub)
			}
		}
	}
}

// appendRun adds a cold chunk behind all entries.
func (s *Stream) appendRun(r *coldRun) {
	s.appendChunk(&streamChunk{cold: r, epoch: s.epoch})
	s.n += r.n
	s.taken += r.bytes
	s.cold += r.heap()
}

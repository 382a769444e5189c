package value

import "slices"

// A streamPage is a run of chunks, never empty. Only Stream.page returns one that is sure to have the
// field chunks. Other code goes through the methods.
type streamPage struct {
	chunks []*streamChunk
	cold   *coldPage // takes the place of chunks
	epoch  uint64
}

// size returns the number of chunks.
func (pg *streamPage) size() int {
	if pg.cold != nil {
		return len(pg.cold.runs)
	}
	return len(pg.chunks)
}

// at returns chunk c for reading.
func (pg *streamPage) at(c int) *streamChunk {
	if pg.cold != nil {
		r := pg.cold.run(c)
		return &streamChunk{cold: &r}
	}
	return pg.chunks[c]
}

// lenOf returns the number of entries in chunk c.
func (pg *streamPage) lenOf(c int) int {
	if pg.cold != nil {
		return int(pg.cold.runs[c].n)
	}
	return pg.chunks[c].len()
}

// lastOf returns the last ID in chunk c.
func (pg *streamPage) lastOf(c int) StreamID {
	if pg.cold != nil {
		return pg.cold.lasts[c]
	}
	return pg.chunks[c].last()
}

func (pg *streamPage) last() StreamID { return pg.lastOf(pg.size() - 1) }

// copyChunks returns the chunks in a new slice.
func (pg *streamPage) copyChunks() []*streamChunk {
	if pg.cold == nil {
		return slices.Clone(pg.chunks)
	}
	chunks := make([]*streamChunk, pg.size())
	for c := range chunks {
		chunks[c] = pg.at(c)
	}
	return chunks
}

// condense gives page p a coldPage if all its chunks are cold. It leaves the ends of the stream, where the
// next entry or trim would undo that.
func (s *Stream) condense(p int) {
	if p <= 0 || p >= len(s.pages)-1 || s.pages[p].cold != nil {
		return
	}
	chunks := s.pages[p].chunks
	cold := newColdPage(len(chunks), func(c int) *coldRun { return chunks[c].cold })
	if cold == nil {
		return
	}
	cold.lasts = make([]StreamID, len(chunks))
	for c, ch := range chunks {
		cold.lasts[c] = ch.last()
	}
	s.pages[p] = &streamPage{cold: cold, epoch: s.epoch}
}

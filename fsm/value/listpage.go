package value

import "slices"

// A page is a run of chunks, never empty. Only List.page returns one that is sure to have the field
// chunks. Other code goes through the methods.
type page struct {
	chunks []*chunk
	cold   *coldPage // takes the place of chunks
	n      int       // elements
	epoch  uint64
}

// size returns the number of chunks.
func (pg *page) size() int {
	if pg.cold != nil {
		return len(pg.cold.runs)
	}
	return len(pg.chunks)
}

// at returns chunk c for reading.
func (pg *page) at(c int) *chunk {
	if pg.cold != nil {
		return coldChunk(pg.cold.run(c))
	}
	return pg.chunks[c]
}

// locate returns the chunk of the page's element i, and its place among that chunk's elements.
func (pg *page) locate(i int) (c, at int) {
	if pg.cold != nil {
		for runs := pg.cold.runs; i >= int(runs[c].n); c++ {
			i -= int(runs[c].n)
		}
		return c, i
	}
	for ; i >= pg.chunks[c].len(); c++ {
		i -= pg.chunks[c].len()
	}
	return c, i
}

// copyChunks returns the chunks in a new slice.
func (pg *page) copyChunks() []*chunk {
	if pg.cold == nil {
		return slices.Clone(pg.chunks)
	}
	chunks := make([]*chunk, pg.size())
	for c := range chunks {
		chunks[c] = pg.at(c)
	}
	return chunks
}

// condense gives page p a coldPage if all its chunks are cold. It leaves the ends of the list, where the
// next push or pop would undo that.
func (l *List) condense(p int) {
	if p <= 0 || p >= len(l.pages)-1 || l.pages[p].cold != nil {
		return
	}
	pg := l.pages[p]
	if cold := newColdPage(len(pg.chunks), func(c int) *coldRun { return pg.chunks[c].cold }); cold != nil {
		l.pages[p] = &page{cold: cold, n: pg.n, epoch: l.epoch}
	}
}

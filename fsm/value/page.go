package value

import "slices"

// These bound what the first change after a freeze copies: a chunk, and the addresses of a
// page's chunks.
const (
	maxChunk = 128 // elements in a chunk
	maxPage  = 128 // chunks in a page
)

// A layout tells a pager how to weigh and encode its elements. Its zero value is used. Calls of
// its methods are not inlined, so they take many elements at once.
type layout[E any] interface {
	// bytes returns what the elements count for in Container.Bytes.
	bytes(elems []E) int
	// heap returns what a cold chunk counts for in Memory.Cold.
	heap(r *coldRun) int
	// extra returns what resident elements count for in Memory.Extra.
	extra(elems []E) int
	encode(e *Encoder, elems []E)
	// decode fills elems with what encode wrote.
	decode(d *Decoder, elems []E)
	// hasIDs reports whether elements have IDs. Cold chunks then know their last one.
	hasIDs() bool
	lastID(elems []E) StreamID
}

// A chunk is a run of elements, never empty: buf[lo:hi]. The room around them
// lets both ends grow. A cold chunk has no buf.
type chunk[E any, L layout[E]] struct {
	buf    []E
	lo, hi int
	epoch  uint64
	cold   *coldRun
}

// coldChunk allocates a chunk together with its run.
func coldChunk[E any, L layout[E]](r coldRun) *chunk[E, L] {
	both := &struct {
		chunk chunk[E, L]
		run   coldRun
	}{run: r}
	both.chunk = chunk[E, L]{hi: r.n, cold: &both.run}
	return &both.chunk
}

func (c *chunk[E, L]) len() int { return c.hi - c.lo }

// elems returns the elements of a resident chunk.
func (c *chunk[E, L]) elems() []E { return c.buf[c.lo:c.hi] }

// load returns the elements of a cold chunk; see ColdStore.Load.
func load[E any, L layout[E]](r *coldRun, keep bool) []E {
	return r.Load(keep, decodeRun[E, L](r.n)).([]E)
}

// decodeRun returns the decoder for the record of a chunk of n elements.
func decodeRun[E any, L layout[E]](n int) func(record []byte) any {
	return func(record []byte) any {
		var layout L
		d, elems := NewLoadDecoder(record), make([]E, n)
		layout.decode(d, elems)
		d.EndRecord()
		return elems
	}
}

func (c *chunk[E, L]) encode(e *Encoder) {
	var layout L
	layout.encode(e, c.elems())
}

// bytes returns what the chunk's elements count for in Container.Bytes.
func (c *chunk[E, L]) bytes() int {
	if c.cold != nil {
		return c.cold.bytes
	}
	var layout L
	return layout.bytes(c.elems())
}

// A page is a run of chunks, never empty. Only pager.page returns one that is sure to have the field
// chunks. Other code goes through the methods.
type page[E any, L layout[E]] struct {
	chunks []*chunk[E, L]
	cold   *coldPage // takes the place of chunks
	n      int       // elements
	epoch  uint64
}

// size returns the number of chunks.
func (pg *page[E, L]) size() int {
	if pg.cold != nil {
		return len(pg.cold.runs)
	}
	return len(pg.chunks)
}

// at returns chunk c for reading.
func (pg *page[E, L]) at(c int) *chunk[E, L] {
	if pg.cold != nil {
		return coldChunk[E, L](pg.cold.run(c))
	}
	return pg.chunks[c]
}

// elems returns the elements of chunk c for reading. It loads them if the chunk is cold.
func (pg *page[E, L]) elems(c int) []E {
	if !pg.isCold(c) {
		return pg.chunks[c].elems()
	}
	r := pg.run(c)
	return load[E, L](&r, true)
}

// announce calls before with the bytes of an element of chunk c, if it is so large that it would be cold on its own.
// It loads nothing, and ignores a nil func.
func (pg *page[E, L]) announce(c, at int, before func(bytes int)) {
	var layout L
	var bytes int
	switch {
	case before == nil:
	case !pg.isCold(c):
		bytes = layout.bytes(pg.chunks[c].elems()[at : at+1])
	case pg.lenOf(c) == 1:
		bytes = pg.run(c).bytes
	}
	if bytes > maxRun {
		before(bytes)
	}
}

// isCold reports whether chunk c is cold.
func (pg *page[E, L]) isCold(c int) bool { return pg.cold != nil || pg.chunks[c].cold != nil }

// lenOf returns the number of elements in chunk c.
func (pg *page[E, L]) lenOf(c int) int {
	if pg.cold != nil {
		return int(pg.cold.runs[c].n)
	}
	return pg.chunks[c].len()
}

// run returns chunk c, which must be cold. Unlike at, it allocates nothing.
func (pg *page[E, L]) run(c int) coldRun {
	if pg.cold != nil {
		return pg.cold.run(c)
	}
	return *pg.chunks[c].cold
}

// closed reports whether a push is to begin a new chunk instead of loading chunk c, which must be
// cold.
func (pg *page[E, L]) closed(c int) bool {
	r := pg.run(c)
	return r.n == maxChunk || r.bytes >= maxRun/2
}

// copyChunks returns the chunks in a new slice.
func (pg *page[E, L]) copyChunks() []*chunk[E, L] {
	if pg.cold == nil {
		return slices.Clone(pg.chunks)
	}
	chunks := make([]*chunk[E, L], pg.size())
	for c := range chunks {
		chunks[c] = pg.at(c)
	}
	return chunks
}

// ChunkBytes estimates the size of a cold chunk of a list or stream with so many bytes and elements.
func ChunkBytes(bytes, n int) int {
	each := bytes / max(n, 1)
	return max(min(each*maxChunk, maxRun/2, bytes), min(each, maxRun))
}

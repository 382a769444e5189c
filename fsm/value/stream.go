package value

import (
	"fmt"
	"slices"
	"sort"
)

// A Stream is entries by ascending ID, in chunks, and the chunks in pages. A
// clone copies the pages' addresses, one for some 16,000 entries; pages and
// chunks are shared until they change. How entries are spread over chunks is
// never seen, nor encoded.
//
// A stream without entries stays, unlike other containers, as its last ID and its groups
// still count.
type Stream struct {
	Last    StreamID          // no entry is past it, and new ones are
	Deleted StreamID          // the greatest ID that XDEL removed
	Added   uint64            // entries ever added
	Groups  Tree[Name, Group] // to look at; see EditGroup

	Producers Producers // of XADD with IDMP

	pages    []*streamPage
	n        int // entries
	epoch    uint64
	taken    int        // bytes of the entries, as Container.Bytes has them
	inGroups int        // bytes of the groups
	node     streamNode // the first; not encoded, as it follows from the entries
}

// A streamPage is a run of chunks, never empty.
type streamPage struct {
	chunks []*streamChunk
	epoch  uint64
}

// A streamChunk is a run of entries, never empty.
type streamChunk struct {
	entries []StreamEntry
	epoch   uint64
}

// A StreamEntry never changes.
type StreamEntry struct {
	ID     StreamID
	Fields []string // names and values in turn
}

// NewStream returns an empty stream.
func NewStream(epoch uint64) *Stream { return &Stream{epoch: epoch} }

func (s *Stream) Size() int  { return s.n }
func (s *Stream) Bytes() int { return s.taken + s.inGroups + s.Producers.bytes }

// weight is what an entry takes.
func (e *StreamEntry) weight() int {
	n := Overhead + 16
	for _, field := range e.Fields {
		n += len(field)
	}
	return n
}

func (s *Stream) Clone(epoch uint64) Container {
	clone := *s
	clone.pages, clone.epoch = slices.Clone(s.pages), epoch
	return &clone
}

// page returns page p, no longer shared.
func (s *Stream) page(p int) *streamPage {
	pg := s.pages[p]
	if pg.epoch != s.epoch {
		pg = &streamPage{slices.Clone(pg.chunks), s.epoch}
		s.pages[p] = pg
	}
	return pg
}

// chunk returns chunk c of page p; both are no longer shared.
func (s *Stream) chunk(p, c int) *streamChunk {
	pg := s.page(p)
	ch := pg.chunks[c]
	if ch.epoch != s.epoch {
		ch = &streamChunk{slices.Clone(ch.entries), s.epoch}
		pg.chunks[c] = ch
	}
	return ch
}

func (c *streamChunk) last() StreamID { return c.entries[len(c.entries)-1].ID }
func (p *streamPage) last() StreamID  { return p.chunks[len(p.chunks)-1].last() }

// find returns how many entries of the chunk are ahead of id.
func (c *streamChunk) find(id StreamID) int {
	return sort.Search(len(c.entries), func(i int) bool { return !c.entries[i].ID.Less(id) })
}

// seek returns where the first entry is whose ID is not less than id: its page,
// its chunk and its place there. Past the end, p is len(s.pages).
func (s *Stream) seek(id StreamID) (p, c, at int) {
	p = sort.Search(len(s.pages), func(i int) bool { return !s.pages[i].last().Less(id) })
	if p == len(s.pages) {
		return p, 0, 0
	}
	chunks := s.pages[p].chunks
	c = sort.Search(len(chunks), func(i int) bool { return !chunks[i].last().Less(id) })
	return p, c, chunks[c].find(id)
}

// Front returns the entries of the first chunk; there must be one. With Ahead and
// DropFront, a stream is trimmed chunk by chunk, and the work is charged before.
func (s *Stream) Front() []StreamEntry { return s.pages[0].chunks[0].entries }

// Ahead returns how many entries of the first chunk are ahead of id.
func (s *Stream) Ahead(id StreamID) int { return s.pages[0].chunks[0].find(id) }

// Edge returns the last entry, or the first; there must be one.
func (s *Stream) Edge(last bool) *StreamEntry {
	if !last {
		return &s.pages[0].chunks[0].entries[0]
	}
	chunks := s.pages[len(s.pages)-1].chunks
	entries := chunks[len(chunks)-1].entries
	return &entries[len(entries)-1]
}

// Add appends an entry, whose ID must be past Last. It keeps fields.
func (s *Stream) Add(id StreamID, fields []string) {
	s.Put(StreamEntry{id, fields})
	s.Last = id
	s.Added++
}

// Put appends an entry as it is restored: Last and Added are for the caller to set.
func (s *Stream) Put(e StreamEntry) {
	s.n++
	s.taken += e.weight()
	p := len(s.pages) - 1
	if p >= 0 {
		c := len(s.pages[p].chunks) - 1
		if len(s.pages[p].chunks[c].entries) < maxChunk {
			ch := s.chunk(p, c)
			ch.entries = append(ch.entries, e)
			return
		}
	}
	ch := &streamChunk{[]StreamEntry{e}, s.epoch}
	if p >= 0 && len(s.pages[p].chunks) < maxPage {
		pg := s.page(p)
		pg.chunks = append(pg.chunks, ch)
		return
	}
	s.pages = append(s.pages, &streamPage{[]*streamChunk{ch}, s.epoch})
}

// dropChunk removes chunk c of page p, and the page with its last chunk.
func (s *Stream) dropChunk(p, c int) {
	if len(s.pages[p].chunks) == 1 {
		s.pages = slices.Delete(s.pages, p, p+1)
		return
	}
	pg := s.page(p)
	pg.chunks = slices.Delete(pg.chunks, c, c+1)
}

// DropFront removes the first n entries, no more than the first chunk has. Deleted stays
// as it is: what was trimmed leaves no hole, see Group.Lag.
func (s *Stream) DropFront(n int) {
	s.node = streamNode{}
	s.n -= n
	for i := range n {
		s.taken -= s.pages[0].chunks[0].entries[i].weight()
	}
	if n == len(s.pages[0].chunks[0].entries) {
		s.dropChunk(0, 0)
		return
	}
	ch := s.chunk(0, 0)
	clear(ch.entries[:n])
	ch.entries = ch.entries[n:]
}

// Entry returns the entry of this ID, or nil.
func (s *Stream) Entry(id StreamID) *StreamEntry {
	p, c, at := s.seek(id)
	if p == len(s.pages) || s.pages[p].chunks[c].entries[at].ID != id {
		return nil
	}
	return &s.pages[p].chunks[c].entries[at]
}

// Has reports whether there is an entry of this ID.
func (s *Stream) Has(id StreamID) bool { return s.Entry(id) != nil }

// Remove takes the entry of this ID away and reports whether there was one.
func (s *Stream) Remove(id StreamID) bool {
	p, c, at := s.seek(id)
	if p == len(s.pages) || s.pages[p].chunks[c].entries[at].ID != id {
		return false
	}
	s.node = streamNode{}
	s.n--
	s.taken -= s.pages[p].chunks[c].entries[at].weight()
	if s.Deleted.Less(id) {
		s.Deleted = id
	}
	if len(s.pages[p].chunks[c].entries) == 1 {
		s.dropChunk(p, c)
		return true
	}
	ch := s.chunk(p, c)
	ch.entries = slices.Delete(ch.entries, at, at+1)
	if len(ch.entries) < cap(ch.entries)/4 { // give back what removed entries took
		ch.entries = slices.Clone(ch.entries)
	}
	return true
}

// Each calls f with the entries from one ID to another, both included, until it
// returns false. Back begins with the last of them.
func (s *Stream) Each(from, to StreamID, back bool, f func(e *StreamEntry) bool) {
	if back {
		s.eachBack(from, to, f)
		return
	}
	p, c, at := s.seek(from)
	for ; p < len(s.pages); p, c = p+1, 0 {
		chunks := s.pages[p].chunks
		for ; c < len(chunks); c, at = c+1, 0 {
			entries := chunks[c].entries
			for ; at < len(entries); at++ {
				if to.Less(entries[at].ID) || !f(&entries[at]) {
					return
				}
			}
		}
	}
}

// eachBack starts behind the last entry that is wanted, and steps back over the ends of
// chunks and pages.
func (s *Stream) eachBack(from, to StreamID, f func(e *StreamEntry) bool) {
	p, c, at := len(s.pages), 0, 0
	if past, ok := to.Next(); ok {
		p, c, at = s.seek(past)
	}
	for { // the entry wanted is the one ahead of (p, c, at)
		for at--; at < 0; {
			if c--; c < 0 {
				if p--; p < 0 {
					return
				}
				c = len(s.pages[p].chunks) - 1
			}
			at = len(s.pages[p].chunks[c].entries) - 1
		}
		e := &s.pages[p].chunks[c].entries[at]
		if e.ID.Less(from) || !f(e) {
			return
		}
	}
}

// Sizes calls f with the sizes of the IDs and of the fields of the first n entries.
func (s *Stream) Sizes(n int, f func(key, val int)) {
	s.Each(StreamID{}, MaxStreamID, false, func(e *StreamEntry) bool {
		bytes := 0
		for _, field := range e.Fields {
			bytes += len(field)
		}
		f(16, bytes)
		n--
		return n > 0
	})
}

// Encode writes the number of entries, the last ID, the greatest deleted one, the number
// of entries ever added, and the entries.
func (s *Stream) Encode(e *Encoder) {
	e.Uvarint(uint64(s.n))
	e.streamID(s.Last)
	e.streamID(s.Deleted)
	e.Uvarint(s.Added)
	s.Each(StreamID{}, MaxStreamID, false, func(entry *StreamEntry) bool {
		e.streamID(entry.ID)
		e.Uvarint(uint64(len(entry.Fields)))
		for _, f := range entry.Fields {
			e.String(f)
		}
		return true
	})
}

// DecodeStream reads what Encode wrote.
func DecodeStream(d *Decoder, epoch uint64) Container {
	s := NewStream(epoch)
	n := d.Uvarint()
	s.Last, s.Deleted, s.Added = d.streamID(), d.streamID(), d.Uvarint()
	if s.Added < n {
		d.Fail("stream with wrong counts")
	}
	before := StreamID{}
	for ; n > 0 && d.Err == nil; n-- {
		e := StreamEntry{ID: d.streamID()}
		fields := d.Uvarint()
		if !before.Less(e.ID) || s.Last.Less(e.ID) || fields == 0 || fields%2 != 0 {
			d.Fail("stream whose entries are not in order")
		}
		for ; fields > 0 && d.Err == nil; fields-- {
			e.Fields = append(e.Fields, d.String())
		}
		if d.Err == nil {
			s.Put(e)
			before = e.ID
		}
	}
	return s
}

func (s *Stream) Check() error {
	n, before, started := 0, StreamID{}, false
	for p, pg := range s.pages {
		if len(pg.chunks) == 0 || len(pg.chunks) > maxPage || pg.epoch > s.epoch {
			return fmt.Errorf("page %d has %d chunks, and the epoch %d of %d", p, len(pg.chunks), pg.epoch, s.epoch)
		}
		for c, ch := range pg.chunks {
			if len(ch.entries) == 0 || len(ch.entries) > maxChunk || ch.epoch > pg.epoch {
				return fmt.Errorf("chunk %d of page %d has %d entries, and the epoch %d of %d", c, p, len(ch.entries), ch.epoch, pg.epoch)
			}
			n += len(ch.entries)
			for _, e := range ch.entries {
				if started && !before.Less(e.ID) || len(e.Fields) == 0 || len(e.Fields)%2 != 0 {
					return fmt.Errorf("entry %v with %d fields comes after %v", e.ID, len(e.Fields), before)
				}
				before, started = e.ID, true
			}
		}
	}
	if n != s.n || s.Last.Less(before) || s.Added < uint64(n) {
		return fmt.Errorf("a stream of %d entries up to %v says %d, %v, %d", n, before, s.n, s.Last, s.Added)
	}
	if known := &s.node; known.n > 0 {
		again := streamNode{}
		again.look(s)
		if known.full && (known.n != again.n || known.steps != again.steps) || known.n > again.n {
			return fmt.Errorf("a first node of %d entries has %d", known.n, again.n)
		}
	}
	if err := checkBytes(s.taken, n, s.Sizes); err != nil {
		return err
	}
	if err := s.Producers.check(s.epoch); err != nil {
		return err
	}
	return s.checkGroups()
}

package value

import (
	"errors"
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
	cold     int        // see Memory.Cold
	thawed   int        // see maxThawed
	node     streamNode // the first; not encoded, as it follows from the entries
}

// A streamChunk is a run of entries, never empty.
type streamChunk struct {
	resident []StreamEntry // nil if it is cold
	cold     *coldRun
	epoch    uint64
}

func (c *streamChunk) len() int {
	if c.cold != nil {
		return c.cold.n
	}
	return len(c.resident)
}

func (c *streamChunk) entries() []StreamEntry {
	if c.cold != nil {
		return c.cold.entries(true)
	}
	return c.resident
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
	clone.pages, clone.epoch, clone.thawed = slices.Clone(s.pages), epoch, 0
	return &clone
}

// page returns page p, no longer shared or condensed.
func (s *Stream) page(p int) *streamPage {
	pg := s.pages[p]
	if pg.epoch != s.epoch || pg.cold != nil {
		pg = &streamPage{chunks: pg.copyChunks(), epoch: s.epoch}
		s.pages[p] = pg
	}
	return pg
}

// chunk returns chunk c of page p; both are resident and no longer shared.
func (s *Stream) chunk(p, c int) *streamChunk {
	pg := s.page(p)
	ch := pg.chunks[c]
	if ch.cold != nil {
		ch = s.thaw(ch.cold)
		pg.chunks[c] = ch
	} else if ch.epoch != s.epoch {
		ch = &streamChunk{resident: slices.Clone(ch.resident), epoch: s.epoch}
		pg.chunks[c] = ch
	}
	return ch
}

func (c *streamChunk) last() StreamID {
	if c.cold != nil {
		return c.cold.last
	}
	return c.resident[len(c.resident)-1].ID
}

// find returns how many entries of the chunk are ahead of id.
func (c *streamChunk) find(id StreamID) int {
	entries := c.entries()
	return sort.Search(len(entries), func(i int) bool { return !entries[i].ID.Less(id) })
}

// seek returns where the first entry is whose ID is not less than id: its page,
// its chunk and its place there. Past the end, p is len(s.pages).
func (s *Stream) seek(id StreamID) (p, c, at int) {
	p = sort.Search(len(s.pages), func(i int) bool { return !s.pages[i].last().Less(id) })
	if p == len(s.pages) {
		return p, 0, 0
	}
	pg := s.pages[p]
	c = sort.Search(pg.size(), func(i int) bool { return !pg.lastOf(i).Less(id) })
	return p, c, pg.at(c).find(id)
}

// Front returns the entries of the first chunk; there must be one. With Ahead and
// DropFront, a stream is trimmed chunk by chunk, and the work is charged before.
func (s *Stream) Front() []StreamEntry { return s.pages[0].at(0).entries() }

// Ahead returns how many entries of the first chunk are ahead of id.
func (s *Stream) Ahead(id StreamID) int { return s.pages[0].at(0).find(id) }

// CountAhead returns how many entries are ahead of id. It loads one chunk at most.
func (s *Stream) CountAhead(id StreamID) (n int) {
	for _, pg := range s.pages {
		for c := range pg.size() {
			if !pg.lastOf(c).Less(id) {
				return n + pg.at(c).find(id)
			}
			n += pg.lenOf(c)
		}
	}
	return n
}

// Edge returns the last entry, or the first; there must be one.
func (s *Stream) Edge(last bool) *StreamEntry {
	if !last {
		return &s.pages[0].at(0).entries()[0]
	}
	pg := s.pages[len(s.pages)-1]
	entries := pg.at(pg.size() - 1).entries()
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
		c := s.pages[p].size() - 1
		if ch := s.pages[p].at(c); ch.len() < maxChunk && !ch.cold.closed() {
			ch = s.chunk(p, c)
			ch.resident = append(ch.resident, e)
			return
		}
	}
	s.appendChunk(&streamChunk{resident: []StreamEntry{e}, epoch: s.epoch})
}

// appendChunk adds a chunk behind all. The caller counts its entries.
func (s *Stream) appendChunk(ch *streamChunk) {
	if p := len(s.pages) - 1; p >= 0 && s.pages[p].size() < maxPage {
		pg := s.page(p)
		pg.chunks = append(pg.chunks, ch)
		return
	}
	s.pages = append(s.pages, &streamPage{chunks: []*streamChunk{ch}, epoch: s.epoch})
	s.condense(len(s.pages) - 2)
}

// dropChunk removes chunk c of page p, and the page with its last chunk.
func (s *Stream) dropChunk(p, c int) {
	if r := s.pages[p].at(c).cold; r != nil {
		s.cold -= r.heap()
	}
	if s.pages[p].size() == 1 {
		s.pages = slices.Delete(s.pages, p, p+1)
		return
	}
	pg := s.page(p)
	pg.chunks = slices.Delete(pg.chunks, c, c+1)
}

// DropFront removes the first n entries, and loads one chunk at most. Deleted stays
// as it is: what was trimmed leaves no hole, see Group.Lag.
func (s *Stream) DropFront(n int) {
	s.node = streamNode{}
	s.n -= n
	for n > 0 && n >= s.pages[0].lenOf(0) {
		first := s.pages[0].at(0)
		n -= first.len()
		s.taken -= first.bytes()
		s.dropChunk(0, 0)
	}
	if n == 0 {
		return
	}
	ch := s.chunk(0, 0)
	for i := range n {
		s.taken -= ch.resident[i].weight()
	}
	clear(ch.resident[:n])
	ch.resident = ch.resident[n:]
}

// Entry returns the entry of this ID, or nil.
func (s *Stream) Entry(id StreamID) *StreamEntry {
	p, c, at := s.seek(id)
	if p == len(s.pages) || s.pages[p].at(c).entries()[at].ID != id {
		return nil
	}
	return &s.pages[p].at(c).entries()[at]
}

// Has reports whether there is an entry of this ID.
func (s *Stream) Has(id StreamID) bool { return s.Entry(id) != nil }

// Remove takes the entry of this ID away and reports whether there was one.
func (s *Stream) Remove(id StreamID) bool {
	p, c, at := s.seek(id)
	if p == len(s.pages) || s.pages[p].at(c).entries()[at].ID != id {
		return false
	}
	s.node = streamNode{}
	s.n--
	s.taken -= s.pages[p].at(c).entries()[at].weight()
	if s.Deleted.Less(id) {
		s.Deleted = id
	}
	if s.pages[p].lenOf(c) == 1 {
		s.dropChunk(p, c)
		return true
	}
	ch := s.chunk(p, c)
	ch.resident = slices.Delete(ch.resident, at, at+1)
	if len(ch.resident) < cap(ch.resident)/4 { // give back what removed entries took
		ch.resident = slices.Clone(ch.resident)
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
		for pg := s.pages[p]; c < pg.size(); c, at = c+1, 0 {
			s.readAhead(p, c)
			entries := pg.at(c).entries()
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
				c = s.pages[p].size() - 1
			}
			at = s.pages[p].lenOf(c) - 1
		}
		e := &s.pages[p].at(c).entries()[at]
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
	for _, pg := range s.pages {
		for c := range pg.size() {
			if pg.cold != nil {
				r := pg.cold.run(c) // unlike at, this allocates nothing
				if e.run(&r, r.n); e.Image() {
					e.streamID(r.last)
				}
				continue
			}
			ch := pg.chunks[c]
			if e.run(ch.cold, ch.len()); ch.cold == nil {
				ch.encodeEntries(e)
			} else if e.Image() {
				e.streamID(ch.last())
			}
		}
	}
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
	follows := func(id StreamID) bool {
		if !before.Less(id) || s.Last.Less(id) {
			d.Fail("stream whose entries are not in order")
		}
		before = id
		return d.Err == nil
	}
	tail := tailSpiller{of: s}
	for n > 0 && d.Err == nil {
		r, inRun := d.run(n)
		if n -= inRun; r != nil {
			if r.last = d.streamID(); follows(r.last) {
				s.appendRun(r)
			}
			continue
		}
		for ; inRun > 0 && d.Err == nil; inRun-- {
			if e := decodeEntry(d); follows(e.ID) {
				s.Put(e)
				last := s.pages[len(s.pages)-1]
				tail.added(d, e.weight(), last.lenOf(last.size()-1), len(s.pages))
			}
		}
	}
	return s
}

func decodeEntry(d *Decoder) StreamEntry {
	e := StreamEntry{ID: d.streamID()}
	fields := d.Uvarint()
	if fields == 0 || fields%2 != 0 {
		d.Fail("stream whose entries are not in order")
	}
	e.Fields = make([]string, 0, min(fields, 64))
	for ; fields > 0 && d.Err == nil; fields-- {
		e.Fields = append(e.Fields, d.String())
	}
	return e
}

func (s *Stream) Check() error {
	n, cold, before, started := 0, 0, StreamID{}, false
	for p, pg := range s.pages {
		if pg.size() == 0 || pg.size() > maxPage || pg.epoch > s.epoch {
			return fmt.Errorf("page %d has %d chunks, and the epoch %d of %d", p, pg.size(), pg.epoch, s.epoch)
		}
		for c, ch := range pg.copyChunks() {
			if ch.cold != nil {
				cold += ch.cold.heap()
			}
			if ch.len() == 0 || ch.len() > maxChunk || ch.last() != ch.entries()[ch.len()-1].ID || ch.epoch > pg.epoch {
				return fmt.Errorf("chunk %d of page %d has %d entries, and the epoch %d of %d", c, p, ch.len(), ch.epoch, pg.epoch)
			}
			n += ch.len()
			for _, e := range ch.entries() {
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
	if err := errors.Join(checkBytes(s.taken, n, s.Sizes), checkCold(MemoryOf(s), s.taken+entryHeap*n, cold)); err != nil {
		return err
	}
	if err := s.Producers.check(s.epoch); err != nil {
		return err
	}
	return s.checkGroups()
}

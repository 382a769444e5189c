package value

import (
	"errors"
	"fmt"
	"sort"
)

// A Stream is entries by ascending ID.
//
// A stream without entries stays, unlike other containers, as its last ID and its groups
// still count.
type Stream struct {
	Last    StreamID          // no entry is past it, and new ones are
	Deleted StreamID          // the greatest ID that XDEL removed
	Added   uint64            // entries ever added
	Groups  Tree[Name, Group] // to look at; see EditGroup

	Producers Producers // of XADD with IDMP

	streamPager
	inGroups int        // bytes of the groups
	node     streamNode // the first; not encoded, as it follows from the entries
}

type (
	streamPager = pager[StreamEntry, streamLayout]
	streamPage  = page[StreamEntry, streamLayout]
	streamChunk = chunk[StreamEntry, streamLayout]
)

type streamLayout struct{}

func (streamLayout) heap(r *coldRun) int                   { return r.bytes + entryHeap*r.n }
func (streamLayout) hasIDs() bool                          { return true }
func (streamLayout) lastID(entries []StreamEntry) StreamID { return entries[len(entries)-1].ID }

func (streamLayout) bytes(entries []StreamEntry) (n int) {
	for i := range entries {
		n += entries[i].weight()
	}
	return n
}

func (streamLayout) extra(entries []StreamEntry) (n int) {
	for i := range entries {
		n += entries[i].extra()
	}
	return n
}

func (streamLayout) encode(e *Encoder, entries []StreamEntry) {
	for i := range entries {
		entry := &entries[i]
		e.streamID(entry.ID)
		e.Uvarint(uint64(len(entry.Fields)))
		for _, f := range entry.Fields {
			e.String(f)
		}
	}
}

func (streamLayout) decode(d *Decoder, entries []StreamEntry) {
	for i := range entries {
		entries[i] = decodeEntry(d)
	}
}

// A StreamEntry never changes.
type StreamEntry struct {
	ID     StreamID
	Fields []string // names and values in turn
}

// NewStream returns an empty stream.
func NewStream(epoch uint64) *Stream { return &Stream{streamPager: streamPager{epoch: epoch}} }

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

// extra is what its fields take beyond the first, which entryHeap covers.
func (e *StreamEntry) extra() int { return fieldHeap * (len(e.Fields) - 2) }

func (s *Stream) Clone(epoch uint64) Container {
	clone := *s
	clone.streamPager = s.clone(epoch)
	return &clone
}

// lastID returns the last ID in chunk c of a page, without loading it.
func lastID(pg *streamPage, c int) StreamID {
	if pg.cold != nil {
		return pg.cold.lasts[c]
	}
	ch := pg.chunks[c]
	if ch.cold != nil {
		return ch.cold.last
	}
	return ch.buf[ch.hi-1].ID
}

// entriesAhead returns how many entries are ahead of id.
func entriesAhead(entries []StreamEntry, id StreamID) int {
	return sort.Search(len(entries), func(i int) bool { return !entries[i].ID.Less(id) })
}

// seek returns where the first entry is whose ID is not less than id: its page,
// its chunk and its place there. Past the end, p is len(s.pages).
func (s *Stream) seek(id StreamID) (p, c, at int) {
	p = sort.Search(len(s.pages), func(i int) bool { return !lastID(s.pages[i], s.pages[i].size()-1).Less(id) })
	if p == len(s.pages) {
		return p, 0, 0
	}
	pg := s.pages[p]
	c = sort.Search(pg.size(), func(i int) bool { return !lastID(pg, i).Less(id) })
	return p, c, entriesAhead(idsOf(pg, c), id)
}

// idsOf returns the entries of chunk c. A single cold one may be huge, so it is not loaded, and has only its ID.
func idsOf(pg *page[StreamEntry, streamLayout], c int) []StreamEntry {
	if pg.isCold(c) && pg.lenOf(c) == 1 {
		return []StreamEntry{{ID: lastID(pg, c)}}
	}
	return pg.elems(c)
}

// entryOf completes one of the entries that idsOf has returned.
func entryOf(pg *page[StreamEntry, streamLayout], c, at int, entries []StreamEntry, before func(int)) *StreamEntry {
	if pg.announce(c, at, before); entries[at].Fields == nil {
		entries = pg.elems(c)
	}
	return &entries[at]
}

// Front returns the entries of the first chunk; there must be one. With Ahead and
// DropFront, a stream is trimmed chunk by chunk, and the work is charged before.
func (s *Stream) Front() []StreamEntry { return s.pages[0].elems(0) }

// Ahead returns how many entries of the first chunk are ahead of id.
func (s *Stream) Ahead(id StreamID) int { return entriesAhead(s.Front(), id) }

// CountAhead returns how many entries are ahead of id. It loads one chunk at most.
func (s *Stream) CountAhead(id StreamID) (n int) {
	for _, pg := range s.pages {
		for c := range pg.size() {
			if !lastID(pg, c).Less(id) {
				return n + entriesAhead(pg.elems(c), id)
			}
			n += pg.lenOf(c)
		}
	}
	return n
}

// Edge returns the last entry, or the first; there must be one.
func (s *Stream) Edge(last bool) *StreamEntry {
	if !last {
		return &s.pages[0].elems(0)[0]
	}
	pg := s.pages[len(s.pages)-1]
	entries := pg.elems(pg.size() - 1)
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
	s.extra += e.extra()
	if len(s.pages) > 0 {
		p, c := s.end(true)
		if pg := s.pages[p]; pg.lenOf(c) < maxChunk && !(pg.isCold(c) && pg.closed(c)) {
			ch := s.chunk(p, c)
			if ch.lo > 0 || ch.hi < len(ch.buf) { // after a trim or a split
				ch.buf, ch.lo, ch.hi = ch.elems(), 0, ch.len()
			}
			ch.buf = append(ch.buf, e)
			ch.hi++
			s.grew(p, 1, e.weight())
			return
		}
	}
	s.appendChunk(s.newChunk(e))
}

// DropFront removes the first n entries, and loads one chunk at most. Deleted stays
// as it is: what was trimmed leaves no hole, see Group.Lag.
func (s *Stream) DropFront(n int) {
	s.node = streamNode{}
	s.cut(n, false, true, s.chunk)
}

// Load returns the entry of this ID, or nil. See List.Walk for before.
func (s *Stream) Load(id StreamID, before func(bytes int)) *StreamEntry {
	p, c, at := s.seek(id)
	if p == len(s.pages) {
		return nil
	}
	if entries := idsOf(s.pages[p], c); entries[at].ID == id {
		return entryOf(s.pages[p], c, at, entries, before)
	}
	return nil
}

// Has reports whether there is an entry of this ID.
func (s *Stream) Has(id StreamID) bool {
	p, c, at := s.seek(id)
	return p < len(s.pages) && idsOf(s.pages[p], c)[at].ID == id
}

// Remove takes the entry of this ID away and reports whether there was one.
func (s *Stream) Remove(id StreamID) bool {
	p, c, at := s.seek(id)
	if p == len(s.pages) || idsOf(s.pages[p], c)[at].ID != id {
		return false
	}
	s.node = streamNode{}
	if s.Deleted.Less(id) {
		s.Deleted = id
	}
	if s.pages[p].lenOf(c) == 1 {
		s.dropChunk(p, c)
		return true
	}
	ch := s.chunk(p, c)
	s.grew(p, -1, -ch.elems()[at].weight())
	s.extra -= ch.elems()[at].extra()
	kept := without(ch.elems(), at)
	ch.buf, ch.lo, ch.hi = kept, 0, len(kept)
	return true
}

// Each calls f with the entries from one ID to another, both included, until it
// returns false. Back begins with the last of them.
func (s *Stream) Each(from, to StreamID, back bool, f func(e *StreamEntry) bool) {
	s.Walk(from, to, back, nil, f)
}

// Walk is Each with the before of List.Walk.
func (s *Stream) Walk(from, to StreamID, back bool, before func(bytes int), f func(e *StreamEntry) bool) {
	if back {
		s.eachBack(from, to, before, f)
		return
	}
	p, c, at := s.seek(from)
	for ; p < len(s.pages); p, c = p+1, 0 {
		for pg := s.pages[p]; c < pg.size(); c, at = c+1, 0 {
			if pg.isCold(c) {
				s.readAhead(p, c, false) // consumers read a stream forwards
			}
			entries := idsOf(pg, c)
			for ; at < len(entries); at++ {
				if to.Less(entries[at].ID) || !f(entryOf(pg, c, at, entries, before)) {
					return
				}
			}
		}
	}
}

// eachBack starts behind the last entry that is wanted, and steps back over the ends of
// chunks and pages.
func (s *Stream) eachBack(from, to StreamID, before func(int), f func(e *StreamEntry) bool) {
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
		entries := idsOf(s.pages[p], c)
		if entries[at].ID.Less(from) || !f(entryOf(s.pages[p], c, at, entries, before)) {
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
	s.encode(e)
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
				p, c := s.end(true)
				tail.added(d, e.weight(), s.pages[p].lenOf(c), len(s.pages))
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
	before, started := StreamID{}, false
	cold, err := s.check(func(ch *streamChunk, entries []StreamEntry) error {
		for _, e := range entries {
			if started && !before.Less(e.ID) || len(e.Fields) == 0 || len(e.Fields)%2 != 0 {
				return fmt.Errorf("entry %v with %d fields comes after %v", e.ID, len(e.Fields), before)
			}
			before, started = e.ID, true
		}
		if ch.cold != nil && ch.cold.last != before {
			return fmt.Errorf("it ends with %v, and says %v", before, ch.cold.last)
		}
		return nil
	})
	if err != nil {
		return err
	}
	if s.Last.Less(before) || s.Added < uint64(s.n) {
		return fmt.Errorf("a stream of %d entries up to %v says %v, %d", s.n, before, s.Last, s.Added)
	}
	if known := &s.node; known.n > 0 {
		again := streamNode{}
		again.look(s)
		if known.full && (known.n != again.n || known.steps != again.steps) || known.n > again.n {
			return fmt.Errorf("a first node of %d entries has %d", known.n, again.n)
		}
	}
	if err := errors.Join(checkBytes(s.taken, s.n, s.Sizes), checkCold(MemoryOf(s), s.taken+entryHeap*s.n, cold)); err != nil {
		return err
	}
	if err := s.Producers.check(s.epoch); err != nil {
		return err
	}
	return s.checkGroups()
}

package rdb

import (
	"encoding/binary"
	"slices"
	"strconv"
)

// Flags of an entry in a stream's listpack.
const (
	entryDeleted    = 1
	entrySameFields = 2 // the fields are those of the master entry
)

func (d *decoder) streamID() ID {
	ms := d.length()
	return ID{ms, d.length()}
}

// rawID reads an ID as in keys: big-endian, so that they sort by bytes.
func (d *decoder) rawID() ID { return parseRawID(d.full(make([]byte, 16))) }

func parseRawID(b []byte) ID {
	return ID{binary.BigEndian.Uint64(b), binary.BigEndian.Uint64(b[8:])}
}

func (d *decoder) stream(typ byte) *Stream {
	s := &Stream{}
	d.elements(&Value{Kind: Streams, Stream: s}, func() { d.streamNode(s) })
	length := d.length()
	s.Last = d.streamID()
	s.Added = uint64(d.extent(s).count)
	if typ >= typeStreams2 {
		d.streamID() // the first entry's
		s.MaxDeleted, s.Added = d.streamID(), d.length()
	}
	d.checkStream(s, length)
	d.each(func() { s.Groups = append(s.Groups, d.group(s, typ)) })
	if typ >= typeStreams4 {
		s.IDMP = d.idmp()
	}
	return s
}

// checkStream compares the stored length and IDs with the entries. For an import a difference is
// corrected: some versions of Redis have saved a wrong length, and none checks it.
func (d *decoder) checkStream(s *Stream, length uint64) {
	all := d.extent(s)
	n := all.count
	past := n > 0 && s.Last.Less(all.last)
	switch {
	case d.lenient:
		if past {
			s.Last = all.last
		}
		s.Added = max(s.Added, uint64(n))
	case length != uint64(n):
		d.fail("stream of %d entries, not %d", n, length)
	case past:
		d.fail("stream whose last ID is not the last")
	case s.Added < uint64(n):
		d.fail("stream of %d entries ever", s.Added)
	}
}

// streamNode reads an ID and a listpack of entries, whose IDs are relative to it.
func (d *decoder) streamNode(s *Stream) {
	key := d.blob()
	if len(key) != 16 {
		d.flawed(bad("stream node with a key of %d bytes", len(key)))
	}
	elems := d.unpack(listpack.unpack, nil)
	if d.err != nil || d.flaw != nil {
		return
	}
	r := nodeReader{elems: elems, last: d.extent(s).last, lenient: d.lenient}
	if r.entries(s, parseRawID(key)); r.bad || len(r.elems) > 0 {
		d.flawed(bad("stream node that does not end where it should"))
	}
}

// A nodeReader reads the elements of a stream's listpack.
type nodeReader struct {
	elems   []string
	last    ID   // of the previous entry
	lenient bool // ignores the number of entries in the master entry
	bad     bool
}

func (r *nodeReader) take(n int64) []string {
	if n < 0 || n > int64(len(r.elems)) {
		r.bad, r.elems = true, nil
		return nil
	}
	elems := r.elems[:n]
	r.elems = r.elems[n:]
	return elems
}

func (r *nodeReader) int() int64 {
	elems := r.take(1)
	if elems == nil {
		return 0
	}
	n, err := strconv.ParseInt(elems[0], 10, 64)
	r.bad = r.bad || err != nil
	return n
}

// entries reads the master entry, which has the number of entries and their usual fields, and then
// the entries.
func (r *nodeReader) entries(s *Stream, master ID) {
	count, deleted := r.int(), r.int()
	fields := r.take(r.int())
	r.int() // ends the master entry
	if !r.lenient && (count < 0 || deleted < 0 || count > int64(len(r.elems)) || deleted > int64(len(r.elems))) {
		r.bad = true
	}
	live := int64(0)
	for seen := int64(0); r.more(count + deleted - seen); seen++ {
		e, gone := r.entry(master, fields)
		if gone || r.bad {
			continue
		}
		live++
		r.bad, r.last = !r.last.Less(e.ID), e.ID
		s.Entries = append(s.Entries, e)
	}
	r.bad = r.bad || live != count && !r.lenient
}

// more reports whether there is another entry. left is how many there should be.
func (r *nodeReader) more(left int64) bool {
	if r.lenient {
		left = int64(len(r.elems))
	}
	return left > 0 && !r.bad
}

func (r *nodeReader) entry(master ID, fields []string) (e Entry, deleted bool) {
	flags := r.int()
	e.ID = ID{master.Ms + uint64(r.int()), master.Seq + uint64(r.int())}
	parts := int64(3)
	if flags&entrySameFields != 0 {
		values := r.take(int64(len(fields)))
		parts += int64(len(values))
		for i, v := range values {
			e.Fields = append(e.Fields, fields[i], v)
		}
	} else {
		n := r.int()
		if n < 0 || n > int64(len(r.elems)) {
			r.bad = true
			return e, false
		}
		e.Fields = r.take(2 * n)
		parts += 1 + 2*n
	}
	if back := r.int(); back != parts || len(e.Fields) == 0 {
		r.bad = true
	}
	return e, flags&entryDeleted != 0
}

func (d *decoder) group(s *Stream, typ byte) Group {
	g := Group{Name: d.string(), Last: d.streamID()}
	g.Read = s.estimate(g.Last, d.extent(s))
	if typ >= typeStreams2 {
		g.Read = int64(d.length())
	}
	at := map[ID]int{}
	d.each(func() {
		p := Pending{ID: d.rawID(), Delivered: int64(d.fixed64()), Count: d.length(), Consumer: NoConsumer}
		if n := len(g.Pending); n > 0 && !g.Pending[n-1].ID.Less(p.ID) {
			d.flawed(bad("group %q whose pending entries are out of order", g.Name))
		}
		at[p.ID] = len(g.Pending)
		g.Pending = append(g.Pending, p)
	})
	d.each(func() { d.consumer(&g, at, typ) })
	if typ >= typeStreams5 {
		d.each(func() { d.released(&g, at) })
	}
	for i := range g.Pending {
		p := &g.Pending[i]
		switch _, unreleased := at[p.ID]; {
		case p.Consumer >= 0 || !unreleased:
		case d.lenient:
			g.Adopt(p)
		default:
			d.fail("group %q with a pending entry of no consumer", g.Name)
		}
	}
	return g
}

// released reads the ID of a released entry, and removes it from at.
func (d *decoder) released(g *Group, at map[ID]int) {
	id := d.rawID()
	if i, ok := at[id]; !ok || g.Pending[i].Consumer != NoConsumer {
		d.flawed(bad("group %q with a released entry that is not pending, or has a consumer", g.Name))
	}
	delete(at, id)
	g.Released = append(g.Released, id)
}

// Downgrade removes from a stream what Redis 7.2 and Valkey cannot hold: its IDMP state is dropped,
// and its released entries are adopted. It reports whether that loses anything.
func (s *Stream) Downgrade() (lost bool) {
	lost, s.IDMP = s.IDMP.Used(), IDMP{}
	for i := range s.Groups {
		g := &s.Groups[i]
		for j := range g.Pending {
			if p := &g.Pending[j]; p.Consumer == NoConsumer {
				g.Adopt(p)
				lost = true
			}
		}
		g.Released = nil
	}
	return lost
}

// form returns the oldest type that holds all of a stream, and the version of the format that has it.
func (s *Stream) form() (typ byte, version uint16) {
	active := false
	for i := range s.Groups {
		if len(s.Groups[i].Released) > 0 {
			return typeStreams5, releasedVersion
		}
		active = active || slices.ContainsFunc(s.Groups[i].Consumers, func(c Consumer) bool { return c.Active != c.Seen })
	}
	switch {
	case s.IDMP.Duration != 0:
		return typeStreams4, idmpVersion
	case active:
		return typeStreams3, activeVersion
	}
	return typeStreams2, writtenVersion
}

// Adopt gives a pending entry without a consumer, as XNACK leaves it, the first one of the group, or a
// new one. Redis has a form for such entries from 8.8 on.
func (g *Group) Adopt(p *Pending) {
	if len(g.Consumers) == 0 {
		g.Consumers = []Consumer{{Name: "nacked", Seen: p.Delivered, Active: -1}}
	}
	p.Consumer = 0
}

// estimate returns how many entries a group has read. Redis 7.0 estimates it in the same way for a
// stream of an older version.
func (s *Stream) estimate(last ID, all extent) int64 {
	n := all.count
	switch {
	case n == 0:
		return 0
	case last == s.Last:
		return int64(n)
	case last.Less(all.first):
		return 0
	case last == all.first:
		return 1
	}
	return UnknownRead
}

// consumer reads a consumer and the IDs of its pending entries. The entries themselves are the
// group's.
func (d *decoder) consumer(g *Group, at map[ID]int, typ byte) {
	c := Consumer{Name: d.string(), Seen: int64(d.fixed64())}
	c.Active = c.Seen
	if typ >= typeStreams3 {
		c.Active = int64(d.fixed64())
	}
	d.each(func() {
		id := d.rawID()
		if i, ok := at[id]; ok && g.Pending[i].Consumer < 0 {
			g.Pending[i].Consumer = len(g.Consumers)
		} else {
			d.flawed(bad("consumer %q with a pending entry that is not the group's, or another's", c.Name))
		}
	})
	g.Consumers = append(g.Consumers, c)
}

package rdb

import "math"

// NextInParts is Next for values that may not fit in memory. While it reads a list, set, hash,
// sorted set or stream, it keeps calling take with the elements so far and their uncompressed size
// in the file. If take returns true, it owns them, and the Reader starts a new part.
//
// The returned key has the elements that were not taken, which may be none, and for a stream
// everything besides its entries. After an error, the parts that were taken must be discarded.
func (r *Reader) NextInParts(take func(part Key, size int) bool) (*Key, error) {
	r.d.split.take = take
	defer func() { r.d.split = splitter{} }()
	return r.Next()
}

// A splitter hands out a value in parts while it is decoded. The zero value never does.
type splitter struct {
	take    func(part Key, size int) bool
	key     *Key
	start   uint64 // of the current part; see decoder.consumed
	entries extent // of a stream, in earlier parts
}

// begin starts the value of a key.
func (s *splitter) begin(k *Key, at uint64) { s.key, s.start, s.entries = k, at, extent{} }

// consumed counts the bytes that were read, and those that decompression produced.
func (d *decoder) consumed() uint64 { return d.pos + d.inflated }

// elements is each for a function that adds elements to v.
func (d *decoder) elements(v *Value, add func()) {
	d.each(func() {
		if add(); d.split.take != nil && d.err == nil {
			d.offer(v)
		}
	})
}

// offer removes the elements from v if the splitter's caller takes them, or if the value is
// damaged and nobody will want them.
func (d *decoder) offer(v *Value) {
	if n := len(v.Scores); n > 0 {
		d.checkScore(v.Scores[n-1])
	}
	part := *d.split.key
	part.Value = *v
	if v.Stream != nil {
		part.Value.Stream = &Stream{Entries: v.Stream.Entries}
	}
	if d.flaw == nil && !d.split.take(part, int(min(d.consumed()-d.split.start, math.MaxInt32))) {
		return
	}
	d.split.start, d.held = d.consumed(), 0
	v.Elems, v.Scores, v.Deadlines = nil, nil, nil
	if v.Stream != nil {
		d.split.entries = d.extent(v.Stream)
		v.Stream.Entries = nil
	}
}

// An extent describes the entries of a stream.
type extent struct {
	count       int
	first, last ID
}

// extent describes all entries of s that were read, including those of earlier parts.
func (d *decoder) extent(s *Stream) extent {
	all := d.split.entries
	if n := len(s.Entries); n > 0 {
		if all.count == 0 {
			all.first = s.Entries[0].ID
		}
		all.count, all.last = all.count+n, s.Entries[n-1].ID
	}
	return all
}

package value

import "math"

// An image is an encoding that has stubs where the canonical one has their records. It is valid
// only together with its segments, which it names by their place in a list. It differs like this:
//
//	stub     segment(v) offset(v) size(v)
//	chunks   { 0 n(v) elements | 1 n(v) bytes(v) stub [last ID] }    of lists and streams
//	string   0 string(s) | 1 stub [hash(8)]                          members of sorted sets, values of hashes

// WriteImage has e write an image that refers to these segments, which must include those of all
// stubs.
func (e *Encoder) WriteImage(segments []*Segment) {
	e.segments = make(map[*Segment]int, len(segments))
	for i, s := range segments {
		e.segments[s] = i
	}
}

// Image reports whether e writes an image.
func (e *Encoder) Image() bool { return e.segments != nil }

// Stub writes a stub into an image.
func (e *Encoder) Stub(s Stub) {
	place, ok := e.segments[s.Segment]
	if !ok {
		panic("a stub points to a segment that the image does not list")
	}
	e.Uvarint(uint64(place))
	e.Uvarint(uint64(s.Offset))
	e.Uvarint(uint64(s.Size))
}

// mark writes into an image whether the next part is cold.
func (e *Encoder) mark(cold bool) {
	switch {
	case !e.Image():
	case cold:
		e.Byte(1)
	default:
		e.Byte(0)
	}
}

// run writes a cold chunk, or in an image the head of a resident one with n elements.
func (e *Encoder) run(r *coldRun, n int) {
	e.mark(r != nil)
	if e.Image() {
		e.Uvarint(uint64(n))
	}
	switch {
	case r == nil:
	case e.Image():
		e.Uvarint(uint64(r.bytes))
		e.Stub(r.Stub)
	default:
		r.CopyTo(e)
	}
}

// maybeCold writes a string, which is cold unless c is nil.
func (e *Encoder) maybeCold(s string, c *coldString) {
	e.mark(c != nil)
	switch {
	case c == nil:
		e.String(s)
	case e.Image():
		e.Stub(c.Stub)
	default:
		e.Uvarint(uint64(c.Size))
		c.CopyTo(e)
	}
}

// A listing has the segments that an image refers to.
type listing struct {
	inOrder []*Segment
	ids     map[uint64]bool
}

// ReadImage has d read an image that refers to these segments.
func (d *Decoder) ReadImage(segments []*Segment) {
	d.segments = &listing{segments, make(map[uint64]bool, len(segments))}
	for _, s := range segments {
		d.segments.ids[s.ID] = true
	}
}

// Image reports whether d reads an image.
func (d *Decoder) Image() bool { return d.segments != nil }

// Stub reads a stub from an image.
func (d *Decoder) Stub() Stub {
	place, offset, size := d.Uvarint(), d.Uvarint(), d.Uvarint()
	if place >= uint64(len(d.segments.inOrder)) || offset > math.MaxUint32 || size > math.MaxUint32 {
		d.Fail("stub that points nowhere")
		return Stub{}
	}
	return Stub{d.segments.inOrder[place], uint32(offset), uint32(size)}
}

// Lists reports whether the image refers to a segment.
func (d *Decoder) Lists(id uint64) bool { return d.segments.ids[id] }

func (d *Decoder) marked() bool { return d.Image() && d.Byte() != 0 }

// run reads the head of the next chunk, of a value that has so many elements left. The canonical
// encoding has no chunks, so there all that are left follow.
func (d *Decoder) run(left uint64) (r *coldRun, n uint64) {
	if !d.Image() {
		return nil, left
	}
	cold := d.marked()
	if n = d.Uvarint(); n == 0 || n > min(left, maxChunk) {
		d.Fail("chunk of %d elements", n)
	}
	if cold {
		r = &coldRun{n: int(n), bytes: int(d.Uvarint()), Stub: d.Stub()}
	}
	if d.Err != nil {
		return nil, left
	}
	return r, n
}

// maybeCold reads what Encoder.maybeCold wrote.
func (d *Decoder) maybeCold() (string, *coldString) {
	if !d.marked() {
		return d.String(), nil
	}
	if c := (&coldString{Stub: d.Stub()}); d.Err == nil {
		return "", c
	}
	return "", nil
}

// A Blob is a string that belongs to no container, and may be cold.
type Blob struct {
	s    string
	cold *coldString
}

// NewBlob returns a blob with a copy of b. It is cold unless w is nil.
func NewBlob(b []byte, w *Spiller) Blob {
	if w == nil {
		return Blob{s: string(b)}
	}
	return Blob{cold: &coldString{Stub: w.Store.Put(b)}}
}

// String returns the bytes of the blob. It is meant to be read once, so they are not cached.
func (b Blob) String() string {
	if b.cold != nil {
		return b.cold.Load(false, decodeString).(string)
	}
	return b.s
}

// Len returns the number of bytes.
func (b Blob) Len() int { return lengthOf(b.s, b.cold) }

// Stub returns the blob's stub, if it is cold.
func (b Blob) Stub() (s Stub, cold bool) {
	if b.cold == nil {
		return s, false
	}
	return b.cold.Stub, true
}

// Encode writes what Encoder.String writes of the same bytes, unless e writes an image.
func (b Blob) Encode(e *Encoder) { e.maybeCold(b.s, b.cold) }

// DecodeBlob reads what Encode wrote. The blob is cold unless w is nil.
func DecodeBlob(d *Decoder, w *Spiller) Blob {
	s, c := d.maybeCold()
	if c == nil && w != nil && d.Err == nil {
		return Blob{cold: w.putString(s, 0)}
	}
	return Blob{s, c}
}

// lengthOf returns the length of a string, which is cold unless c is nil.
func lengthOf(s string, c *coldString) int {
	if c != nil {
		return int(c.Size)
	}
	return len(s)
}

package value

import (
	"bytes"
	"math"
)

// A Spiller moves parts of values to a ColdStore, a bounded amount at a time.
type Spiller struct {
	Store ColdStore
	// Resident says whether to spill resident parts.
	Resident bool
	// Sparse reports whether the records of a segment are to be copied to a new one, so that it can
	// be deleted. It may be nil.
	Sparse func(*Segment) bool
	// Left is how much work may still be done, in bytes written or their equivalent.
	Left int
	// Lane chooses the store's lane for a value of some revision. It may be nil.
	Lane func(rev uint64) int

	lane    int // of the record that is being stored
	record  bytes.Buffer
	encoder *Encoder
}

// VisitWork is the work of looking at a key or a part, in the unit of Spiller.Left.
const VisitWork = 64

// A spillable is a container whose parts can be cold.
type spillable interface {
	Container
	spill(w *Spiller, cursor uint64) (next uint64, done bool)
	eachStub(f func(Stub))
}

// Spill works on a container that the caller may change, until it is done or Left is used up. The
// cursor is 0, or what the last call returned. If the container has changed since, parts may be
// passed over.
func (w *Spiller) Spill(c Container, cursor uint64) (next uint64, done bool) {
	if c, ok := c.(spillable); ok {
		return c.spill(w, cursor)
	}
	return 0, true
}

// Put stores what encode writes.
func (w *Spiller) Put(encode func(*Encoder)) Stub { return w.putEncoded(0, encode) }

// PutValue is Put for the whole value of a key that was last written at a revision.
func (w *Spiller) PutValue(rev uint64, encode func(*Encoder)) Stub {
	if w.Lane != nil {
		w.lane = w.Lane(rev)
	}
	s := w.Put(encode)
	w.lane = 0
	return s
}

// putEncoded is Put for a record of at most about so many bytes.
func (w *Spiller) putEncoded(size int, encode func(*Encoder)) Stub {
	if w.encoder == nil {
		w.encoder = newRecordEncoder(&w.record)
	}
	return w.store(size, func() {
		encode(w.encoder)
		_ = w.encoder.Flush() // a bytes.Buffer does not fail
	})
}

// putString stores the bytes of a string.
func (w *Spiller) putString(s string, hash uint64) *coldString {
	return &coldString{w.store(len(s), func() { w.record.WriteString(s) }), hash}
}

// longRecord is the size from which a record is written straight into the store's memory.
const longRecord = 4 << 20

// store stores what fill writes to w.record.
func (w *Spiller) store(size int, fill func()) (s Stub) {
	if b, ok := w.Store.(builder); ok && size >= longRecord {
		w.record = *bytes.NewBuffer(b.NewRecord(size))
		fill()
		s, w.record = b.Adopt(w.record.Bytes()), bytes.Buffer{}
	} else {
		fill()
		s = w.putInLane(w.record.Bytes())
	}
	if w.record.Reset(); w.record.Cap() > 4*maxRun {
		w.record = bytes.Buffer{}
	}
	w.Left -= int(s.Size) + VisitWork
	return s
}

func (w *Spiller) putInLane(record []byte) Stub {
	if w.lane != 0 {
		if store, ok := w.Store.(sorter); ok {
			return store.PutIn(w.lane, record)
		}
	}
	return w.Store.Put(record)
}

// Moves reports whether a record is in a sparse segment.
func (w *Spiller) Moves(s Stub) bool { return w.Sparse != nil && w.Sparse(s.Segment) }

// Move returns the address of a new copy of a record.
func (w *Spiller) Move(s Stub) Stub {
	return w.store(int(s.Size), func() { s.Segment.Store.Read(s, func(record []byte) { w.record.Write(record) }) })
}

// wantsString reports whether a string, which is cold unless c is nil, is to get a new stub.
func (w *Spiller) wantsString(s string, c *coldString) bool {
	if c != nil {
		return w.Moves(c.Stub)
	}
	return w.Resident && len(s) >= MinColdString
}

// A tailSpiller spills a list or stream while it is decoded.
type tailSpiller struct {
	of    spillable
	w     *Spiller // nil until the Watcher asks for it
	page  int      // those before it are cold
	bytes int      // added since the last spill
}

// added notes an element of so many bytes. The last chunk has inChunk elements now.
func (t *tailSpiller) added(d *Decoder, bytes, inChunk, pages int) {
	if w := d.grown(t.of, bytes); w != nil {
		t.w = w
	}
	// A chunk that is spilled too early would be loaded again for the next element.
	if t.bytes += bytes; t.w != nil && (inChunk == maxChunk || t.bytes >= 8*maxRun) {
		t.w.Left = math.MaxInt
		t.of.spill(t.w, uint64(t.page))
		t.page, t.bytes = pages-1, 0
	}
}

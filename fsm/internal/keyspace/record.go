package keyspace

import (
	"encoding/binary"

	"github.com/trivetdb/trivet/fsm/value"
	"github.com/trivetdb/trivet/resp"
)

// A record is a key with its metadata, and with a short string or a stub. It names its segment by ID, so it means
// the same wherever it is stored:
//
//	record   name(s) form [deadline(v)] revision(v) ( string(s) | segment(8) offset(v) size(v) bytes(v) length(v) )
//
// The form is the kind in the encoding, with coldForm and dueForm. Its slices share the memory of a block.
type record struct {
	name, text []byte
	form       Kind // without the flags
	at         int64
	rev        uint64

	cold                        bool
	segment                     uint64
	offset, size, bytes, length uint32
}

const dueForm = 0x40

// recordOf returns the record of an object that is packable. Buf takes its strings.
func recordOf(o *Object, buf *[]byte) record {
	*buf = append(append((*buf)[:0], o.Key...), o.Str...)
	r := record{name: (*buf)[:len(o.Key)], text: (*buf)[len(o.Key):], form: o.Kind, at: o.ExpireAt(), rev: o.Rev}
	if c := o.cold(); c != nil {
		r.form, r.bytes, r.length = c.form, c.bytes, c.length
		r.point(c.Stub)
	}
	return r
}

// point has a record refer to a stub.
func (r *record) point(s value.Stub) {
	r.cold, r.text, r.segment, r.offset, r.size = true, nil, s.Segment.ID, s.Offset, s.Size
}

func (r *record) stub(segments value.Directory) value.Stub {
	return value.Stub{Segment: segmentOf(segments, r.segment), Offset: r.offset, Size: r.size}
}

func (r *record) append(b []byte) []byte {
	b = append(binary.AppendUvarint(b, uint64(len(r.name))), r.name...)
	form := r.form
	if r.cold {
		form |= coldForm
	}
	if r.at == 0 {
		b = append(b, byte(form))
	} else {
		b = binary.AppendUvarint(append(b, byte(form|dueForm)), uint64(r.at))
	}
	if b = binary.AppendUvarint(b, r.rev); !r.cold {
		return append(binary.AppendUvarint(b, uint64(len(r.text))), r.text...)
	}
	b = binary.LittleEndian.AppendUint64(b, r.segment)
	for _, n := range [...]uint32{r.offset, r.size, r.bytes, r.length} {
		b = binary.AppendUvarint(b, uint64(n))
	}
	return b
}

// parse reads the record at the start of b, and returns its length, or 0 if b ends too early.
func (r *record) parse(b []byte) int {
	f := fields{rest: b}
	*r = record{name: f.string()}
	form := f.form()
	if r.form, r.cold = form&^(coldForm|dueForm), form&coldForm != 0; form&dueForm != 0 {
		r.at = int64(f.number())
	}
	if r.rev = f.number(); !r.cold {
		r.text = f.string()
	} else if id := f.take(8); id != nil {
		r.segment = binary.LittleEndian.Uint64(id)
		r.offset, r.size, r.bytes, r.length = uint32(f.number()), uint32(f.number()), uint32(f.number()), uint32(f.number())
	}
	if f.short {
		return 0
	}
	return len(b) - len(f.rest)
}

// fields reads the fields of a record.
type fields struct {
	rest  []byte
	short bool
}

func (f *fields) number() uint64 {
	n, length := binary.Uvarint(f.rest)
	f.rest, f.short = f.rest[max(length, 0):], f.short || length <= 0
	return n
}

func (f *fields) take(n uint64) (b []byte) {
	if n > uint64(len(f.rest)) {
		f.short = true
		return nil
	}
	b, f.rest = f.rest[:n], f.rest[n:]
	return b
}

func (f *fields) string() []byte { return f.take(f.number()) }

func (f *fields) form() Kind {
	if b := f.take(1); b != nil {
		return Kind(b[0])
	}
	return 0
}

// object returns a new object with the contents of a record. It shares no memory with the block, or each name that
// something remembers would keep a whole block alive. Its epoch is 0; see Object.packed.
func (r *record) object(segments value.Directory) *Object {
	o := &Object{Key: string(r.name), Kind: r.form.plain(), Rev: r.rev}
	if o.Due = DueAt(r.at, o.Key); r.cold {
		o.hold(&coldValue{Stub: r.stub(segments), bytes: r.bytes, length: r.length, form: r.form})
	} else {
		o.Str = string(r.text)
	}
	return o
}

// sizes returns those of the record's key and object.
func (r *record) sizes() (z sizes) {
	if r.cold {
		z.weighCold(r.form.plain(), int(r.bytes), int(r.length))
	} else {
		z.weighString(len(r.text))
	}
	z.weighKey(resp.Shared(r.name), r.at != 0, true)
	z.add(new(keySizes(len(r.name))))
	return z
}

// deadline returns that of a record that expires. Its key shares the memory of the record.
func (r *record) deadline() value.Deadline { return value.Deadline{At: r.at, Key: resp.Shared(r.name)} }

// evictable reports whether the record has a string that is worth a stub.
func (r *record) evictable() bool { return len(r.text) >= MinColdShort }

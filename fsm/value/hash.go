package value

import "strings"

// A Hash maps fields to values. A small one is in the order in which its fields came.
type Hash struct{ Dict[string] }

// NewHash returns an empty hash.
func NewHash(epoch uint64) *Hash { return &Hash{Dict[string]{epoch: epoch}} }

func (h *Hash) Clone(epoch uint64) Container { return &Hash{h.copy(epoch)} }

// A Field is a field of a hash whose value is not loaded yet. It must not be kept when the hash changes.
type Field struct {
	e    Entry[string]
	flat bool // its strings are parts of a leaf
}

func (f Field) kept(s string) string {
	if f.flat {
		return strings.Clone(s)
	}
	return s
}

// Name returns the name of the field.
func (f Field) Name() string { return f.kept(f.e.Key) }

// Len returns the length of the value.
func (f Field) Len() int { return lengthOf(f.e.Val, f.e.cold) }

// Value returns the value, and loads it if it is cold.
func (f Field) Value() string {
	if f.e.cold != nil {
		return f.e.cold.load()
	}
	return f.kept(f.e.Val)
}

// Field returns the field of that name, if there is one.
func (h *Hash) Field(name string) (Field, bool) {
	if _, val, ok := h.flat.find(name); ok {
		return Field{Entry[string]{Key: name, Val: val}, true}, true
	}
	if e := h.find(name); e != nil {
		return Field{e: *e}, true
	}
	return Field{}, false
}

// Fields calls yield with all fields in the order of Each, until it returns false.
func (h *Hash) Fields(yield func(Field) bool) {
	h.each(func(e *Entry[string]) bool { return yield(Field{*e, h.isFlat()}) })
}

// PutField is Put for a field of another hash. A cold value stays cold.
func (h *Hash) PutField(f Field) bool {
	if f.flat {
		return h.put(f.e.copied())
	}
	return h.put(f.e)
}

// Sizes calls f with the sizes of the first n fields and of their values.
func (h *Hash) Sizes(n int, f func(key, val int)) {
	h.each(func(e *Entry[string]) bool {
		f(len(e.Key), lengthOf(e.Val, e.cold))
		n--
		return n > 0
	})
}

func (h *Hash) Encode(e *Encoder) { h.encode(e, h.form()) }

// DecodeHash reads what Encode wrote.
func DecodeHash(d *Decoder, epoch uint64) Container {
	h := NewHash(epoch)
	form := d.Byte()
	if form != formSmall && form != formLarge {
		d.Fail("hash of form %d", form)
	}
	h.decode(d, h, form, MaxSmall)
	return h
}

func (h *Hash) Check() error {
	if err := h.check(MaxSmall); err != nil {
		return err
	}
	return checkBytes(h.taken, h.Size(), h.Sizes)
}

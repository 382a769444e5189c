package value

// A Hash maps fields to values. A small one is in the order in which its fields came.
type Hash struct{ Dict[string] }

// NewHash returns an empty hash.
func NewHash(epoch uint64) *Hash { return &Hash{Dict[string]{epoch: epoch}} }

func (h *Hash) Clone(epoch uint64) Container { return &Hash{h.copy(epoch)} }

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

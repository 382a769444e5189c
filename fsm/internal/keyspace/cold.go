package keyspace

import (
	"math"

	"github.com/trivetdb/trivet/fsm/value"
)

// A coldValue stands in for a string or a small container that was evicted as a whole. Its record is
// the value's canonical encoding.
type coldValue struct {
	box any // itself, which saves each cold key an allocation
	value.Stub
	bytes, length uint32 // of the value
	form          Kind   // its kind in the encoding
}

// coldForm marks the kind of a cold value in an image, where its sizes and its stub follow.
const coldForm = 0x80

// hold has o hold a cold value. O must not be shared.
func (o *Object) hold(c *coldValue) {
	c.box = c
	o.Str, o.box = "", &c.box
	o.epoch[2] |= coldBit
}

// cold returns the cold value that o holds, or nil.
func (o *Object) cold() *coldValue {
	c, _ := o.Held().(*coldValue)
	return c
}

// load returns an object with the value and nothing else. It may be shared; keep says whether it
// stays cached.
func (c *coldValue) load(keep bool) *Object {
	return c.Load(keep, func(record []byte) any {
		d := value.NewLoadDecoder(record)
		o := &Object{Kind: c.form}
		decodeValue(d, o, 0) // no epoch is older, so a clone copies what it changes
		d.EndRecord()
		return o
	}).(*Object)
}

// CloneUnloaded is Clone, but a cold value stays cold. The result may be stored, but not edited.
func (o *Object) CloneUnloaded(epoch uint64) *Object {
	if o.cold() != nil {
		same := *o
		same.epoch, same.flags = stampOf(epoch), o.flags&^dirty
		same.epoch[2] |= coldBit
		return &same
	}
	return o.Clone(epoch)
}

// newColdValue stores the value of a resident object.
func newColdValue(w *value.Spiller, o *Object) *coldValue {
	form := o.Form()
	stub := w.PutValue(o.Rev, func(e *value.Encoder) { EncodeValue(e, o, form) })
	return &coldValue{Stub: stub, bytes: uint32(o.Bytes()), length: uint32(o.Length()), form: form}
}

// evictsWhole reports whether o is resident, and of a kind and size that is evicted as a whole.
func (o *Object) evictsWhole() bool {
	switch {
	case o.cold() != nil || o.Kind == Classic || o.FieldsExpire():
		return false
	case o.Kind < Classic: // a string in parts is evicted by page
		return o.Bytes() >= value.MinColdString && (o.box == nil || o.Bytes() <= value.PageSize)
	}
	return o.Bytes() <= MaxWhole
}

func (c *coldValue) encode(e *value.Encoder) {
	if !e.Image() {
		c.CopyTo(e)
		return
	}
	e.Uvarint(uint64(c.bytes))
	e.Uvarint(uint64(c.length))
	e.Stub(c.Stub)
}

// mayBeCold reports whether a value of this kind in the encoding can be cold as a whole.
func (k Kind) mayBeCold() bool {
	return k == String || k >= List && k <= kindProducedStream && k != kindExpiringHash
}

func decodeColdValue(d *value.Decoder, form Kind) *coldValue {
	bytes, length := d.Uvarint(), d.Uvarint()
	if !form.mayBeCold() || max(bytes, length) > math.MaxUint32 {
		d.Fail("cold value of kind %d", form)
	}
	return &coldValue{Stub: d.Stub(), bytes: uint32(bytes), length: uint32(length), form: form}
}

// Uncached returns an object with the value of o, and keeps a cold one out of the cache.
func (o *Object) Uncached() *Object {
	if c := o.cold(); c != nil {
		return c.load(false)
	}
	return o
}

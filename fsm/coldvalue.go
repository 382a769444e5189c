package fsm

import (
	"math"

	"github.com/trivetdb/trivet/fsm/value"
)

// A coldValue stands in for a string or a small container that was evicted as a whole. Its record is
// the value's canonical encoding. An object that holds one has epoch 0, so that the first write clones
// it, which loads the value.
type coldValue struct {
	box any // itself, which saves each cold key an allocation
	value.Stub
	bytes, length uint32 // of the value
	form          kind   // its kind in the encoding
}

// coldForm marks the kind of a cold value in an image, where its sizes and its stub follow.
const coldForm = 0x80

// hold has o hold a cold value. O must not be shared.
func (o *object) hold(c *coldValue) {
	c.box = c
	o.str, o.box, o.epoch = "", &c.box, stamp{}
}

// cold returns the cold value that o holds, or nil.
func (o *object) cold() *coldValue {
	c, _ := o.held().(*coldValue)
	return c
}

// load returns an object with the value and nothing else. It may be shared; keep says whether it
// stays cached.
func (c *coldValue) load(keep bool) *object {
	return c.Load(keep, func(record []byte) any {
		d := value.NewRecordDecoder(record)
		o := &object{kind: c.form}
		decodeValue(d, o, 0) // no epoch is older, so a clone copies what it changes
		d.EndRecord()
		return o
	}).(*object)
}

// cloneUnloaded is clone, but a cold value stays cold. The result must not be edited; see putClone.
func (o *object) cloneUnloaded(epoch uint64) *object {
	if o.cold() != nil {
		same := *o
		same.dirty = false
		return &same
	}
	return o.clone(epoch)
}

// putClone is put for what cloneUnloaded has returned.
func (tx *Tx) putClone(key []byte, o *object) *object {
	kept := tx.put(key, o)
	if kept.cold() != nil {
		kept.epoch = stamp{}
	}
	return kept
}

// newColdValue stores the value of a resident object.
func newColdValue(w *value.Spiller, o *object) *coldValue {
	form := o.form()
	stub := w.Put(func(e *value.Encoder) { encodeValue(e, o, form) })
	return &coldValue{Stub: stub, bytes: uint32(o.bytes()), length: uint32(o.length()), form: form}
}

// evictsWhole reports whether o is resident, and of a kind and size that is evicted as a whole.
func (o *object) evictsWhole() bool {
	switch {
	case o.cold() != nil || o.kind == kindClassic || o.fieldsExpire():
		return false
	case o.kind < kindClassic:
		return o.bytes() >= value.MinColdString
	}
	return o.bytes() <= maxWhole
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

func decodeColdValue(d *value.Decoder, form kind) *coldValue {
	bytes, length := d.Uvarint(), d.Uvarint()
	if _, ok := containerKinds[form]; !ok && form != kindString || form == kindExpiringHash || max(bytes, length) > math.MaxUint32 {
		d.Fail("cold value of kind %d", form)
	}
	return &coldValue{Stub: d.Stub(), bytes: uint32(bytes), length: uint32(length), form: form}
}

// EachStub calls f with all stubs of the view, in no particular order.
func (f *Frozen) EachStub(do func(value.Stub)) {
	for db := range f.dbs {
		if f.dbs[db].cold == 0 {
			continue
		}
		for at := range f.dbs[db].shards {
			f.dbs[db].shards[at].all(func(o *object) {
				switch v := o.held().(type) {
				case *coldValue:
					do(v.Stub)
				case value.Container:
					value.EachStub(v, do)
				}
			})
		}
	}
	if f.loading != nil {
		for _, part := range f.loading.parts {
			if stub, cold := part.Stub(); cold {
				do(stub)
			}
		}
	}
}

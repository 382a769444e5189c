package keyspace

import (
	"fmt"

	"github.com/trivetdb/trivet/fsm/internal/level"
	"github.com/trivetdb/trivet/fsm/num"
	"github.com/trivetdb/trivet/fsm/value"
	"github.com/trivetdb/trivet/resp"
)

// keysMark is that of a database's loose keys; see encodeNumber.
const keysMark = 1

// EncodeKeys writes each database that has keys, after a mark with its number.
func (f *View) EncodeKeys(e *value.Encoder) {
	n := 0
	for db, k := range f.DBs.All {
		size, objects := k.Size, k.All()
		if e.Image() && k.packedKeys() > 0 {
			if k.pagedKeys() > 0 {
				k.encodePaged(e, db)
			}
			k.encodeBlocks(e, db)
			size, objects = size-k.packedKeys(), k.walk(func(sh *shard) []*Object { return sortedObjects(sh.size, sh.all) })
		}
		if size == 0 {
			continue
		}
		encodeNumber(e, keysMark, db)
		e.Uvarint(uint64(size))
		for o := range objects {
			if n++; n%1024 == 0 && e.Failed() { // a cancelled view must be released soon
				return
			}
			e.String(o.Key)
			if l, ok := o.Held().(*value.LongString); ok && e.Image() && level.PagedStrings.On(f.level) {
				encodeHead(e, o, kindPagedString)
				l.EncodePages(e)
			} else {
				EncodeObject(e, o)
			}
		}
	}
}

// Form returns the kind in the encoding. Streams with groups or producers have their own, and so have
// hashes with fields that expire. Versions that do not know these stop there, and do not lose a part
// of the value.
func (o *Object) Form() Kind {
	switch v := o.Held().(type) {
	case *coldValue:
		return v.form
	case *value.ExpiringHash:
		return kindExpiringHash
	case *value.Stream:
		if v.Producers.Has() {
			return kindProducedStream
		}
		if v.Groups.Len() > 0 {
			return kindGroupedStream
		}
	}
	return o.Kind
}

// EncodeObject writes an object without its key.
func EncodeObject(e *value.Encoder, o *Object) {
	form, cold := o.Form(), o.cold()
	if cold != nil && e.Image() {
		form |= coldForm
	}
	if encodeHead(e, o, form); cold != nil {
		cold.encode(e)
	} else {
		EncodeValue(e, o, form)
	}
}

func encodeHead(e *value.Encoder, o *Object, form Kind) {
	e.Byte(byte(form))
	e.Fixed64(uint64(o.ExpireAt()))
	e.Uvarint(o.Rev)
}

// EncodeValue writes the value of an object that is not cold as a whole.
func EncodeValue(e *value.Encoder, o *Object, kind Kind) {
	s, _ := o.Held().(*value.Stream)
	switch o.Kind {
	case String, Integer:
		o.Text().Encode(e)
	case Classic:
		e.Value(o.Value().(resp.Value))
	default:
		o.Value().(value.Container).Encode(e)
		if kind == kindGroupedStream || kind == kindProducedStream {
			s.EncodeGroups(e)
		}
		if kind == kindProducedStream {
			s.EncodeProducers(e)
		}
	}
}

// A scratch holds the key that a Loader has just read, until Put has copied it. Garbage of the same sizes as the
// copies would lie between them, and leave gaps in the heap.
type scratch struct {
	name   []byte
	object Object
	due    value.Deadline
}

// decode reads a key and its object, which last until the next call.
func (s *scratch) decode(d *value.Decoder) ([]byte, *Object) {
	s.name = d.Into(s.name)
	s.object = Object{Kind: Kind(d.Byte())}
	if s.due.At = int64(d.Fixed64()); s.due.At != 0 {
		s.object.Due = &s.due
	}
	s.object.Rev = d.Uvarint()
	decodeForm(d, &s.object)
	return s.name, &s.object
}

// decodeForm is decodeValue for all the forms that a value may have in an image.
func decodeForm(d *value.Decoder, o *Object) {
	if form := o.Kind &^ coldForm; d.Image() && form != o.Kind {
		o.Kind = form.plain()
		o.hold(decodeColdValue(d, form))
		return
	}
	const epoch = 1 // in which a state begins, see Empty
	if o.Kind == kindPagedString && d.Image() {
		o.Kind, o.box = String, boxed(value.DecodePages(d, epoch))
	} else {
		decodeValue(d, o, epoch)
	}
}

// decodeValue reads the value of an object, whose kind is still that of the encoding.
func decodeValue(d *value.Decoder, o *Object, epoch uint64) {
	switch o.Kind {
	case String:
		o.Str = d.String()
	case Integer:
		o.Str = d.String()
		if _, ok := num.Parse([]byte(o.Str)); !ok {
			d.Fail("bad integer")
		}
	case Classic:
		o.box = boxed(d.Value())
	default:
		if k, ok := containerKinds[o.Kind]; ok {
			o.Kind, o.box = o.Kind.plain(), boxed(k.decode(d, epoch))
		} else if d.Err == nil {
			d.Err = fmt.Errorf("value of kind %d: %w", o.Kind, level.ErrNewer)
		}
	}
}

// plain returns the kind of an object whose kind in the encoding is k.
func (k Kind) plain() Kind {
	switch k {
	case kindGroupedStream, kindProducedStream:
		return Stream
	case kindExpiringHash:
		return Hash
	}
	return k
}

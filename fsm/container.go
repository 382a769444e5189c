package fsm

import (
	"github.com/trivetdb/trivet/fsm/value"
	"github.com/trivetdb/trivet/resp"
)

// A containerKind is how to make a container, and its name for TYPE. Create is nil for a
// kind that exists only in the encoding.
type containerKind struct {
	name   string
	create func(epoch uint64) value.Container
	// decode reads what Encode wrote, and calls d.Fail for anything else.
	decode func(d *value.Decoder, epoch uint64) value.Container
}

// containerKinds has a row for each kind past kindClassic.
var containerKinds = map[kind]containerKind{
	kindList:   {"list", func(epoch uint64) value.Container { return value.NewList(epoch) }, value.DecodeList},
	kindHash:   {"hash", func(epoch uint64) value.Container { return value.NewHash(epoch) }, value.DecodeHash},
	kindSet:    {"set", func(epoch uint64) value.Container { return value.NewSet(epoch) }, value.DecodeSet},
	kindZSet:   {"zset", func(epoch uint64) value.Container { return value.NewSortedSet(epoch) }, value.DecodeSortedSet},
	kindStream: {"stream", func(epoch uint64) value.Container { return value.NewStream(epoch) }, value.DecodeStream},

	kindGroupedStream:  {"stream", nil, value.DecodeGroupedStream},
	kindExpiringHash:   {"hash", nil, value.DecodeExpiringHash},
	kindProducedStream: {"stream", nil, value.DecodeProducedStream},
}

// view returns the container of kind k at a key, or the zero C if there is none. If the
// key holds another type, fail is the WRONGTYPE error. The container must not
// be changed: a frozen view may share it.
func view[C value.Container](tx *Tx, key []byte, k kind) (c C, ok bool, fail resp.Value) {
	o := tx.get(key)
	switch {
	case o == nil || o.kind != k && tx.holdsNone(o, k):
		return c, false, resp.Nil
	case o.kind != k:
		return c, false, errWrongType
	}
	return o.val().(C), true, resp.Nil
}

// lengthAt replies with the number of elements of the container of kind k at a key. It loads nothing.
func (tx *Tx) lengthAt(key []byte, k kind) resp.Value {
	o := tx.get(key)
	switch {
	case o == nil || o.kind != k && tx.holdsNone(o, k):
		return resp.Int(0)
	case o.kind != k:
		return errWrongType
	case o.fieldsExpire():
		return resp.Int(int64(tx.hashIn(o).Size()))
	}
	return resp.Int(int64(o.length()))
}

// change returns the container of kind k at a key for changing, and creates it if needed.
// The caller must leave an element in it or call dropEmpty.
//
// The key counts as changed from then on, also for WATCH and client-side caching. So
// commands look with view first, charge for the work, and call change only when there is
// something to change.
func change[C value.Container](tx *Tx, key []byte, k kind) (c C, fail resp.Value) {
	o := tx.get(key)
	switch {
	case o == nil || o.kind != k && tx.holdsNone(o, k):
		o = tx.begin(key, o, k)
	case o.kind != k:
		return c, errWrongType
	default:
		o = tx.edit(key, o)
	}
	return o.val().(C), resp.Nil
}

// begin creates an empty container at a key. The key is missing, or holds o, an empty
// value of simpledb, whose deadline is kept.
func (tx *Tx) begin(key []byte, o *object, k kind) *object {
	made := &object{kind: k, box: boxed(containerKinds[k].create(tx.st.epoch))}
	if o != nil {
		made.due = o.due
	}
	return tx.convert(key, made)
}

// dropEmpty deletes the key if its container is empty.
func (tx *Tx) dropEmpty(key []byte) {
	if o := tx.get(key); o != nil && o.kind >= kindList && o.length() == 0 {
		tx.remove(key)
		tx.notifyDeleted(key)
	}
}

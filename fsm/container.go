package fsm

import (
	"github.com/trivetdb/trivet/fsm/internal/errs"
	"github.com/trivetdb/trivet/fsm/internal/keyspace"
	"github.com/trivetdb/trivet/fsm/value"
	"github.com/trivetdb/trivet/resp"
)

// view returns the container of kind k at a key, or the zero C if there is none. If the
// key holds another type, fail is the WRONGTYPE error. The container must not
// be changed: a frozen view may share it.
func view[C value.Container](tx *Tx, key []byte, k keyspace.Kind) (c C, ok bool, fail resp.Value) {
	o := tx.get(key)
	switch {
	case o == nil || o.Kind != k && tx.holdsNone(o, k):
		return c, false, resp.Nil
	case o.Kind != k:
		return c, false, errs.WrongType
	}
	return o.Value().(C), true, resp.Nil
}

// lengthAt replies with the number of elements of the container of kind k at a key. It loads nothing.
func (tx *Tx) lengthAt(key []byte, k keyspace.Kind) resp.Value {
	o := tx.get(key)
	switch {
	case o == nil || o.Kind != k && tx.holdsNone(o, k):
		return resp.Int(0)
	case o.Kind != k:
		return errs.WrongType
	case o.FieldsExpire():
		return resp.Int(int64(tx.hashIn(o).Size()))
	}
	return resp.Int(int64(o.Length()))
}

// change returns the container of kind k at a key for changing, and creates it if needed.
// The caller must leave an element in it or call dropEmpty.
//
// The key counts as changed from then on, also for WATCH and client-side caching. So
// commands look with view first, charge for the work, and call change only when there is
// something to change.
func change[C value.Container](tx *Tx, key []byte, k keyspace.Kind) (c C, fail resp.Value) {
	o := tx.get(key)
	switch {
	case o == nil || o.Kind != k && tx.holdsNone(o, k):
		o = tx.begin(key, o, k)
	case o.Kind != k:
		return c, errs.WrongType
	default:
		o = tx.edit(key, o)
	}
	return o.Value().(C), resp.Nil
}

// begin creates an empty container at a key. The key is missing, or holds o, an empty
// value of simpledb, whose deadline is kept.
func (tx *Tx) begin(key []byte, o *keyspace.Object, k keyspace.Kind) *keyspace.Object {
	made := keyspace.New(k, keyspace.NewContainer(k, tx.st.keys.Epoch()))
	if o != nil {
		made.Due = o.Due
	}
	return tx.convert(key, made)
}

// dropEmpty deletes the key if its container is empty.
func (tx *Tx) dropEmpty(key []byte) {
	if o := tx.get(key); o != nil && o.Kind >= keyspace.List && o.Length() == 0 {
		tx.remove(key)
		tx.notifyDeleted(key)
	}
}

package exec

import (
	"github.com/trivetdb/trivet/fsm/internal/errs"
	"github.com/trivetdb/trivet/fsm/internal/keyspace"
	"github.com/trivetdb/trivet/fsm/internal/level"
	"github.com/trivetdb/trivet/fsm/value"
	"github.com/trivetdb/trivet/resp"
)

// View returns the container of kind k at a key, or the zero C if there is none. If the
// key holds another type, fail is the WRONGTYPE error. The container must not
// be changed: a frozen view may share it.
func View[C value.Container](tx *Tx, key []byte, k keyspace.Kind) (c C, ok bool, fail resp.Value) {
	o := tx.Get(key)
	switch {
	case o == nil || o.Kind != k && tx.HoldsNone(o, k):
		return c, false, resp.Nil
	case o.Kind != k:
		return c, false, errs.WrongType
	}
	return o.Value().(C), true, resp.Nil
}

// LengthAt replies with the number of elements of the container of kind k at a key. It loads nothing.
func (tx *Tx) LengthAt(key []byte, k keyspace.Kind) resp.Value {
	o := tx.Get(key)
	switch {
	case o == nil || o.Kind != k && tx.HoldsNone(o, k):
		return resp.Int(0)
	case o.Kind != k:
		return errs.WrongType
	case o.FieldsExpire():
		h := o.Value().(*value.ExpiringHash)
		return resp.Int(int64(h.Size() - h.Passed(tx.ExpiredBy())))
	}
	return resp.Int(int64(o.Length()))
}

// Change returns the container of kind k at a key for changing, and creates it if needed.
// The caller must leave an element in it or call DropEmpty.
//
// The key counts as changed from then on, also for WATCH and client-side caching. So
// commands look with View first, charge for the work, and call Change only when there is
// something to change.
func Change[C value.Container](tx *Tx, key []byte, k keyspace.Kind) (c C, fail resp.Value) {
	o := tx.Get(key)
	switch {
	case o == nil || o.Kind != k && tx.HoldsNone(o, k):
		o = tx.Begin(key, o, k)
	case o.Kind != k:
		return c, errs.WrongType
	default:
		o = tx.Edit(key, o)
	}
	return o.Value().(C), resp.Nil
}

// Begin creates an empty container at a key. The key is missing, or holds o, an empty
// value of simpledb, whose deadline is kept.
func (tx *Tx) Begin(key []byte, o *keyspace.Object, k keyspace.Kind) *keyspace.Object {
	made := keyspace.New(k, keyspace.NewContainer(k, tx.Epoch()))
	if o != nil {
		made.Due = o.Due
	}
	return tx.Convert(key, made)
}

// DropEmpty deletes the key if its container is empty.
func (tx *Tx) DropEmpty(key []byte) {
	if o := tx.Get(key); o != nil && o.Kind >= keyspace.List && o.Length() == 0 {
		tx.Remove(key)
		tx.NotifyDeleted(key)
	}
}

// EmptyForms say how simpledb stores an empty container: as a Classic value of this kind, which no client
// can send. For Redis commands such a key has nothing to read, and accepts elements of its kind.
var EmptyForms = map[keyspace.Kind]resp.Kind{keyspace.List: resp.Push, keyspace.Hash: resp.Keyed, keyspace.Set: resp.Pairs}

// HoldsNone reports whether o holds an empty container of kind k.
func (tx *Tx) HoldsNone(o *keyspace.Object, k keyspace.Kind) bool {
	v, classic := o.Held().(resp.Value)
	form, known := EmptyForms[k]
	return classic && known && len(v.Elems) == 0 && v.Kind == form && tx.Has(level.Simpledb)
}

package hash

import (
	"iter"

	"github.com/trivetdb/trivet/fsm/cost"
	"github.com/trivetdb/trivet/fsm/internal/exec"
	"github.com/trivetdb/trivet/fsm/internal/keyspace"
	"github.com/trivetdb/trivet/fsm/internal/level"
	"github.com/trivetdb/trivet/fsm/internal/limits"
	"github.com/trivetdb/trivet/fsm/value"
)

// A View is a hash without its expired fields. Methods that come from Hash itself,
// such as Find, Each and At, do see expired fields: use them on the result of All.
type View struct {
	*value.Hash
	timed *value.ExpiringHash // the hash if it has fields that expire, else nil
	now   int64
}

// In returns the hash in an object.
func In(tx *exec.Tx, o *keyspace.Object) View {
	if t, ok := o.Value().(*value.ExpiringHash); ok {
		return View{&t.Hash, t, tx.ExpiredBy()}
	}
	return View{Hash: o.Value().(*value.Hash)}
}

// deadline returns when a field expires, 0 for never.
func (h View) deadline(field string) int64 {
	if h.timed == nil {
		return 0
	}
	at, _ := h.timed.Due.Score(field)
	return int64(at)
}

// expired reports whether a field has expired but is not removed yet.
func (h View) expired(field string) bool {
	at := h.deadline(field)
	return at != 0 && at <= h.now
}

// Get returns the value of a field and whether it exists.
func (h View) Get(field string) (string, bool) {
	if h.timed != nil && h.expired(field) {
		return "", false
	}
	return h.Hash.Get(field)
}

// Value is Get for a value that goes into a reply. A large one is counted before it is loaded.
func (h View) Value(tx *exec.Tx, field string) (string, bool) {
	if h.Bytes() > limits.HoldStep {
		n, _ := h.length(field)
		tx.Loading(n)
	}
	return h.Get(field)
}

// length returns the length of a field's value without loading that.
func (h View) length(field string) (int, bool) {
	f, ok := h.Field(field)
	if !ok || h.timed != nil && h.expired(field) {
		return 0, false
	}
	return f.Len(), true
}

func (h View) has(field string) bool {
	_, ok := h.length(field)
	return ok
}

// Size returns the number of fields.
func (h View) Size() int {
	if h.timed == nil {
		return h.Hash.Size()
	}
	return h.Hash.Size() - h.timed.Passed(h.now)
}

// Put sets a field, removes its deadline, and reports whether it is new.
func (h View) Put(field, value string) bool {
	if h.timed == nil {
		return h.Hash.Put(field, value)
	}
	added := h.Update(field, value)
	h.timed.Persist(field)
	return added
}

// Update is Put without removing the deadline.
func (h View) Update(field, value string) bool {
	if h.timed != nil && h.expired(field) {
		h.timed.Remove(field)
	}
	return h.Hash.Put(field, value)
}

// Remove deletes a field and its deadline.
func (h View) Remove(field string) {
	if h.timed == nil {
		h.Hash.Remove(field)
	} else {
		h.timed.Remove(field)
	}
}

// All returns the fields in order. The caller must not change or keep the result.
func (h View) All(tx *exec.Tx) *value.Hash {
	if h.timed == nil {
		return h.Hash
	}
	return &Living(tx, h.timed).Hash
}

// live charges for a walk over the fields in order, and returns that walk.
func (h View) live(tx *exec.Tx) iter.Seq[value.Field] {
	if h.Size() == h.Hash.Size() || !tx.Has(level.CheapExpiredFields) {
		return h.All(tx).Fields
	}
	tx.Charge(cost.Times(h.Hash.Size(), fieldLook))
	return func(yield func(value.Field) bool) {
		h.Fields(func(f value.Field) bool { return h.expired(f.Name()) || yield(f) })
	}
}

// fieldLook is the steps of checking the deadline of one field among all. Fields and deadlines are
// in the same order, so most checks hit the cache.
const fieldLook = cost.Push

// Living returns the hash without its expired fields. The result may be a copy and must
// not be kept.
func Living(tx *exec.Tx, h *value.ExpiringHash) *value.ExpiringHash {
	n := h.Passed(tx.ExpiredBy())
	if n == 0 {
		return h
	}
	if n > max(h.Size()/2, exec.MaxExpiredPerEntry) && tx.Has(level.CheapExpiredFields) {
		return survivors(tx, h)
	}
	tx.Charge(cost.Times(n, 2*cost.Rank) + value.CloneWork(h))
	c := h.Clone(tx.Epoch() + 1).(*value.ExpiringHash) // a new epoch: changes copy
	c.Expire(tx.Now, n)
	return c
}

// survivors is Living for a hash most of whose fields have expired: it copies the others.
func survivors(tx *exec.Tx, h *value.ExpiringHash) *value.ExpiringHash {
	view, c := View{&h.Hash, h, tx.Now}, value.NewExpiringHash(value.NewHash(tx.Epoch()))
	tx.Charge(cost.Times(view.Size(), 2*cost.Rank))
	for f := range view.live(tx) {
		c.PutField(f)
		if at := view.deadline(f.Name()); at != 0 {
			c.Due.Put(f.Name(), float64(at))
		}
	}
	return c
}

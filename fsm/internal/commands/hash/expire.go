package hash

import (
	"iter"
	"strings"

	"github.com/trivetdb/trivet/fsm/cost"
	"github.com/trivetdb/trivet/fsm/internal/commands/syntax"
	"github.com/trivetdb/trivet/fsm/internal/exec"
	"github.com/trivetdb/trivet/fsm/internal/keyspace"
	"github.com/trivetdb/trivet/fsm/internal/level"
	"github.com/trivetdb/trivet/fsm/num"
	"github.com/trivetdb/trivet/fsm/value"
	"github.com/trivetdb/trivet/resp"
)

// Errors of these commands.
var (
	errFieldsWord     = resp.Err("ERR Mandatory argument FIELDS is missing or not at the right position")
	errFieldsPositive = resp.Err("ERR Number of fields must be a positive integer")
	errFieldsMatch    = resp.Err("ERR The `numfields` parameter must match the number of arguments")
)

// The reply for each field.
const (
	fieldMissing   = -2
	fieldEternal   = -1 // no deadline
	fieldUnchanged = 0  // a condition was not met
	fieldChanged   = 1
	fieldDeleted   = 2 // the new deadline has passed
)

// parseFields returns the fields after the word FIELDS and their number.
func parseFields(args [][]byte, wrong resp.Value) ([][]byte, resp.Value) {
	if len(args) < 2 || !resp.Is(args[0], "FIELDS") {
		return nil, errFieldsWord
	}
	switch n, ok := num.Parse(args[1]); {
	case !ok || n < 1:
		return nil, wrong
	case n != int64(len(args)-2):
		return nil, errFieldsMatch
	}
	return args[2:], resp.Nil
}

// A retiming changes deadlines of a hash's fields. The hash counts as changed from the
// first change on.
type retiming struct {
	tx               *exec.Tx
	key              []byte
	hash             View // with nil fields if the key is missing
	changed, deleted bool
	names            []string // of the changed fields, see NotifyFields
}

// edit marks the hash as changed, and makes r.hash the one that may be changed.
func (r *retiming) edit() {
	if !r.changed {
		r.hash, r.changed = In(r.tx, r.tx.Edit(r.key, r.tx.Get(r.key))), true
	}
}

// expire sets the deadline of a field, which must exist, or deletes the field if the
// deadline has passed.
func (r *retiming) expire(field string, at int64) int64 {
	r.edit()
	r.names = AppendField(r.tx, r.names, field)
	if at <= r.tx.ExpiredBy() {
		r.hash.Remove(field)
		r.deleted = true
		return fieldDeleted
	}
	if r.hash.timed == nil {
		r.begin()
	}
	f, _ := r.hash.Field(field)
	r.hash.timed.Due.Put(f.Name(), float64(at))
	r.tx.NewDeadlines().Fields++
	return fieldChanged
}

// begin makes a hash ready for deadlines.
func (r *retiming) begin() {
	o := r.tx.Keys().Get(r.key)
	r.tx.Keys().ExpireFields(o)
	r.hash = In(r.tx, o)
}

// persist removes the deadline of a field, if it has one.
func (r *retiming) persist(field string) int64 {
	if r.hash.deadline(field) == 0 {
		return fieldEternal
	}
	r.edit()
	r.names = AppendField(r.tx, r.names, field)
	r.hash.timed.Persist(field)
	return fieldChanged
}

// done sends the notifications of the changes.
func (r *retiming) done(event string) {
	if r.deleted {
		event = "hdel"
	}
	if r.changed {
		NotifyFields(r.tx, event, r.key, r.names)
		r.tx.DropEmpty(r.key)
	}
}

// eachField replies with a number for each field: f's result if it exists.
func eachField(tx *exec.Tx, h *View, fields [][]byte, steps int, f func(field string) int64) resp.Value {
	tx.NewReply(len(fields))
	tx.ChargeEach(fields, steps)
	answers := make([]resp.Value, len(fields))
	for i, name := range fields {
		answers[i] = resp.Int(fieldMissing)
		if h.Hash == nil {
			continue
		}
		tx.Charge(h.Search(len(name)))
		if h.has(string(name)) {
			answers[i] = resp.Int(f(string(name)))
		}
	}
	return resp.List(answers...)
}

// retimeWork is the steps of changing a field's deadline.
const retimeWork = 2 * cost.Rank

func hexpire(tx *exec.Tx, args [][]byte) resp.Value {
	name := strings.ToLower(string(args[0]))
	h, _, fail := At(tx, args[1])
	if fail.IsError() {
		return fail
	}
	at, fail := syntax.FieldDeadline(tx, args[2], name[1] != 'p', !strings.HasSuffix(name, "at"), name)
	if fail.IsError() {
		return fail
	}
	opt, fail := parseHExpire(tx, args[3:])
	if fail.IsError() {
		return fail
	}
	r := retiming{tx: tx, key: args[1], hash: h}
	reply := eachField(tx, &r.hash, opt.fields, retimeWork, func(field string) int64 {
		if !opt.when.Allow(r.hash.deadline(field), at) {
			return fieldUnchanged
		}
		return r.expire(field, at)
	})
	r.done("hexpire")
	return reply
}

func hpersist(tx *exec.Tx, args [][]byte) resp.Value {
	h, _, fail := At(tx, args[1])
	if fail.IsError() {
		return fail
	}
	list, fail := parseFields(args[2:], errFieldsPositive)
	if fail.IsError() {
		return fail
	}
	r := retiming{tx: tx, key: args[1], hash: h}
	reply := eachField(tx, &r.hash, list, retimeWork, r.persist)
	r.done("hpersist")
	return reply
}

// fieldTimes runs HTTL and similar commands.
func fieldTimes(tx *exec.Tx, args [][]byte, answer func(at int64) int64) resp.Value {
	h, _, fail := At(tx, args[1])
	if fail.IsError() {
		return fail
	}
	list, fail := parseFields(args[2:], errFieldsPositive)
	if fail.IsError() {
		return fail
	}
	return eachField(tx, &h, list, cost.Lookup, func(field string) int64 {
		if at := h.deadline(field); at != 0 {
			return answer(at)
		}
		return fieldEternal
	})
}

// wholeSeconds rounds milliseconds up, as Redis does for fields but not for keys.
func wholeSeconds(ms int64) int64 { return (ms + 999) / 1000 }

func httl(tx *exec.Tx, args [][]byte) resp.Value {
	return fieldTimes(tx, args, func(at int64) int64 { return wholeSeconds(at - tx.Now) })
}

func hpttl(tx *exec.Tx, args [][]byte) resp.Value {
	return fieldTimes(tx, args, func(at int64) int64 { return at - tx.Now })
}

func hexpireTime(tx *exec.Tx, args [][]byte) resp.Value { return fieldTimes(tx, args, wholeSeconds) }

func hpexpireTime(tx *exec.Tx, args [][]byte) resp.Value {
	return fieldTimes(tx, args, func(at int64) int64 { return at })
}

// A View is a hash without its expired fields. Methods that come from Hash itself,
// such as Find, Each and At, do see expired fields: use them on the result of
// all.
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

func (h View) Get(field string) (string, bool) {
	if h.timed != nil && h.expired(field) {
		return "", false
	}
	return h.Hash.Get(field)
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

// Update is put without removing the deadline.
func (h View) Update(field, value string) bool {
	if h.timed != nil && h.expired(field) {
		h.timed.Remove(field)
	}
	return h.Hash.Put(field, value)
}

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

// survivors is living for a hash most of whose fields have expired: it copies the others.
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

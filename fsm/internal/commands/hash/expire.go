package hash

import (
	"strings"

	"github.com/trivetdb/trivet/fsm/cost"
	"github.com/trivetdb/trivet/fsm/internal/commands/syntax"
	"github.com/trivetdb/trivet/fsm/internal/exec"
	"github.com/trivetdb/trivet/fsm/num"
	"github.com/trivetdb/trivet/resp"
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

// listedAt returns the hash and the fields of a command with the arguments: key FIELDS count field [field ...].
func listedAt(tx *exec.Tx, args [][]byte) (h View, fields [][]byte, fail resp.Value) {
	if h, _, fail = At(tx, args[1]); !fail.IsError() {
		fields, fail = parseFields(args[2:], errFieldsPositive)
	}
	return h, fields, fail
}

func hpersist(tx *exec.Tx, args [][]byte) resp.Value {
	h, list, fail := listedAt(tx, args)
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
	h, list, fail := listedAt(tx, args)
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

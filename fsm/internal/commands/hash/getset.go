package hash

import (
	"github.com/trivetdb/trivet/fsm/cost"
	"github.com/trivetdb/trivet/fsm/internal/exec"
	"github.com/trivetdb/trivet/fsm/value"
	"github.com/trivetdb/trivet/resp"
)

func hgetEX(tx *exec.Tx, args [][]byte) resp.Value {
	h, _, fail := At(tx, args[1])
	if fail.IsError() {
		return fail
	}
	opt, fail := parseHGetEX(tx, args[2:])
	if fail.IsError() {
		return fail
	}
	event := "hexpire"
	if !opt.timed {
		event = "hpersist"
	}
	r := retiming{tx: tx, key: args[1], hash: h}
	reply := r.values(opt.fields, func(field string) {
		switch {
		case opt.timed:
			r.expire(field, opt.at)
		case opt.untimed:
			r.persist(field)
		}
	})
	r.done(event)
	return reply
}

// values returns the values of fields, and calls f for each that exists. F may remove the
// field.
func (r *retiming) values(list [][]byte, f func(field string)) resp.Value {
	reply := r.tx.NewReply(len(list))
	r.tx.ChargeEach(list, retimeWork)
	values := make([]resp.Value, len(list))
	for i, name := range list {
		if r.hash.Hash == nil {
			break
		}
		r.tx.Charge(r.hash.Search(len(name)))
		if value, there := r.hash.Value(r.tx, string(name)); there {
			values[i] = reply.Str(value)
			f(string(name))
		}
	}
	return resp.List(values...)
}

func hgetDel(tx *exec.Tx, args [][]byte) resp.Value {
	h, list, fail := listedAt(tx, args)
	if fail.IsError() {
		return fail
	}
	r := retiming{tx: tx, key: args[1], hash: h}
	reply := r.values(list, func(field string) { r.expire(field, 0) })
	r.done("hdel")
	return reply
}

// admits reports whether the fields of pairs meet FNX or FXX.
func (opt *fieldOptions) admits(tx *exec.Tx, h View, pairs [][]byte) bool {
	if !opt.fxx && !opt.fnx {
		return true
	}
	for i := 0; i < len(pairs); i += 2 {
		tx.Charge(h.Search(len(pairs[i])))
		if h.has(string(pairs[i])) != opt.fxx {
			return false
		}
	}
	return true
}

func hsetEX(tx *exec.Tx, args [][]byte) resp.Value {
	opt, fail := hsetexSyntax.parse(tx, args[2:])
	if fail.IsError() {
		return fail
	}
	h, ok, fail := At(tx, args[1])
	if fail.IsError() {
		return fail
	}
	if !ok {
		h.Hash = &value.Hash{}
	}
	pairs := opt.fields
	tx.Charge(h.Comparing(pairs, 2, tx.ChargeEach(pairs, cost.Insert/2)))
	if !opt.admits(tx, h, pairs) {
		return resp.Int(0)
	}
	if opt.timed {
		tx.Charge(cost.Times(len(pairs)/2, retimeWork))
	}
	h, _ = Change(tx, args[1], len(pairs)/2)
	r := retiming{tx: tx, key: args[1], hash: h}
	for i := 0; i < len(pairs); i += 2 {
		field, value := string(pairs[i]), tx.Keep(pairs[i+1])
		if opt.untimed || opt.timed {
			r.hash.Update(field, value)
		} else {
			r.hash.Put(field, value)
		}
		if opt.timed {
			r.expire(field, opt.at)
		}
	}
	NotifyFields(tx, "hset", args[1], FieldNames(tx, pairs, 2))
	r.done("hexpire")
	return resp.Int(1)
}

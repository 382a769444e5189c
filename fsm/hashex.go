package fsm

import (
	"github.com/trivetdb/trivet/fsm/cost"
	"github.com/trivetdb/trivet/fsm/num"
	"github.com/trivetdb/trivet/fsm/value"
	"github.com/trivetdb/trivet/resp"
)

// fieldTime returns the deadline of fields for an option such as EX and its argument.
func fieldTime(tx *Tx, option string, arg []byte, name string) (int64, resp.Value) {
	return fieldDeadline(tx, arg, option == "EX" || option == "EXAT", option == "EX" || option == "PX", name)
}

// hgetEX takes at most one option, before FIELDS.
func hgetEX(tx *Tx, args [][]byte) resp.Value {
	h, _, fail := tx.hash(args[1])
	if fail.IsError() {
		return fail
	}
	rest, at := args[2:], int64(0)
	option, timed := optionOf(rest[0], []string{"PERSIST"})
	if timed {
		if at, fail = fieldTime(tx, option, rest[1], "hgetex"); fail.IsError() {
			return fail
		}
		rest = rest[2:]
	} else if option != "" {
		rest = rest[1:]
	}
	list, fail := parseFields(rest, errFieldsPositive)
	if fail.IsError() {
		return fail
	}
	event := "hexpire"
	if !timed {
		event = "hpersist"
	}
	r := retiming{tx: tx, key: args[1], hash: h}
	reply := r.values(list, func(field string) {
		switch {
		case timed:
			r.expire(field, at)
		case option != "":
			r.persist(field)
		}
	})
	r.done(event)
	return reply
}

// values returns the values of fields, and calls f for each that exists. F may remove the
// field.
func (r *retiming) values(list [][]byte, f func(field string)) resp.Value {
	room := r.tx.room(len(list))
	r.tx.chargeEach(list, retimeWork)
	values := make([]resp.Value, len(list))
	for i, name := range list {
		if r.hash.Hash == nil {
			break
		}
		r.tx.charge(r.hash.Search(len(name)))
		if value, there := r.hash.get(string(name)); there {
			values[i] = room.str(value)
			f(string(name))
		}
	}
	return resp.List(values...)
}

func hgetDel(tx *Tx, args [][]byte) resp.Value {
	h, _, fail := tx.hash(args[1])
	if fail.IsError() {
		return fail
	}
	list, fail := parseFields(args[2:], errFieldsPositive)
	if fail.IsError() {
		return fail
	}
	r := retiming{tx: tx, key: args[1], hash: h}
	reply := r.values(list, func(field string) { r.expire(field, 0) })
	r.done("hdel")
	return reply
}

// hsetOptions are the options of HSETEX.
type hsetOptions struct {
	fnx, fxx   bool
	keep       bool // their deadlines
	timed      bool // at is their deadline
	at         int64
	fieldsFrom int
}

func parseHSetOptions(tx *Tx, args [][]byte) (opt hsetOptions, fail resp.Value) {
	for i := 2; i < len(args); i++ {
		option, timed := optionOf(args[i], []string{"KEEPTTL", "FXX", "FNX", "FIELDS"})
		switch {
		case option == "":
			return opt, resp.Err("ERR unknown argument: " + string(args[i]))
		case option == "FIELDS":
			opt.fieldsFrom = i + 2
			return opt, checkPairs(args[i+1:])
		case option == "FXX" || option == "FNX":
			if opt.fxx || opt.fnx {
				return opt, errFieldsExclusive
			}
			opt.fxx, opt.fnx = option == "FXX", option == "FNX"
		case opt.timed || opt.keep:
			return opt, errExpireExclusive
		case !timed:
			opt.keep = true
		case i+1 == len(args):
			return opt, errExpireMissing
		default:
			i++
			opt.timed = true
			if opt.at, fail = fieldTime(tx, option, args[i], "hsetex"); fail.IsError() {
				return opt, fail
			}
		}
	}
	return opt, errArity("hsetex")
}

// checkPairs checks a number and as many pairs of field and value.
func checkPairs(args [][]byte) resp.Value {
	if len(args) < 3 {
		return errArity("hsetex")
	}
	n, ok := num.Parse(args[0])
	switch {
	case !ok || n < 1:
		return errFieldsNumber
	case len(args)%2 == 0 || n != int64(len(args)/2):
		return errArity("hsetex")
	}
	return resp.Nil
}

// admits reports whether the fields of pairs meet FNX or FXX.
func (opt *hsetOptions) admits(tx *Tx, h hashView, pairs [][]byte) bool {
	if !opt.fxx && !opt.fnx {
		return true
	}
	for i := 0; i < len(pairs); i += 2 {
		tx.charge(h.Search(len(pairs[i])))
		if h.has(string(pairs[i])) != opt.fxx {
			return false
		}
	}
	return true
}

func hsetEX(tx *Tx, args [][]byte) resp.Value {
	opt, fail := parseHSetOptions(tx, args)
	if fail.IsError() {
		return fail
	}
	h, ok, fail := tx.hash(args[1])
	if fail.IsError() {
		return fail
	}
	if !ok {
		h.Hash = &value.Hash{}
	}
	pairs := args[opt.fieldsFrom:]
	tx.charge(h.Comparing(pairs, 2, tx.chargeEach(pairs, cost.Insert/2)))
	if !opt.admits(tx, h, pairs) {
		return resp.Int(0)
	}
	if opt.timed {
		tx.charge(cost.Times(len(pairs)/2, retimeWork))
	}
	h, _ = tx.changeHash(args[1], len(pairs)/2)
	r := retiming{tx: tx, key: args[1], hash: h}
	for i := 0; i < len(pairs); i += 2 {
		field, value := string(pairs[i]), tx.keep(pairs[i+1])
		if opt.keep || opt.timed {
			r.hash.update(field, value)
		} else {
			r.hash.put(field, value)
		}
		if opt.timed {
			r.expire(field, opt.at)
		}
	}
	tx.notifyFields("hset", args[1], tx.fieldNames(pairs, 2))
	r.done("hexpire")
	return resp.Int(1)
}

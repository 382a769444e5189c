package simpledb

import (
	"github.com/trivetdb/trivet/fsm/cost"
	"github.com/trivetdb/trivet/fsm/internal/commands/hash"
	"github.com/trivetdb/trivet/fsm/internal/exec"
	"github.com/trivetdb/trivet/fsm/internal/keyspace"
	"github.com/trivetdb/trivet/fsm/value"
	"github.com/trivetdb/trivet/resp"
)

// simpleHash returns the hash at a key, an empty one if there is none.
func simpleHash(tx *exec.Tx, key []byte) (h hash.View, fail resp.Value) {
	h, ok, fail := hash.At(tx, key)
	if !ok {
		h.Hash = &value.Hash{}
	}
	if fail.IsError() {
		fail = errKeyType
	}
	return h, fail
}

// onHash gives a function the hash at argument 1, an empty one if there is none.
func onHash(f func(tx *exec.Tx, h hash.View, args [][]byte) resp.Value) exec.Func {
	return func(tx *exec.Tx, args [][]byte) resp.Value {
		h, fail := simpleHash(tx, args[1])
		if fail.IsError() {
			return fail
		}
		return f(tx, h, args)
	}
}

// simpleField returns the value of a field and whether it exists.
func simpleField(tx *exec.Tx, key, field []byte) (value string, ok bool, fail resp.Value) {
	h, fail := simpleHash(tx, key)
	if !fail.IsError() && resp.PlainContainer(field) {
		fail = errUnhandled
	}
	if fail.IsError() {
		return "", false, fail
	}
	tx.Charge(h.Search(len(field)))
	value, ok = h.Get(string(field))
	return value, ok, resp.Nil
}

// setField sets a field of the hash at a key, and creates the hash if needed.
func setField(tx *exec.Tx, key, field, value []byte) {
	tx.Charge(cost.Insert + cost.Made(len(field)+len(value)))
	h, _ := hash.Change(tx, key, 1)
	h.Put(string(field), tx.Keep(value))
	hash.NotifyFields(tx, "hset", key, hash.AppendField(tx, nil, string(field)))
}

func simpleHSet(tx *exec.Tx, args [][]byte) resp.Value {
	if _, _, fail := simpleField(tx, args[1], args[2]); fail.IsError() {
		return fail
	}
	setField(tx, args[1], args[2], args[3])
	return resp.Int(1)
}

func simpleHSetNX(tx *exec.Tx, args [][]byte) resp.Value {
	_, there, fail := simpleField(tx, args[1], args[2])
	switch {
	case fail.IsError():
		return fail
	case there:
		return resp.Int(0)
	}
	setField(tx, args[1], args[2], args[3])
	return resp.Int(1)
}

func simpleHMSet(tx *exec.Tx, _ hash.View, args [][]byte) resp.Value {
	v := plainArgument(tx, args[2])
	entries, ok := v.Entries()
	if !ok {
		return errUnhandled
	}
	n := len(entries) / 2
	if v.Kind == resp.Array {
		n = len(v.Elems)
	}
	for i := 0; i < len(entries); i += 2 {
		field := []byte(asPlain(tx, entries[i]))
		h, _ := simpleHash(tx, args[1])
		tx.Charge(h.Search(len(field)))
		setField(tx, args[1], field, []byte(asPlain(tx, entries[i+1])))
	}
	leaveEmpty(tx, args[1], keyspace.Hash)
	return resp.Int(int64(n))
}

func simpleHIncrBy(tx *exec.Tx, args [][]byte) resp.Value {
	if len(args) > 4 {
		return errUnhandled
	}
	by := resp.Int(1)
	if len(args) == 4 {
		by = plainArgument(tx, args[3])
	}
	value, there, fail := simpleField(tx, args[1], args[2])
	if fail.IsError() {
		return fail
	}
	old := resp.Int(0)
	if there {
		reply := tx.NewReply(1)
		old = showPlain(&reply, value)
	}
	sum, ok := plus(tx, old, by)
	if !ok {
		return errUnhandled
	}
	text := asPlain(tx, sum)
	tx.Charge(cost.Insert + cost.Made(len(args[2])))
	h, _ := hash.Change(tx, args[1], 1)
	h.Update(string(args[2]), text)
	hash.NotifyFields(tx, "hincrby", args[1], hash.FieldNames(tx, args[2:3], 1))
	return sum
}

func simpleHDel(tx *exec.Tx, args [][]byte) resp.Value {
	_, there, fail := simpleField(tx, args[1], args[2])
	if fail.IsError() {
		return fail
	}
	if there {
		tx.Charge(cost.Insert)
		h, _ := hash.Change(tx, args[1], 1)
		h.Remove(string(args[2]))
		hash.NotifyFields(tx, "hdel", args[1], hash.FieldNames(tx, args[2:3], 1))
	}
	leaveEmpty(tx, args[1], keyspace.Hash)
	return exec.Bool(there)
}

func simpleHGet(tx *exec.Tx, args [][]byte) resp.Value {
	value, there, fail := simpleField(tx, args[1], args[2])
	if !there {
		return fail
	}
	reply := tx.NewReply(1)
	return showPlain(&reply, value)
}

func simpleHMGet(tx *exec.Tx, _ hash.View, args [][]byte) resp.Value {
	reply := tx.NewReply(2 * (len(args) - 2))
	found := resp.Dict()
	for _, field := range args[2:] {
		value, there, fail := simpleField(tx, args[1], field)
		if fail.IsError() {
			return fail
		}
		v := resp.Nil
		if there {
			v = showPlain(&reply, value)
		}
		found.Elems = append(found.Elems, showPlain(&reply, string(field)), v)
	}
	return found
}

func simpleHExists(tx *exec.Tx, args [][]byte) resp.Value {
	_, there, fail := simpleField(tx, args[1], args[2])
	if fail.IsError() {
		return fail
	}
	return exec.Bool(there)
}

func simpleHLen(_ *exec.Tx, h hash.View, _ [][]byte) resp.Value { return resp.Int(int64(h.Size())) }

// showEntries returns the fields, their values or both, in order.
func showEntries(r *exec.Reply, view hash.View, keys, values bool) []resp.Value {
	h := view.All(r.Tx)
	n := h.Size()
	if keys && values {
		n *= 2
	}
	r.Take(n, 0)
	all := make([]resp.Value, 0, n)
	for e := range h.Each {
		if keys {
			all = append(all, showPlain(r, e.Key))
		}
		if values {
			all = append(all, showPlain(r, e.Val))
		}
	}
	return all
}

func simpleHGetAll(tx *exec.Tx, h hash.View, _ [][]byte) resp.Value {
	reply := tx.NewReply(0)
	return resp.Dict(showEntries(&reply, h, true, true)...)
}

func simpleHKeys(tx *exec.Tx, h hash.View, _ [][]byte) resp.Value {
	reply := tx.NewReply(0)
	return resp.List(showEntries(&reply, h, true, false)...)
}

func simpleHVals(tx *exec.Tx, h hash.View, _ [][]byte) resp.Value {
	reply := tx.NewReply(0)
	return resp.List(showEntries(&reply, h, false, true)...)
}

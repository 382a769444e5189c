package fsm

import (
	"github.com/trivetdb/trivet/fsm/cost"
	"github.com/trivetdb/trivet/fsm/internal/keyspace"
	"github.com/trivetdb/trivet/fsm/value"
	"github.com/trivetdb/trivet/resp"
)

// Fields and values are encoded, see simpleCode. A field cannot be a list, a dictionary
// or a set, since Python cannot hash these.
var simpleHashCode = code{
	"SIMPLEDB|HSET":    simpleHSet,
	"SIMPLEDB|HSETNX":  simpleHSetNX,
	"SIMPLEDB|HMSET":   simpleHMSet,
	"SIMPLEDB|HINCRBY": simpleHIncrBy,
	"SIMPLEDB|HDEL":    simpleHDel,
	"SIMPLEDB|HGET":    simpleHGet,
	"SIMPLEDB|HMGET":   simpleHMGet,
	"SIMPLEDB|HEXISTS": simpleHExists,
	"SIMPLEDB|HLEN":    simpleHLen,
	"SIMPLEDB|HGETALL": simpleHGetAll,
	"SIMPLEDB|HKEYS":   simpleHKeys,
	"SIMPLEDB|HVALS":   simpleHVals,
}

// simpleHash returns the hash at a key, an empty one if there is none.
func (tx *Tx) simpleHash(key []byte) (h hashView, fail resp.Value) {
	h, ok, fail := tx.hash(key)
	if !ok {
		h.Hash = &value.Hash{}
	}
	if fail.IsError() {
		fail = errKeyType
	}
	return h, fail
}

// simpleField returns the value of a field and whether it exists.
func (tx *Tx) simpleField(key, field []byte) (value string, ok bool, fail resp.Value) {
	h, fail := tx.simpleHash(key)
	if !fail.IsError() && resp.PlainContainer(field) {
		fail = errUnhandled
	}
	if fail.IsError() {
		return "", false, fail
	}
	tx.Charge(h.Search(len(field)))
	value, ok = h.get(string(field))
	return value, ok, resp.Nil
}

// setField sets a field of the hash at a key, and creates the hash if needed.
func (tx *Tx) setField(key, field, value []byte) {
	tx.Charge(cost.Insert + cost.Made(len(field)+len(value)))
	h, _ := tx.changeHash(key, 1)
	h.put(string(field), tx.keep(value))
	tx.notifyFields("hset", key, tx.appendField(nil, string(field)))
}

func simpleHSet(tx *Tx, args [][]byte) resp.Value {
	if _, _, fail := tx.simpleField(args[1], args[2]); fail.IsError() {
		return fail
	}
	tx.setField(args[1], args[2], args[3])
	return resp.Int(1)
}

func simpleHSetNX(tx *Tx, args [][]byte) resp.Value {
	_, there, fail := tx.simpleField(args[1], args[2])
	switch {
	case fail.IsError():
		return fail
	case there:
		return resp.Int(0)
	}
	tx.setField(args[1], args[2], args[3])
	return resp.Int(1)
}

func simpleHMSet(tx *Tx, args [][]byte) resp.Value {
	if _, fail := tx.simpleHash(args[1]); fail.IsError() {
		return fail
	}
	v := tx.plain(args[2])
	entries, ok := v.Entries()
	if !ok {
		return errUnhandled
	}
	n := len(entries) / 2
	if v.Kind == resp.Array {
		n = len(v.Elems)
	}
	for i := 0; i < len(entries); i += 2 {
		field := []byte(tx.asPlain(entries[i]))
		h, _ := tx.simpleHash(args[1])
		tx.Charge(h.Search(len(field)))
		tx.setField(args[1], field, []byte(tx.asPlain(entries[i+1])))
	}
	tx.leave(args[1], keyspace.Hash)
	return resp.Int(int64(n))
}

func simpleHIncrBy(tx *Tx, args [][]byte) resp.Value {
	if len(args) > 4 {
		return errUnhandled
	}
	by := resp.Int(1)
	if len(args) == 4 {
		by = tx.plain(args[3])
	}
	value, there, fail := tx.simpleField(args[1], args[2])
	if fail.IsError() {
		return fail
	}
	old := resp.Int(0)
	if there {
		room := tx.newReply(1)
		old = room.plain(value)
	}
	sum, ok := tx.plus(old, by)
	if !ok {
		return errUnhandled
	}
	text := tx.asPlain(sum)
	tx.Charge(cost.Insert + cost.Made(len(args[2])))
	h, _ := tx.changeHash(args[1], 1)
	h.update(string(args[2]), text)
	tx.notifyFields("hincrby", args[1], tx.fieldNames(args[2:3], 1))
	return sum
}

func simpleHDel(tx *Tx, args [][]byte) resp.Value {
	_, there, fail := tx.simpleField(args[1], args[2])
	if fail.IsError() {
		return fail
	}
	if there {
		tx.Charge(cost.Insert)
		h, _ := tx.changeHash(args[1], 1)
		h.remove(string(args[2]))
		tx.notifyFields("hdel", args[1], tx.fieldNames(args[2:3], 1))
	}
	tx.leave(args[1], keyspace.Hash)
	return truth(there)
}

func simpleHGet(tx *Tx, args [][]byte) resp.Value {
	value, there, fail := tx.simpleField(args[1], args[2])
	if !there {
		return fail
	}
	room := tx.newReply(1)
	return room.plain(value)
}

func simpleHMGet(tx *Tx, args [][]byte) resp.Value {
	if _, fail := tx.simpleHash(args[1]); fail.IsError() {
		return fail
	}
	room := tx.newReply(2 * (len(args) - 2))
	found := resp.Dict()
	for _, field := range args[2:] {
		value, there, fail := tx.simpleField(args[1], field)
		if fail.IsError() {
			return fail
		}
		v := resp.Nil
		if there {
			v = room.plain(value)
		}
		found.Elems = append(found.Elems, room.plain(string(field)), v)
	}
	return found
}

func simpleHExists(tx *Tx, args [][]byte) resp.Value {
	_, there, fail := tx.simpleField(args[1], args[2])
	if fail.IsError() {
		return fail
	}
	return truth(there)
}

func simpleHLen(tx *Tx, args [][]byte) resp.Value {
	h, fail := tx.simpleHash(args[1])
	if fail.IsError() {
		return fail
	}
	return resp.Int(int64(h.Size()))
}

// entries returns the fields, their values or both, in order.
func (r *replyBuilder) entries(view hashView, keys, values bool) []resp.Value {
	h := view.all(r.tx)
	n := h.Size()
	if keys && values {
		n *= 2
	}
	r.take(n, 0)
	all := make([]resp.Value, 0, n)
	h.Each(func(e *value.Entry[string]) bool {
		if keys {
			all = append(all, r.plain(e.Key))
		}
		if values {
			all = append(all, r.plain(e.Val))
		}
		return true
	})
	return all
}

func simpleHGetAll(tx *Tx, args [][]byte) resp.Value {
	h, fail := tx.simpleHash(args[1])
	if fail.IsError() {
		return fail
	}
	room := tx.newReply(0)
	return resp.Dict(room.entries(h, true, true)...)
}

func simpleHKeys(tx *Tx, args [][]byte) resp.Value {
	h, fail := tx.simpleHash(args[1])
	if fail.IsError() {
		return fail
	}
	room := tx.newReply(0)
	return resp.List(room.entries(h, true, false)...)
}

func simpleHVals(tx *Tx, args [][]byte) resp.Value {
	h, fail := tx.simpleHash(args[1])
	if fail.IsError() {
		return fail
	}
	room := tx.newReply(0)
	return resp.List(room.entries(h, false, true)...)
}

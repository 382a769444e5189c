package fsm

import (
	"github.com/trivetdb/trivet/fsm/cost"
	"github.com/trivetdb/trivet/fsm/internal/keyspace"
	"github.com/trivetdb/trivet/fsm/internal/notify"
	"github.com/trivetdb/trivet/resp"
)

// simpleCode has the commands of simpledb, the successor of the classic server, for a
// classic port with that dialect.
//
// All arguments, keys too, arrive as resp.AppendPlain writes them, and are stored like
// that in lists, hashes and sets, so that Redis clients see text as text. A queue is a
// list. Values that are equal in Python are one key, field or member.
//
// The answers are those of simpledb's Python code, including its bugs where a client sees
// them at once: APPEND leaves a string as it is.
var simpleCode = code{
	"SIMPLEDB|GET":      simpleGet,
	"SIMPLEDB|GETSET":   simpleGetSet,
	"SIMPLEDB|POP":      simplePop,
	"SIMPLEDB|SET":      simpleSet,
	"SIMPLEDB|SETNX":    simpleSetNX,
	"SIMPLEDB|SETEX":    simpleSet,
	"SIMPLEDB|MGET":     simpleMGet,
	"SIMPLEDB|MPOP":     simpleMPop,
	"SIMPLEDB|MSET":     simpleMSet,
	"SIMPLEDB|MSETEX":   simpleMSetEx,
	"SIMPLEDB|MDELETE":  del,
	"SIMPLEDB|APPEND":   simpleAppend,
	"SIMPLEDB|INCR":     simpleIncr,
	"SIMPLEDB|DECR":     simpleDecr,
	"SIMPLEDB|INCRBY":   simpleIncr,
	"SIMPLEDB|DECRBY":   simpleDecr,
	"SIMPLEDB|EXISTS":   exists,
	"SIMPLEDB|DELETE":   del,
	"SIMPLEDB|EXPIRE":   simpleExpire,
	"SIMPLEDB|LEN":      dbSize,
	"SIMPLEDB|FLUSH":    classicFlush,
	"SIMPLEDB|FLUSHALL": simpleFlushAll,
	"SIMPLEDB|MAKE":     simpleMake,
}

// simpledb's error replies.
var (
	errKeyType      = resp.Err("Operation against wrong key type.")
	errValueType    = resp.Err("Operation against wrong value type.")
	errIncompatible = resp.Err("Incompatible data-types")
	errUnhandled    = resp.Err("Unhandled server error")
)

func simpleGet(tx *Tx, args [][]byte) resp.Value { return simpleMGet(tx, args).Elems[0] }

func simpleMGet(tx *Tx, args [][]byte) resp.Value {
	room := tx.newReply(len(args) - 1)
	all := make([]resp.Value, len(args)-1)
	for i, key := range args[1:] {
		all[i] = room.held(tx.get(key))
	}
	return resp.List(all...)
}

func simplePop(tx *Tx, args [][]byte) resp.Value { return simpleMPop(tx, args).Elems[0] }

func simpleMPop(tx *Tx, args [][]byte) resp.Value {
	room := tx.newReply(len(args) - 1)
	all := make([]resp.Value, len(args)-1)
	for i, key := range args[1:] {
		tx.Charge(cost.Insert)
		all[i] = room.held(tx.get(key))
		if !all[i].IsError() && tx.remove(key) {
			tx.notifyDeleted(key)
		}
	}
	return resp.List(all...)
}

// simpleSet is SET, and SETEX, which has the seconds as well.
func simpleSet(tx *Tx, args [][]byte) resp.Value {
	o := tx.whole(args[2])
	if len(args) == 4 {
		at, ok := tx.after(args[3])
		if !ok {
			return errUnhandled
		}
		o.Due = keyspace.DueAt(at, "")
	}
	tx.put(args[1], o)
	tx.notify(notify.String, "set", args[1])
	return resp.Int(1)
}

func simpleSetNX(tx *Tx, args [][]byte) resp.Value {
	if tx.get(args[1]) != nil {
		return resp.Int(0)
	}
	tx.put(args[1], tx.single(args[2]))
	tx.notify(notify.String, "set", args[1])
	return resp.Int(1)
}

// simpleGetSet keeps the deadline, as do all that change a number.
func simpleGetSet(tx *Tx, args [][]byte) resp.Value {
	room := tx.newReply(1)
	o := tx.get(args[1])
	old := room.held(o)
	if old.IsError() {
		return old
	}
	tx.putOver(args[1], o, tx.single(args[2]))
	return old
}

// putOver makes a key, which holds o or nothing, hold another value for as long.
func (tx *Tx) putOver(key []byte, o, next *keyspace.Object) {
	if o != nil {
		next.Due = o.Due
	}
	tx.put(key, next)
	tx.notify(notify.String, "set", key)
}

// setAll sets keys to values, which alternate; at is when they expire, 0 for never.
func (tx *Tx) setAll(pairs [][]byte, at int64) resp.Value {
	if len(pairs)%2 == 1 {
		return errUnhandled
	}
	tx.Charge(cost.Times(len(pairs)/2, cost.Insert))
	for i := 0; i < len(pairs); i += 2 {
		o := tx.single(pairs[i+1])
		o.Due = keyspace.DueAt(at, "")
		tx.put(pairs[i], o)
		tx.notify(notify.String, "set", pairs[i])
	}
	return resp.Int(int64(len(pairs) / 2))
}

func simpleMSet(tx *Tx, args [][]byte) resp.Value { return tx.setAll(args[1:], 0) }

func simpleMSetEx(tx *Tx, args [][]byte) resp.Value {
	at, ok := tx.after(args[1])
	if !ok {
		return errUnhandled
	}
	if v := tx.setAll(args[2:], at); v.IsError() {
		return v
	}
	return resp.Nil
}

// after returns the time that is so many seconds from now.
func (tx *Tx) after(seconds []byte) (at int64, ok bool) {
	v := tx.plain(seconds)
	if !isNumber(v) {
		return 0, false
	}
	const most = 1e12 // some 30,000 years
	f := min(max(asFloat(v), -most), most)
	return max(tx.now+int64(f*1000), 1), true
}

func simpleExpire(tx *Tx, args [][]byte) resp.Value {
	at, ok := tx.after(args[2])
	if !ok {
		return errUnhandled
	}
	if tx.get(args[1]) != nil {
		tx.expire(args[1], at)
		tx.notify(notify.Generic, "expire", args[1])
	}
	return resp.Nil
}

// simpleAppend answers what the key holds then. What is no queue stays as it is, as in
// simpledb, which makes the sum and forgets it.
func simpleAppend(tx *Tx, args [][]byte) resp.Value {
	o := tx.get(args[1])
	room := tx.newReply(1)
	switch {
	case o == nil:
		tx.put(args[1], tx.whole(args[2]))
	case o.Kind == keyspace.List || tx.holdsNone(o, keyspace.List):
		tx.extend(args[1], args[2])
	case !summable(room.held(o), tx.plain(args[2])):
		return errIncompatible
	}
	room = tx.newReply(1)
	return room.held(tx.get(args[1]))
}

func simpleFlushAll(tx *Tx, args [][]byte) resp.Value {
	classicFlush(tx, args)
	tx.dropSchedule()
	return resp.Int(1)
}

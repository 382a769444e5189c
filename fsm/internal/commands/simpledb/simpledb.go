package simpledb

import (
	"github.com/trivetdb/trivet/fsm/cost"
	"github.com/trivetdb/trivet/fsm/internal/exec"
	"github.com/trivetdb/trivet/fsm/internal/keyspace"
	"github.com/trivetdb/trivet/fsm/internal/notify"
	"github.com/trivetdb/trivet/resp"
)

// simpledb's error replies.
var (
	errKeyType      = resp.Err("Operation against wrong key type.")
	errValueType    = resp.Err("Operation against wrong value type.")
	errIncompatible = resp.Err("Incompatible data-types")
	errUnhandled    = resp.Err("Unhandled server error")
)

func simpleGet(tx *exec.Tx, args [][]byte) resp.Value { return simpleMGet(tx, args).Elems[0] }

func simpleMGet(tx *exec.Tx, args [][]byte) resp.Value {
	reply := tx.NewReply(len(args) - 1)
	all := make([]resp.Value, len(args)-1)
	for i, key := range args[1:] {
		all[i] = showObject(&reply, tx.Get(key))
	}
	return resp.List(all...)
}

func simplePop(tx *exec.Tx, args [][]byte) resp.Value { return simpleMPop(tx, args).Elems[0] }

func simpleMPop(tx *exec.Tx, args [][]byte) resp.Value {
	reply := tx.NewReply(len(args) - 1)
	all := make([]resp.Value, len(args)-1)
	for i, key := range args[1:] {
		tx.Charge(cost.Insert)
		all[i] = showObject(&reply, tx.Get(key))
		if !all[i].IsError() && tx.Remove(key) {
			tx.NotifyDeleted(key)
		}
	}
	return resp.List(all...)
}

// simpleSet is SET, and SETEX, which has the seconds as well.
func simpleSet(tx *exec.Tx, args [][]byte) resp.Value {
	o := wholeArgument(tx, args[2])
	if len(args) == 4 {
		at, ok := deadlineAfter(tx, args[3])
		if !ok {
			return errUnhandled
		}
		o.Due = keyspace.DueAt(at, "")
	}
	tx.Put(args[1], o)
	tx.Notify(notify.String, "set", args[1])
	return resp.Int(1)
}

func simpleSetNX(tx *exec.Tx, args [][]byte) resp.Value {
	if tx.Get(args[1]) != nil {
		return resp.Int(0)
	}
	tx.Put(args[1], singleArgument(tx, args[2]))
	tx.Notify(notify.String, "set", args[1])
	return resp.Int(1)
}

// simpleGetSet keeps the deadline, as do all that change a number.
func simpleGetSet(tx *exec.Tx, args [][]byte) resp.Value {
	reply := tx.NewReply(1)
	o := tx.Get(args[1])
	old := showObject(&reply, o)
	if old.IsError() {
		return old
	}
	putOver(tx, args[1], o, singleArgument(tx, args[2]))
	return old
}

// putOver makes a key, which holds o or nothing, hold another value for as long.
func putOver(tx *exec.Tx, key []byte, o, next *keyspace.Object) {
	if o != nil {
		next.Due = o.Due
	}
	tx.Put(key, next)
	tx.Notify(notify.String, "set", key)
}

// setAll sets keys to values, which alternate; at is when they expire, 0 for never.
func setAll(tx *exec.Tx, pairs [][]byte, at int64) resp.Value {
	if len(pairs)%2 == 1 {
		return errUnhandled
	}
	tx.Charge(cost.Times(len(pairs)/2, cost.Insert))
	for i := 0; i < len(pairs); i += 2 {
		o := singleArgument(tx, pairs[i+1])
		o.Due = keyspace.DueAt(at, "")
		tx.Put(pairs[i], o)
		tx.Notify(notify.String, "set", pairs[i])
	}
	return resp.Int(int64(len(pairs) / 2))
}

func simpleMSet(tx *exec.Tx, args [][]byte) resp.Value { return setAll(tx, args[1:], 0) }

func simpleMSetEx(tx *exec.Tx, args [][]byte) resp.Value {
	at, ok := deadlineAfter(tx, args[1])
	if !ok {
		return errUnhandled
	}
	if v := setAll(tx, args[2:], at); v.IsError() {
		return v
	}
	return resp.Nil
}

// deadlineAfter returns the time that is so many seconds from now.
func deadlineAfter(tx *exec.Tx, seconds []byte) (at int64, ok bool) {
	v := plainArgument(tx, seconds)
	if !isNumber(v) {
		return 0, false
	}
	const most = 1e12 // some 30,000 years
	f := min(max(asFloat(v), -most), most)
	return max(tx.Now+int64(f*1000), 1), true
}

func simpleExpire(tx *exec.Tx, args [][]byte) resp.Value {
	at, ok := deadlineAfter(tx, args[2])
	if !ok {
		return errUnhandled
	}
	if tx.Get(args[1]) != nil {
		tx.Expire(args[1], at)
		tx.Notify(notify.Generic, "expire", args[1])
	}
	return resp.Nil
}

// simpleAppend answers what the key holds then. What is no queue stays as it is, as in
// simpledb, which makes the sum and forgets it.
func simpleAppend(tx *exec.Tx, args [][]byte) resp.Value {
	o := tx.Get(args[1])
	reply := tx.NewReply(1)
	switch {
	case o == nil:
		tx.Put(args[1], wholeArgument(tx, args[2]))
	case o.Kind == keyspace.List || tx.HoldsNone(o, keyspace.List):
		extend(tx, args[1], args[2])
	case !summable(showObject(&reply, o), plainArgument(tx, args[2])):
		return errIncompatible
	}
	reply = tx.NewReply(1)
	return showObject(&reply, tx.Get(args[1]))
}

func simpleFlushAll(tx *exec.Tx, args [][]byte) resp.Value {
	classicFlush(tx, args)
	tx.Keyspace().DropSchedule()
	return resp.Int(1)
}

// asElements propagates a command that adds or removes elements, and so saves sending the whole container.
func asElements(name string) exec.Rewriter {
	return func(tx *exec.Tx, args [][]byte, _ resp.Value) {
		if len(args) > 2 {
			tx.Propagate(name, args[1:])
		}
	}
}

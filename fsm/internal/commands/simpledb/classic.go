package simpledb

import (
	"github.com/trivetdb/trivet/fsm/cost"
	"github.com/trivetdb/trivet/fsm/internal/commands/str"
	"github.com/trivetdb/trivet/fsm/internal/errs"
	"github.com/trivetdb/trivet/fsm/internal/exec"
	"github.com/trivetdb/trivet/fsm/internal/keyspace"
	"github.com/trivetdb/trivet/fsm/internal/limits"
	"github.com/trivetdb/trivet/fsm/internal/notify"
	"github.com/trivetdb/trivet/fsm/num"
	"github.com/trivetdb/trivet/resp"
)

// typedAnswer returns the value of o with the type that a classic client stored. The
// caller has charged for the reply.
func typedAnswer(tx *exec.Tx, o *keyspace.Object) resp.Value {
	if o != nil && o.Kind == keyspace.Integer {
		n, _ := o.Integer()
		return resp.Int(n)
	}
	return str.ValueReply(tx, o)
}

func classicGet(tx *exec.Tx, args [][]byte) resp.Value {
	o := tx.Get(args[1])
	tx.ChargeReply(str.ReplySize(o))
	return typedAnswer(tx, o)
}

func classicMGet(tx *exec.Tx, args [][]byte) resp.Value {
	return str.MultiGet(tx, args[1:], func(o *keyspace.Object) resp.Value { return typedAnswer(tx, o) })
}

func classicSet(tx *exec.Tx, args [][]byte) resp.Value {
	tx.Charge(cost.Insert)
	o, fail := typedArgument(tx, args, 2)
	if fail.IsError() {
		return fail
	}
	tx.Put(args[1], o)
	tx.Notify(notify.String, "set", args[1])
	return resp.Int(1)
}

func classicMSet(tx *exec.Tx, args [][]byte) resp.Value {
	if len(args)%2 == 0 {
		return errs.Arity("mset")
	}
	tx.Charge(cost.Times(len(args)/2, cost.Insert))
	objects := make([]*keyspace.Object, 0, len(args)/2)
	for i := 2; i < len(args); i += 2 {
		o, fail := typedArgument(tx, args, i)
		if fail.IsError() {
			return fail
		}
		objects = append(objects, o)
	}
	for i, o := range objects {
		tx.Put(args[2*i+1], o)
		tx.Notify(notify.String, "set", args[2*i+1])
	}
	return resp.Int(int64(len(objects)))
}

// classicFlush deletes all keys and returns how many there were. Below level 1 it
// looks at each key to count them, which also sends the notifications of expired ones.
func classicFlush(tx *exec.Tx, _ [][]byte) resp.Value {
	n := tx.Keys().Len() - tx.Keys().Passed(tx.Now)
	if !tx.Bounded() {
		n = 0
		for o := range tx.Keys().All() {
			if tx.Get([]byte(o.Key)) != nil {
				n++
			}
		}
	}
	tx.Clear(tx.DB)
	return resp.Int(int64(n))
}

// typedArgument returns an object for argument i of a Typed command.
func typedArgument(tx *exec.Tx, args [][]byte, i int) (*keyspace.Object, resp.Value) {
	tx.Charge(cost.Made(len(args[i])))
	if tx.Typed == nil || !tx.Typed[i] {
		return &keyspace.Object{Str: string(args[i])}, resp.Nil
	}
	lim := resp.NoLimits
	lim.Depth = resp.DefaultLimits.Depth // the parsers of requests allow no more; it bounds the recursion
	v, rest, err := resp.ParseValue(args[i], lim)
	switch {
	case err != nil || len(rest) > 0:
		return nil, errs.Syntax
	case v.Kind == resp.Integer:
		return &keyspace.Object{Kind: keyspace.Integer, Str: num.Format(v.Int)}, resp.Nil
	case v.Kind == resp.Bulk, v.Kind == resp.BigNumber:
		return &keyspace.Object{Str: v.Str}, resp.Nil
	}
	values, _ := limits.SizeOf(&v)
	tx.Charge(cost.Times(values, cost.Lookup))
	return keyspace.New(keyspace.Classic, v), resp.Nil
}

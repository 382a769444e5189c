package fsm

import (
	"github.com/trivetdb/trivet/fsm/cost"
	"github.com/trivetdb/trivet/fsm/internal/errs"
	"github.com/trivetdb/trivet/fsm/internal/keyspace"
	"github.com/trivetdb/trivet/fsm/internal/notify"
	"github.com/trivetdb/trivet/resp"
)

// classicCode has the six commands of the classic protocol, answered as its own server
// does. On a classic port they hide the Redis commands of the same names.
var classicCode = code{
	"CLASSIC|GET":    classicGet,
	"CLASSIC|SET":    classicSet,
	"CLASSIC|DELETE": del,
	"CLASSIC|FLUSH":  classicFlush,
	"CLASSIC|MGET":   classicMGet,
	"CLASSIC|MSET":   classicMSet,
}

// typedAnswer returns the value of o with the type that a classic client stored. The
// caller has charged for the reply.
func (tx *Tx) typedAnswer(o *keyspace.Object) resp.Value {
	if o != nil && o.Kind == keyspace.Integer {
		n, _ := o.Integer()
		return resp.Int(n)
	}
	return tx.answer(o)
}

func classicGet(tx *Tx, args [][]byte) resp.Value {
	o := tx.get(args[1])
	tx.ChargeReply(replySize(o))
	return tx.typedAnswer(o)
}

func classicMGet(tx *Tx, args [][]byte) resp.Value {
	return tx.several(args[1:], tx.typedAnswer)
}

func classicSet(tx *Tx, args [][]byte) resp.Value {
	tx.Charge(cost.Insert)
	o, fail := tx.value(args, 2)
	if fail.IsError() {
		return fail
	}
	tx.put(args[1], o)
	tx.notify(notify.String, "set", args[1])
	return resp.Int(1)
}

func classicMSet(tx *Tx, args [][]byte) resp.Value {
	if len(args)%2 == 0 {
		return errs.Arity("mset")
	}
	tx.Charge(cost.Times(len(args)/2, cost.Insert))
	objects := make([]*keyspace.Object, 0, len(args)/2)
	for i := 2; i < len(args); i += 2 {
		o, fail := tx.value(args, i)
		if fail.IsError() {
			return fail
		}
		objects = append(objects, o)
	}
	for i, o := range objects {
		tx.put(args[2*i+1], o)
		tx.notify(notify.String, "set", args[2*i+1])
	}
	return resp.Int(int64(len(objects)))
}

// classicFlush deletes all keys and returns how many there were. Below level 1 it
// looks at each key to count them, which also sends the notifications of expired ones.
func classicFlush(tx *Tx, _ [][]byte) resp.Value {
	n := tx.keys().Len() - tx.keys().Due.Passed(tx.now)
	if tx.Bounded() {
		tx.st.clear(tx.db)
		return resp.Int(int64(n))
	}
	n = 0
	for o := range tx.keys().All() {
		if tx.get([]byte(o.Key)) != nil {
			n++
		}
	}
	tx.st.clear(tx.db)
	return resp.Int(int64(n))
}

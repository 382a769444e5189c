package str

import (
	"math"
	"math/big"

	"github.com/trivetdb/trivet/fsm/cost"
	"github.com/trivetdb/trivet/fsm/internal/commands/syntax"
	"github.com/trivetdb/trivet/fsm/internal/errs"
	"github.com/trivetdb/trivet/fsm/internal/exec"
	"github.com/trivetdb/trivet/fsm/internal/keyspace"
	"github.com/trivetdb/trivet/fsm/internal/notify"
	"github.com/trivetdb/trivet/fsm/num"
	"github.com/trivetdb/trivet/resp"
)

var errDecrement = resp.Err("ERR decrement would overflow")

func incr(tx *exec.Tx, args [][]byte) resp.Value { return addTo(tx, args[1], 1) }
func decr(tx *exec.Tx, args [][]byte) resp.Value { return addTo(tx, args[1], -1) }

func incrBy(tx *exec.Tx, args [][]byte) resp.Value {
	n, ok := num.Parse(args[2])
	if !ok {
		return errs.NotInteger
	}
	return addTo(tx, args[1], n)
}

func decrBy(tx *exec.Tx, args [][]byte) resp.Value {
	n, fail := syntax.AtLeast(args[2], -math.MaxInt64, errDecrement)
	if fail.IsError() {
		return fail
	}
	return addTo(tx, args[1], -n)
}

// addTo adds n to the integer at key. A value that a classic client stored as an integer
// stays one.
func addTo(tx *exec.Tx, key []byte, n int64) resp.Value {
	o := tx.Get(key)
	if !keyspace.IsString(o) {
		return errs.WrongType
	}
	old := int64(0)
	if o != nil {
		var ok bool
		if old, ok = o.Integer(); !ok {
			return errs.NotInteger
		}
	}
	sum, ok := num.Add(old, n)
	if !ok {
		return errs.Overflow
	}
	if o == nil {
		tx.Put(key, &keyspace.Object{Str: num.Format(sum)})
	} else {
		tx.Edit(key, o).Str = num.Format(sum)
	}
	tx.Notify(notify.String, "incrby", key)
	return resp.Int(sum)
}

func incrByFloat(tx *exec.Tx, args [][]byte) resp.Value {
	o := tx.Get(args[1])
	if !keyspace.IsString(o) {
		return errs.WrongType
	}
	text := "0"
	if o != nil {
		text = o.Text().Head(syntax.MaxFloat)
	}
	tx.Charge(cost.Times(min(len(text), syntax.MaxFloat)+min(len(args[2]), syntax.MaxFloat), syntax.FloatStep) + syntax.FloatSum)
	old, finite, ok := syntax.Float([]byte(text))
	by, byFinite, byOK := syntax.Float(args[2])
	switch {
	case !ok || !byOK:
		return errs.NotFloat
	case !finite || !byFinite:
		return errs.NaN
	}
	f := new(big.Float).SetPrec(syntax.FloatBits).Add(old, by)
	if f.MantExp(nil) > syntax.MaxFloatExp {
		return errs.NaN
	}
	sum := syntax.FormatFloat(f)
	if o == nil {
		tx.Put(args[1], &keyspace.Object{Str: sum})
	} else {
		tx.Edit(args[1], o).SetText(sum)
	}
	tx.Notify(notify.String, "incrbyfloat", args[1])
	return resp.Str(sum)
}

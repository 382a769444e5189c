package hash

import (
	"math/big"
	"strings"

	"github.com/trivetdb/trivet/fsm/cost"
	"github.com/trivetdb/trivet/fsm/internal/commands/syntax"
	"github.com/trivetdb/trivet/fsm/internal/errs"
	"github.com/trivetdb/trivet/fsm/internal/exec"
	"github.com/trivetdb/trivet/fsm/internal/keyspace"
	"github.com/trivetdb/trivet/fsm/internal/limits"
	"github.com/trivetdb/trivet/fsm/num"
	"github.com/trivetdb/trivet/fsm/value"
	"github.com/trivetdb/trivet/resp"
)

var (
	errInfinity  = resp.Err("ERR value is NaN or Infinity")
	errHashInt   = resp.Err("ERR hash value is not an integer")
	errHashFloat = resp.Err("ERR hash value is not a float")
)

// At returns the hash at a key and whether there is one.
func At(tx *exec.Tx, key []byte) (h View, ok bool, fail resp.Value) {
	o := tx.Get(key)
	switch {
	case o == nil || o.Kind != keyspace.Hash && tx.HoldsNone(o, keyspace.Hash):
		return h, false, resp.Nil
	case o.Kind != keyspace.Hash:
		return h, false, errs.WrongType
	}
	return In(tx, o), true, resp.Nil
}

// Change returns the hash at a key for changing n fields, and creates it if needed.
// The caller must leave a field in it or call DropEmpty.
func Change(tx *exec.Tx, key []byte, n int) (h View, fail resp.Value) {
	o := tx.Get(key)
	switch {
	case o == nil || o.Kind != keyspace.Hash && tx.HoldsNone(o, keyspace.Hash):
		o = tx.Begin(key, o, keyspace.Hash)
	case o.Kind != keyspace.Hash:
		return h, errs.WrongType
	default:
		if o.FieldsExpire() {
			tx.Charge(cost.Times(n, 2*cost.Rank))
		}
		o = tx.Edit(key, o)
	}
	return In(tx, o), resp.Nil
}

func hset(tx *exec.Tx, args [][]byte) resp.Value {
	if len(args)%2 == 1 {
		return errs.Arity(strings.ToLower(string(args[0])))
	}
	if n := tx.ChargeEach(args[2:], cost.Insert/2); n > value.LongKeys {
		h, ok, _ := At(tx, args[1])
		if !ok {
			h = View{Hash: &value.Hash{}}
		}
		tx.Charge(h.Comparing(args[2:], 2, n))
	}
	h, fail := Change(tx, args[1], len(args)/2-1)
	if fail.IsError() {
		return fail
	}
	h.Reserve(len(args)/2 - 1)
	created := int64(0)
	for i := 2; i < len(args); i += 2 {
		if h.Put(string(args[i]), tx.Keep(args[i+1])) {
			created++
		}
	}
	NotifyFields(tx, "hset", args[1], FieldNames(tx, args[2:], 2))
	if resp.Is(args[0], "HMSET") {
		return resp.OK
	}
	return resp.Int(created)
}

func hsetNX(tx *exec.Tx, args [][]byte) resp.Value {
	h, ok, fail := At(tx, args[1])
	if fail.IsError() {
		return fail
	}
	if ok {
		tx.Charge(h.Search(len(args[2])))
		if h.has(string(args[2])) {
			return resp.Int(0)
		}
	}
	tx.Charge(cost.Insert + cost.Made(len(args[2])+len(args[3])))
	h, _ = Change(tx, args[1], 1)
	h.Put(string(args[2]), tx.Keep(args[3]))
	NotifyFields(tx, "hset", args[1], FieldNames(tx, args[2:], 2))
	return resp.Int(1)
}

// fieldAt returns the value of a field and whether it exists.
func fieldAt(tx *exec.Tx, args [][]byte) (value string, ok bool, fail resp.Value) {
	h, ok, fail := At(tx, args[1])
	if ok {
		tx.Charge(h.Search(len(args[2])))
		if tx.Concurrent && h.Bytes() > limits.HoldStep { // it may have to wait for its turn before it loads a long value
			n, _ := h.length(resp.Shared(args[2]))
			tx.HoldBriefly(n)
		}
		value, ok = h.Value(tx, resp.Shared(args[2]))
	}
	return value, ok, fail
}

// fieldLength is fieldAt for the length of the value, which it does not load.
func fieldLength(tx *exec.Tx, args [][]byte) (n int, ok bool, fail resp.Value) {
	h, ok, fail := At(tx, args[1])
	if ok {
		tx.Charge(h.Search(len(args[2])))
		n, ok = h.length(resp.Shared(args[2]))
	}
	return n, ok, fail
}

func hget(tx *exec.Tx, args [][]byte) resp.Value {
	value, ok, fail := fieldAt(tx, args)
	if !ok {
		return fail
	}
	return resp.Str(value)
}

func hexists(tx *exec.Tx, args [][]byte) resp.Value {
	_, ok, fail := fieldLength(tx, args)
	if !ok {
		return exec.OrZero(fail)
	}
	return resp.Int(1)
}

func hstrlen(tx *exec.Tx, args [][]byte) resp.Value {
	n, ok, fail := fieldLength(tx, args)
	if !ok {
		return exec.OrZero(fail)
	}
	return resp.Int(int64(n))
}

func hlen(tx *exec.Tx, args [][]byte) resp.Value {
	return tx.LengthAt(args[1], keyspace.Hash)
}

func hmget(tx *exec.Tx, args [][]byte) resp.Value {
	h, ok, fail := At(tx, args[1])
	if fail.IsError() {
		return fail
	}
	reply := tx.NewReply(len(args) - 2)
	values := make([]resp.Value, len(args)-2)
	for i, field := range args[2:] {
		if !ok {
			break
		}
		tx.Charge(h.Search(len(field)))
		if value, there := h.Value(tx, resp.Shared(field)); there {
			values[i] = reply.Str(value)
		}
	}
	return resp.List(values...)
}

// hashReply returns the fields, their values or both, in order.
func hashReply(tx *exec.Tx, h View, keys, values bool) []resp.Value {
	each := h.live(tx)
	n := h.Size()
	if keys && values {
		n *= 2
	}
	reply := tx.NewReply(n)
	all := make([]resp.Value, 0, n)
	for f := range each {
		if keys {
			all = append(all, reply.Str(f.Name()))
		}
		if values {
			tx.Loading(f.Len())
			all = append(all, reply.Str(f.Value()))
		}
	}
	return all
}

func hgetAll(tx *exec.Tx, args [][]byte) resp.Value {
	h, ok, fail := At(tx, args[1])
	switch {
	case fail.IsError():
		return fail
	case !ok:
		return resp.Dict()
	}
	return resp.Dict(hashReply(tx, h, true, true)...)
}

// listAll returns the function of HKEYS, or that of HVALS.
func listAll(keys bool) exec.Func {
	return func(tx *exec.Tx, args [][]byte) resp.Value {
		h, ok, fail := At(tx, args[1])
		if !ok {
			return exec.OrEmpty(fail)
		}
		return resp.List(hashReply(tx, h, keys, !keys)...)
	}
}

func hdel(tx *exec.Tx, args [][]byte) resp.Value {
	h, ok, fail := At(tx, args[1])
	if !ok {
		return exec.OrZero(fail)
	}
	tx.Charge(h.Comparing(args[2:], 1, tx.ChargeEach(args[2:], cost.Insert)))
	deleted := int64(0)
	var names []string
	for _, arg := range args[2:] {
		field := string(arg)
		if !h.has(field) {
			continue
		}
		if deleted == 0 { // do not mark the hash as changed before this
			h, _ = Change(tx, args[1], len(args)-2)
		}
		h.Remove(field)
		names = AppendField(tx, names, field)
		deleted++
	}
	if deleted > 0 {
		NotifyFields(tx, "hdel", args[1], names)
	}
	tx.DropEmpty(args[1])
	return resp.Int(deleted)
}

func hincrBy(tx *exec.Tx, args [][]byte) resp.Value {
	by, ok := num.Parse(args[3])
	if !ok {
		return errs.NotInteger
	}
	value, there, fail := fieldAt(tx, args)
	if fail.IsError() {
		return fail
	}
	old := int64(0)
	if there {
		if old, ok = num.Parse([]byte(value)); !ok {
			return errHashInt
		}
	}
	sum, ok := num.Add(old, by)
	if !ok {
		return errs.Overflow
	}
	tx.Charge(cost.Insert + cost.Made(len(args[2])))
	h, _ := Change(tx, args[1], 1)
	h.Update(string(args[2]), num.Format(sum))
	NotifyFields(tx, "hincrby", args[1], FieldNames(tx, args[2:], 2))
	return resp.Int(sum)
}

// FloatWork is the steps of adding two numbers of up to 5000 digits.
const FloatWork = 1000

func hincrByFloat(tx *exec.Tx, args [][]byte) resp.Value {
	tx.Charge(FloatWork + cost.Made(len(args[2])+len(args[3])))
	by, byFinite, ok := syntax.Float(args[3])
	switch {
	case !ok:
		return errs.NotFloat
	case !byFinite:
		return errInfinity
	}
	value, there, fail := fieldAt(tx, args)
	if fail.IsError() {
		return fail
	}
	if !there {
		value = "0"
	}
	old, finite, ok := syntax.Float([]byte(value))
	switch {
	case !ok:
		return errHashFloat
	case !finite:
		return errs.NaN
	}
	f := new(big.Float).SetPrec(syntax.FloatBits).Add(old, by)
	if f.MantExp(nil) > syntax.MaxFloatExp {
		return errs.NaN
	}
	sum := syntax.FormatFloat(f)
	h, _ := Change(tx, args[1], 1)
	h.Update(string(args[2]), sum)
	NotifyFields(tx, "hincrbyfloat", args[1], FieldNames(tx, args[2:], 2))
	return resp.Str(sum)
}

package simpledb

import (
	"math"
	"math/big"
	"slices"
	"strconv"
	"strings"

	"github.com/trivetdb/trivet/fsm/cost"
	"github.com/trivetdb/trivet/fsm/internal/commands/hash"
	"github.com/trivetdb/trivet/fsm/internal/commands/str"
	"github.com/trivetdb/trivet/fsm/internal/exec"
	"github.com/trivetdb/trivet/fsm/internal/keyspace"
	"github.com/trivetdb/trivet/fsm/internal/limits"
	"github.com/trivetdb/trivet/fsm/num"
	"github.com/trivetdb/trivet/fsm/value"
	"github.com/trivetdb/trivet/resp"
)

// simpleKinds are the containers of simpledb, which may be empty, unlike those of Redis.
var simpleKinds = []struct {
	kind         keyspace.Kind
	empty, shown resp.Kind
	letter       byte // the first letter of its commands
}{
	{keyspace.List, exec.EmptyForms[keyspace.List], resp.Array, 'L'},
	{keyspace.Hash, exec.EmptyForms[keyspace.Hash], resp.Map, 'H'},
	{keyspace.Set, exec.EmptyForms[keyspace.Set], resp.Set, 'S'},
}

// emptyKind returns the kind of the empty container in o, if it has one, and how clients
// see it.
func emptyKind(o *keyspace.Object) (k keyspace.Kind, shown resp.Value, ok bool) {
	if v, is := o.Held().(resp.Value); is && len(v.Elems) == 0 {
		for _, row := range simpleKinds {
			if row.empty == v.Kind {
				return row.kind, resp.Value{Kind: row.shown}, true
			}
		}
	}
	return 0, resp.Nil, false
}

// none returns an object with an empty container of a kind.
func none(k keyspace.Kind) *keyspace.Object {
	for _, row := range simpleKinds {
		if row.kind == k {
			return keyspace.New(keyspace.Classic, resp.Value{Kind: row.empty})
		}
	}
	panic("a kind that simpledb has not")
}

// leaveEmpty stores an empty container of kind k if the key is missing or its container has
// become empty. It creates no key if the data exceeds maxmemory, or during a shortage.
func leaveEmpty(tx *exec.Tx, key []byte, k keyspace.Kind) {
	leaveNextEmpty(tx, new(exec.Cutoff), key, k)
}

// leaveNextEmpty is leaveEmpty for each of a command's several keys.
func leaveNextEmpty(tx *exec.Tx, cutoff *exec.Cutoff, key []byte, k keyspace.Kind) {
	o := tx.Get(key)
	if o == nil {
		if !cutoff.OmitsKey(tx) {
			tx.Put(key, none(k))
		}
		return
	}
	if c, ok := o.Value().(value.Container); ok && c.Size() == 0 {
		next := none(k)
		next.Due = o.Due
		tx.Convert(key, next)
	}
}

// simpleMake takes the name of the command that has read, and its keys. In simpledb a
// read of a missing key makes an empty value. Here a read cannot write, so the node sends
// this after it.
func simpleMake(tx *exec.Tx, args [][]byte) resp.Value {
	for _, row := range simpleKinds {
		if len(args[1]) == 0 || args[1][0] != row.letter {
			continue
		}
		var cutoff exec.Cutoff
		for _, key := range args[2:] {
			tx.Charge(cost.Insert)
			leaveNextEmpty(tx, &cutoff, key, row.kind)
		}
	}
	return resp.Int(1)
}

// simpleView is exec.View with simpledb's error.
func simpleView[C value.Container](tx *exec.Tx, key []byte, k keyspace.Kind) (c C, ok bool, fail resp.Value) {
	if c, ok, fail = exec.View[C](tx, key, k); fail.IsError() {
		fail = errKeyType
	}
	return c, ok, fail
}

// plainArgument returns the value of an argument.
func plainArgument(tx *exec.Tx, arg []byte) resp.Value {
	tx.Charge(cost.Made(len(arg)))
	v, _ := resp.ParsePlain(arg, math.MaxInt)
	if v.Elems != nil {
		values, _ := limits.SizeOf(&v)
		tx.Charge(cost.Times(values, cost.Lookup))
	}
	return v
}

// asPlain is the inverse of plainArgument.
func asPlain(tx *exec.Tx, v resp.Value) string {
	tx.Charge(cost.Push)
	b := v.AppendPlain(nil)
	tx.Charge(cost.Made(len(b)))
	return string(b)
}

// singleArgument returns an object with an argument as one value, whatever its type.
func singleArgument(tx *exec.Tx, arg []byte) *keyspace.Object {
	if len(arg) > 0 && arg[0] == 0 {
		return keyspace.New(keyspace.Classic, plainArgument(tx, arg))
	}
	tx.Charge(cost.Made(len(arg)))
	if _, ok := num.Parse(arg); ok {
		return &keyspace.Object{Kind: keyspace.Integer, Str: string(arg)}
	}
	return &keyspace.Object{Str: tx.Keep(arg)}
}

// wholeArgument returns an object for the argument of SET. A container is stored as one value.
func wholeArgument(tx *exec.Tx, arg []byte) *keyspace.Object {
	if !resp.PlainContainer(arg) {
		return singleArgument(tx, arg)
	}
	v := plainArgument(tx, arg)
	k := keyspace.List
	switch v.Kind {
	case resp.Array:
	case resp.Map:
		k = keyspace.Hash
	case resp.Set:
		k = keyspace.Set
	default:
		return singleArgument(tx, arg)
	}
	if len(v.Elems) == 0 {
		return none(k)
	}
	tx.Charge(cost.Times(len(v.Elems), cost.Insert))
	made := keyspace.NewContainer(k, tx.Epoch())
	for i := 0; i < len(v.Elems); i++ {
		elem := asPlain(tx, v.Elems[i])
		switch c := made.(type) {
		case *value.List:
			c.PushBack(elem)
		case *value.Set:
			c.Add(elem)
		case *value.Hash:
			i++
			c.Put(elem, asPlain(tx, v.Elems[i]))
		}
	}
	return keyspace.New(k, made)
}

// showObject returns the value of o as clients of simpledb see it. The caller has counted one
// value.
func showObject(r *exec.Reply, o *keyspace.Object) resp.Value {
	if o == nil {
		return resp.Nil
	}
	switch c := o.Value().(type) {
	case resp.Value:
		if _, shown, ok := emptyKind(o); ok {
			return shown
		}
		values, bytes := limits.SizeOf(&c)
		r.Take(values-1, bytes)
		return c
	case *value.List:
		return resp.List(showElements(r, c, 0, c.Size())...)
	case *value.Set:
		return resp.Value{Kind: resp.Set, Elems: showMembers(r, c)}
	case *value.Hash, *value.ExpiringHash:
		return resp.Dict(showEntries(r, hash.In(r.Tx, o), true, true)...)
	case *value.LongString: // a string like any other
	case value.Container:
		return errKeyType
	}
	t := o.Text()
	return showPlain(r, str.FlatText(r.Tx, t, 0, t.Len()))
}

// showPlain returns the value that is encoded in a string, and counts its bytes. The caller
// has counted the value.
func showPlain(r *exec.Reply, s string) resp.Value {
	r.Take(0, len(s))
	r.Tx.Charge(cost.Read(len(s)))
	if strings.HasPrefix(s, "\x00") {
		r.Tx.Charge(cost.Made(len(s)))
	}
	v, ok := resp.ParsePlain(s, r.Left)
	if !ok {
		panic(limits.Exceeded{Reply: limits.ErrReply})
	}
	if v.Elems != nil {
		values, _ := limits.SizeOf(&v)
		r.Take(values-1, 0)
		r.Tx.Charge(cost.Times(values, cost.Lookup))
	}
	return v
}

func isNumber(v resp.Value) bool {
	return v.Kind == resp.Integer || v.Kind == resp.BigNumber || v.Kind == resp.Double
}

// asFloat returns v as a number, or 0.
func asFloat(v resp.Value) float64 {
	switch v.Kind {
	case resp.Integer:
		return float64(v.Int)
	case resp.Double:
		return v.Float()
	}
	f, _ := strconv.ParseFloat(v.Str, 64) // infinite on overflow
	return f
}

// summable reports whether Python can add b to a.
func summable(a, b resp.Value) bool {
	joined := a.Kind == resp.Bulk || a.Kind == resp.Verbatim || a.Kind == resp.Array
	return isNumber(a) && isNumber(b) || joined && a.Kind == b.Kind
}

// plus returns Python's a + b, if there is such a value.
func plus(tx *exec.Tx, a, b resp.Value) (resp.Value, bool) {
	switch {
	case !summable(a, b):
		return resp.Nil, false
	case !isNumber(a):
		tx.Charge(cost.Made(len(a.Str)+len(b.Str)) + cost.Times(len(a.Elems)+len(b.Elems), cost.Push))
		return resp.Value{Kind: a.Kind, Str: a.Str + b.Str, Elems: slices.Concat(a.Elems, b.Elems)}, true
	case a.Kind == resp.Double || b.Kind == resp.Double:
		f := asFloat(a) + asFloat(b)
		return resp.Number(f), !math.IsInf(f, 0) && !math.IsNaN(f)
	}
	if n, ok := num.Add(a.Int, b.Int); ok && a.Kind == resp.Integer && b.Kind == resp.Integer {
		return resp.Int(n), true
	}
	tx.Charge(hash.FloatWork)
	sum := asBig(a)
	return fromBig(sum.Add(sum, asBig(b))), true
}

func fromBig(n *big.Int) resp.Value {
	if n.IsInt64() {
		return resp.Int(n.Int64())
	}
	return resp.Big(n.String())
}

func asBig(v resp.Value) *big.Int {
	n := big.NewInt(v.Int)
	if v.Kind == resp.BigNumber {
		n.SetString(v.Str, 10)
	}
	return n
}

// minus returns Python's -1 * v, if there is such a value. For a string or list that is an
// empty one.
func minus(tx *exec.Tx, v resp.Value) (resp.Value, bool) {
	switch {
	case v.Kind == resp.Double:
		return resp.Float(-v.Float()), true
	case isNumber(v):
		n := asBig(v)
		return fromBig(n.Neg(n)), true
	}
	return resp.Value{Kind: v.Kind}, summable(v, v)
}

func simpleIncr(tx *exec.Tx, args [][]byte) resp.Value {
	by := resp.Int(1)
	if len(args) == 3 {
		by = plainArgument(tx, args[2])
	}
	return increase(tx, args[1], by)
}

func simpleDecr(tx *exec.Tx, args [][]byte) resp.Value {
	by, ok := resp.Int(-1), true
	if len(args) == 3 {
		if by, ok = minus(tx, plainArgument(tx, args[2])); !ok {
			return errUnhandled
		}
	}
	return increase(tx, args[1], by)
}

// increase adds to the number at a key. A missing key is set to by, whatever its type.
func increase(tx *exec.Tx, key []byte, by resp.Value) resp.Value {
	o := tx.Get(key)
	if o != nil {
		if _, _, empty := emptyKind(o); empty || o.Kind > keyspace.Classic {
			return errKeyType
		}
		reply := tx.NewReply(1)
		old := showObject(&reply, o)
		if !isNumber(old) {
			return errValueType
		}
		var ok bool
		if by, ok = plus(tx, old, by); !ok {
			return errUnhandled
		}
	}
	putOver(tx, key, o, singleArgument(tx, []byte(asPlain(tx, by))))
	return by
}

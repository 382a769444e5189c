package str

import (
	"math"
	"strings"

	"github.com/trivetdb/trivet/fsm/cost"
	"github.com/trivetdb/trivet/fsm/internal/commands/syntax"
	"github.com/trivetdb/trivet/fsm/internal/errs"
	"github.com/trivetdb/trivet/fsm/internal/exec"
	"github.com/trivetdb/trivet/fsm/internal/keyspace"
	"github.com/trivetdb/trivet/fsm/internal/level"
	"github.com/trivetdb/trivet/fsm/internal/limits"
	"github.com/trivetdb/trivet/fsm/internal/notify"
	"github.com/trivetdb/trivet/fsm/num"
	"github.com/trivetdb/trivet/resp"
)

var (
	errOffset    = resp.Err("ERR offset is out of range")
	errTooLong   = resp.Err("ERR string exceeds maximum allowed size (proto-max-bulk-len)")
	errMsetKeys  = resp.Err("ERR invalid numkeys value")
	errMsetPairs = resp.Err("ERR wrong number of key-value pairs")
)

// ReplySize returns the number of values and bytes in the reply of GET.
func ReplySize(o *keyspace.Object) (values, bytes int) {
	switch {
	case o == nil:
		return 1, 0
	case o.Kind == keyspace.Classic:
		v := o.Value().(resp.Value)
		return limits.SizeOf(&v)
	}
	return 1, o.TextLen()
}

// getReply returns what a Redis client gets for o with GET.
func getReply(tx *exec.Tx, o *keyspace.Object) resp.Value {
	if o != nil && o.Kind == keyspace.String {
		n := o.TextLen()
		tx.ChargeReply(1, n)
		tx.HoldBriefly(n)
		t := o.Text()
		return resp.Str(FlatText(tx, t, 0, t.Len()))
	}
	tx.ChargeReply(ReplySize(o))
	return ValueReply(tx, o)
}

// ValueReply is getReply for a reply that the caller has charged for.
func ValueReply(tx *exec.Tx, o *keyspace.Object) resp.Value {
	switch {
	case o == nil:
		return resp.Nil
	case o.Kind == keyspace.Classic:
		return o.Value().(resp.Value)
	case keyspace.IsString(o):
		t := o.Text()
		return resp.Str(FlatText(tx, t, 0, t.Len()))
	}
	return errs.WrongType
}

func get(tx *exec.Tx, args [][]byte) resp.Value { return getReply(tx, tx.Get(args[1])) }

// MultiGet returns the values of several keys as f shows them.
func MultiGet(tx *exec.Tx, keys [][]byte, f func(*keyspace.Object) resp.Value) resp.Value {
	tx.Charge(cost.Times(len(keys), cost.Lookup))
	objects := make([]*keyspace.Object, len(keys))
	values, bytes := 0, 0
	for i, key := range keys {
		objects[i] = tx.Get(key)
		n, size := ReplySize(objects[i])
		values, bytes = values+n, bytes+size
	}
	tx.ChargeReply(values, bytes)
	list := make([]resp.Value, len(keys))
	for i, o := range objects {
		tx.Hold(o.TextLen())
		list[i] = f(o)
	}
	return resp.List(list...)
}

func mget(tx *exec.Tx, args [][]byte) resp.Value {
	return MultiGet(tx, args[1:], func(o *keyspace.Object) resp.Value {
		if v := ValueReply(tx, o); !v.IsError() {
			return v
		}
		return resp.Nil
	})
}

// putString stores an argument at a key.
func putString(tx *exec.Tx, key, value []byte, expireAt int64) {
	tx.Charge(cost.Insert + cost.Made(len(value)))
	tx.Put(key, &keyspace.Object{Str: tx.Keep(value), Due: keyspace.DueAt(expireAt, "")})
}

// setWords are the options of SET that take no time. Those from level 3 on come last.
var setWords = append([]string{"NX", "XX", "GET", "KEEPTTL"}, conditions...)

func set(tx *exec.Tx, args [][]byte) resp.Value {
	if len(args) == 3 {
		tx.Get(args[1]) // removes the key if it has expired
		putString(tx, args[1], args[2], 0)
		tx.Notify(notify.String, "set", args[1])
		return resp.OK
	}
	words := setWords
	if !tx.Has(level.NewerStrings) {
		words = words[:len(words)-len(conditions)]
	}
	opt, ok := parseSetOptions(args[3:], words...)
	if !ok || opt.cond.word != "" && (opt.has("NX") || opt.has("XX")) && !tx.Has(level.Redis8Arguments) {
		return errs.Syntax
	}
	at, fail := opt.deadline(tx, "set")
	if fail.IsError() {
		return fail
	}
	old := tx.Get(args[1])
	reply := resp.OK
	if opt.has("GET") {
		tx.Missing(args[1])
		if reply = getReply(tx, old); reply.IsError() {
			return reply
		}
	}
	met := !(opt.has("NX") && old != nil || opt.has("XX") && old == nil)
	if met {
		if met, fail = opt.cond.met(tx, old); fail.IsError() {
			return fail
		}
	}
	if !met {
		if opt.has("GET") {
			return reply
		}
		return resp.Nil
	}
	expires := at != 0
	if expires && at <= tx.ExpiredBy() && tx.Has(level.PastDeadlines) {
		if old != nil {
			removeIf(tx, args[1], old, condition{})
		}
		return reply
	}
	if opt.has("KEEPTTL") && old != nil {
		at = old.ExpireAt()
	}
	putString(tx, args[1], args[2], at)
	tx.Notify(notify.String, "set", args[1])
	if expires {
		tx.Notify(notify.Generic, "expire", args[1])
	}
	return reply
}

func setNX(tx *exec.Tx, args [][]byte) resp.Value {
	if tx.Get(args[1]) != nil {
		return resp.Int(0)
	}
	putString(tx, args[1], args[2], 0)
	tx.Notify(notify.String, "set", args[1])
	return resp.Int(1)
}

func setEX(tx *exec.Tx, args [][]byte) resp.Value {
	name := strings.ToLower(string(args[0]))
	option := "EX"
	if name == "psetex" {
		option = "PX"
	}
	at, fail := expiryOf(tx, option, args[2], name)
	if fail.IsError() {
		return fail
	}
	putString(tx, args[1], args[3], at)
	tx.Notify(notify.String, "set", args[1])
	tx.Notify(notify.Generic, "expire", args[1])
	return resp.OK
}

func getSet(tx *exec.Tx, args [][]byte) resp.Value {
	tx.Missing(args[1])
	old := getReply(tx, tx.Get(args[1]))
	if old.IsError() {
		return old
	}
	putString(tx, args[1], args[2], 0)
	tx.Notify(notify.String, "set", args[1])
	return old
}

func getDel(tx *exec.Tx, args [][]byte) resp.Value {
	tx.Missing(args[1])
	old := getReply(tx, tx.Get(args[1]))
	if !old.IsError() && tx.Remove(args[1]) {
		tx.NotifyDeleted(args[1])
	}
	return old
}

func getEX(tx *exec.Tx, args [][]byte) resp.Value {
	opt, ok := parseSetOptions(args[2:], "PERSIST")
	if !ok {
		return errs.Syntax
	}
	tx.Missing(args[1])
	o := tx.Get(args[1])
	reply := getReply(tx, o)
	if o == nil || reply.IsError() {
		return reply // without checking the time, as in Redis
	}
	at, fail := opt.deadline(tx, "getex")
	switch {
	case fail.IsError():
		return fail
	case at != 0 && at <= tx.ExpiredBy():
		tx.Remove(args[1])
		tx.NotifyDeleted(args[1])
	case at != 0:
		tx.Expire(args[1], at)
		tx.Notify(notify.Generic, "expire", args[1])
	case opt.has("PERSIST") && o.ExpireAt() != 0:
		tx.Expire(args[1], 0)
		tx.Notify(notify.Generic, "persist", args[1])
	}
	return reply
}

func mset(tx *exec.Tx, args [][]byte) resp.Value {
	if len(args)%2 == 0 {
		return errs.Arity("mset")
	}
	bytes := 0
	for i := 2; i < len(args); i += 2 {
		bytes += len(args[i])
	}
	tx.Charge(cost.Times(len(args)/2, cost.Insert) + cost.Made(bytes))
	for i := 1; i < len(args); i += 2 {
		tx.Put(args[i], &keyspace.Object{Str: tx.Keep(args[i+1])})
		tx.Notify(notify.String, "set", args[i])
	}
	return resp.OK
}

func msetNX(tx *exec.Tx, args [][]byte) resp.Value {
	if len(args)%2 == 0 {
		return errs.Arity("msetnx")
	}
	tx.Charge(cost.Times(len(args)/2, cost.Lookup))
	for i := 1; i < len(args); i += 2 {
		if tx.Get(args[i]) != nil {
			return resp.Int(0)
		}
	}
	mset(tx, args)
	return resp.Int(1)
}

// msetEX takes the number of keys, each key with its value, and options for all of them.
func msetEX(tx *exec.Tx, args [][]byte) resp.Value {
	n, ok := num.Parse(args[1])
	switch {
	case !ok || n < 1 || n > math.MaxInt32:
		return errMsetKeys
	case 2*n > int64(len(args)-2):
		return errMsetPairs
	}
	pairs, rest := args[2:2+2*n], args[2+2*n:]
	opt, ok := parseSetOptions(syntax.WithoutRepeats(tx, rest), "NX", "XX", "KEEPTTL")
	if !ok {
		return errs.Syntax
	}
	at, fail := opt.deadline(tx, "msetex")
	if fail.IsError() {
		return fail
	}
	tx.Charge(cost.Times(len(pairs)/2, cost.Lookup))
	for i := 0; i < len(pairs) && (opt.has("NX") || opt.has("XX")); i += 2 {
		if there := tx.Get(pairs[i]) != nil; there == opt.has("NX") {
			return resp.Int(0)
		}
	}
	for i := 0; i < len(pairs); i += 2 {
		until := at
		if opt.has("KEEPTTL") {
			if old := tx.Get(pairs[i]); old != nil {
				until = old.ExpireAt()
			}
		} else if at != 0 && at <= tx.ExpiredBy() && tx.Has(level.PastDeadlines) {
			tx.Get(pairs[i]) // a key that is named twice expires in between
		}
		putString(tx, pairs[i], pairs[i+1], until)
		if at != 0 {
			tx.Notify(notify.Generic, "expire", pairs[i])
		}
		tx.Notify(notify.String, "set", pairs[i])
	}
	return resp.Int(1)
}

func appendString(tx *exec.Tx, args [][]byte) resp.Value {
	o := tx.Get(args[1])
	if !keyspace.IsString(o) {
		return errs.WrongType
	}
	size := o.TextLen()
	if o != nil && size+len(args[2]) > syntax.MaxString {
		return errTooLong
	}
	size = patchText(tx, args[1], o, size, args[2])
	tx.Notify(notify.String, "append", args[1])
	return resp.Int(int64(size))
}

func strlen(tx *exec.Tx, args [][]byte) resp.Value {
	o := tx.Get(args[1])
	if !keyspace.IsString(o) {
		return errs.WrongType
	}
	return resp.Int(int64(o.TextLen()))
}

func getRange(tx *exec.Tx, args [][]byte) resp.Value {
	start, end, fail := syntax.Interval(args[2:])
	if fail.IsError() {
		return fail
	}
	t, _, fail := textAt(tx, args[1])
	if fail.IsError() {
		return fail
	}
	from, to := span(start, end, t.Len())
	tx.ChargeReply(1, to-from)
	return resp.Str(FlatText(tx, t, from, to))
}

// span converts Redis's inclusive range, where negative ends count from the end, to a
// half-open one within n.
func span(start, end int64, n int) (from, to int) {
	if start < 0 && end < 0 && start > end {
		return 0, 0
	}
	return syntax.Clamp(start, max(end, -int64(n)), n) // unlike in a list, an end before the start means the first byte
}

func setRange(tx *exec.Tx, args [][]byte) resp.Value {
	offset, fail := syntax.AtLeast(args[2], 0, errOffset)
	if fail.IsError() {
		return fail
	}
	o := tx.Get(args[1])
	if !keyspace.IsString(o) {
		return errs.WrongType
	}
	patch := args[3]
	if len(patch) == 0 {
		return resp.Int(int64(o.TextLen()))
	}
	if offset > int64(syntax.MaxString) || int(offset)+len(patch) > syntax.MaxString {
		return errTooLong
	}
	size := patchText(tx, args[1], o, int(offset), patch)
	tx.Notify(notify.String, "setrange", args[1])
	return resp.Int(int64(size))
}

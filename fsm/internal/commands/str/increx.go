package str

import (
	"math"
	"math/big"
	"slices"

	"github.com/trivetdb/trivet/fsm/cost"
	"github.com/trivetdb/trivet/fsm/internal/commands/syntax"
	"github.com/trivetdb/trivet/fsm/internal/errs"
	"github.com/trivetdb/trivet/fsm/internal/exec"
	"github.com/trivetdb/trivet/fsm/internal/keyspace"
	"github.com/trivetdb/trivet/fsm/internal/level"
	"github.com/trivetdb/trivet/fsm/internal/notify"
	"github.com/trivetdb/trivet/fsm/num"
	"github.com/trivetdb/trivet/resp"
)

// Errors of INCREX.
var (
	errIncrexInteger   = resp.Err("ERR Increment is not an integer or out of range")
	errIncrexFloat     = resp.Err("ERR Increment is not a valid float")
	errIncrexInfinite  = resp.Err("ERR BYFLOAT increment cannot be Infinity")
	errIncrexBounds    = resp.Err("ERR LBOUND can't be greater than UBOUND")
	errIncrexENX       = resp.Err("ERR ENX flag requires an expiration")
	errIncrexValue     = resp.Err("ERR value cannot be Infinity")
	errIncrexOverflow  = resp.Err("ERR applied increment would overflow")
	errIncrexUnbounded = resp.Err("ERR applied increment would be Infinity")
)

// increxWords has sets of options of which only one may be given, and that once. All but
// those in increxPlain take an argument.
var (
	increxWords = [][]string{
		{"BYINT", "BYFLOAT"}, {"LBOUND"}, {"UBOUND"}, {"SATURATE"}, {"EX", "PX", "EXAT", "PXAT", "PERSIST"}, {"ENX", "PERSIST"},
	}
	increxPlain = []string{"SATURATE", "PERSIST", "ENX"}
)

// increxOptions are the options of INCREX. Integers are floats here too: these have a
// mantissa of 64 bits, in which a sum of two integers is exact.
type increxOptions struct {
	given        map[string][]byte // the options with their arguments
	unit         string            // EX, PX, EXAT or PXAT; empty for none
	float        bool              // BYFLOAT
	by           *big.Float
	lower, upper *big.Float
}

func (o *increxOptions) has(word string) bool { _, ok := o.given[word]; return ok }

// parse reads the options without their numbers and reports whether they are valid.
func (o *increxOptions) parse(args [][]byte) bool {
	o.given = map[string][]byte{}
	for len(args) > 0 {
		word := ""
		for _, words := range increxWords {
			if i := syntax.Index(args[0], words...); i >= 0 {
				if word = words[i]; slices.ContainsFunc(words, o.has) {
					return false
				}
			}
		}
		n := 2
		if slices.Contains(increxPlain, word) {
			n = 1
		}
		if word == "" || len(args) < n {
			return false
		}
		o.given[word], o.float = args[n-1], o.float || word == "BYFLOAT"
		if n == 2 && slices.Contains(increxWords[4], word) {
			o.unit = word
		}
		args = args[n:]
	}
	return true
}

// number parses a number of the kind that INCREX adds. Below level 4, an infinity is the
// greatest number.
func (o *increxOptions) number(tx *exec.Tx, text []byte) (f *big.Float, finite, ok bool) {
	if !o.float {
		n, ok := num.Parse(text)
		return newFloat().SetInt64(n), true, ok
	}
	tx.Charge(cost.Times(min(len(text), syntax.MaxFloat), syntax.FloatStep) + syntax.FloatSum)
	if f, finite, ok = syntax.Float(text); ok && !finite {
		if f = newFloat().SetInf(false); !tx.Has(level.InfiniteIncrements) {
			f.Set(greatestFloat)
		}
		if text[0] == '-' {
			f.Neg(f)
		}
	}
	return f, finite, ok
}

func newFloat() *big.Float { return new(big.Float).SetPrec(syntax.FloatBits) }

// greatestFloat is the greatest number of the x87 extended format.
var greatestFloat = newFloat().SetMantExp(newFloat().SetUint64(math.MaxUint64), syntax.MaxFloatExp-syntax.FloatBits)

func (o *increxOptions) increment(tx *exec.Tx) resp.Value {
	finite, ok := true, true
	o.by = newFloat().SetInt64(1)
	by := o.given["BYINT"]
	if o.float {
		by = o.given["BYFLOAT"]
	}
	if by != nil {
		o.by, finite, ok = o.number(tx, by)
	}
	switch {
	case !ok && o.float:
		return errIncrexFloat
	case !ok:
		return errIncrexInteger
	case !finite:
		return errIncrexInfinite
	}
	return resp.Nil
}

func (o *increxOptions) bounds(tx *exec.Tx) resp.Value {
	o.lower, o.upper = newFloat().SetInt64(math.MinInt64), newFloat().SetInt64(math.MaxInt64)
	what := " is not an integer or out of range"
	if o.float {
		what = " is not a valid float"
		o.lower, o.upper = newFloat().Neg(greatestFloat), greatestFloat
	}
	for i, to := range []**big.Float{&o.lower, &o.upper} {
		word := increxWords[1+i][0]
		if !o.has(word) {
			continue
		}
		var ok bool
		if *to, _, ok = o.number(tx, o.given[word]); !ok {
			return resp.Err("ERR " + word + what)
		}
	}
	if o.lower.Cmp(o.upper) > 0 {
		return errIncrexBounds
	}
	return resp.Nil
}

// add returns the sum, and what was added to get there. Changed is false if the sum is out
// of bounds, and the number stays as it is.
func (o *increxOptions) add(old *big.Float) (sum, added *big.Float, changed bool, fail resp.Value) {
	sum = newFloat().Add(old, o.by)
	overflows := sum.MantExp(nil) > syntax.MaxFloatExp // which even an infinite bound excludes
	if over := sum.Cmp(o.upper) > 0 || overflows && sum.Sign() > 0; over || overflows || sum.Cmp(o.lower) < 0 {
		if !o.has("SATURATE") {
			return old, newFloat(), false, resp.Nil
		}
		if sum = o.lower; over {
			sum = o.upper
		}
	}
	added = newFloat().Sub(sum, old)
	if _, exact := added.Int64(); !o.float && exact != big.Exact {
		return nil, nil, false, errIncrexOverflow
	}
	if added.IsInf() || added.MantExp(nil) > syntax.MaxFloatExp {
		return nil, nil, false, errIncrexUnbounded
	}
	return sum, added, true, resp.Nil
}

// text returns a number as it is stored.
func (o *increxOptions) text(f *big.Float) string {
	if o.float {
		return syntax.FormatFloat(f)
	}
	n, _ := f.Int64()
	return num.Format(n)
}

// reply returns a number as clients get it: as an integer, or as a double. What is past the
// range of these is a string.
func (o *increxOptions) reply(f *big.Float) resp.Value {
	if !o.float {
		n, _ := f.Int64()
		return resp.Int(n)
	}
	text := syntax.FormatFloat(f)
	d, _ := f.Float64()
	if math.IsInf(d, 0) {
		return resp.Str(text)
	}
	v := resp.Float(d)
	if string(resp.AppendFloat(nil, d)) != text {
		v.Str = text
	}
	return v
}

func increx(tx *exec.Tx, args [][]byte) resp.Value {
	var opt increxOptions
	valid := opt.parse(args[2:])
	if !valid && !tx.Has(level.Redis8Arguments) {
		return errs.Syntax
	}
	// Redis checks the increment as soon as it gets there, before any later mistake.
	if fail := opt.increment(tx); fail.IsError() {
		return fail
	}
	if !valid {
		return errs.Syntax
	}
	if fail := opt.bounds(tx); fail.IsError() {
		return fail
	}
	if opt.has("ENX") && opt.unit == "" {
		return errIncrexENX
	}
	at := int64(0)
	if opt.unit != "" {
		var fail resp.Value
		if at, fail = expiryOf(tx, opt.unit, opt.given[opt.unit], "increx"); fail.IsError() {
			return fail
		}
	}
	o := tx.Get(args[1])
	if !keyspace.IsString(o) {
		return errs.WrongType
	}
	old := newFloat()
	if o != nil {
		var finite, ok bool
		old, finite, ok = opt.number(tx, []byte(o.Text().Head(syntax.MaxFloat)))
		switch {
		case !ok && opt.float:
			return errs.NotFloat
		case !ok:
			return errs.NotInteger
		case !finite:
			return errIncrexValue
		}
	}
	sum, added, changed, fail := opt.add(old)
	if fail.IsError() {
		return fail
	}
	if changed {
		opt.store(tx, args[1], o, sum, at)
	}
	return resp.List(opt.reply(sum), opt.reply(added))
}

// store puts the sum where o is, with its deadline. A deadline that has passed deletes the
// key.
func (o *increxOptions) store(tx *exec.Tx, key []byte, old *keyspace.Object, sum *big.Float, at int64) {
	expires := old != nil && old.ExpireAt() != 0
	if o.has("ENX") && expires {
		at = 0
	}
	if at != 0 && at <= tx.ExpiredBy() {
		if tx.Remove(key) {
			tx.NotifyDeleted(key)
		}
		return
	}
	event := "incrby"
	switch {
	case old == nil:
		tx.Put(key, &keyspace.Object{Str: o.text(sum)})
	case o.float:
		tx.Edit(key, old).SetText(o.text(sum))
	default: // a classic client's integer stays one
		tx.Edit(key, old).Str = o.text(sum)
	}
	if o.float {
		event = "incrbyfloat"
	}
	tx.Notify(notify.String, event, key)
	switch {
	case at != 0:
		tx.Expire(key, at)
		tx.Notify(notify.Generic, "expire", key)
	case o.has("PERSIST") && expires:
		tx.Expire(key, 0)
		tx.Notify(notify.Generic, "persist", key)
	}
}

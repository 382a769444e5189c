package fsm

import (
	"math"
	"math/big"
	"strings"

	"github.com/trivetdb/trivet/fsm/cost"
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
	n, ok := num.Parse(args[2])
	switch {
	case !ok:
		return errs.NotInteger
	case n == math.MinInt64:
		return errDecrement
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

// The x87 extended format, in which Redis adds on amd64. It makes 0.1+0.2 equal 0.3.
const (
	floatBits   = 64     // of the mantissa
	maxFloatExp = 16384  // numbers are below 2 to this power
	minFloatExp = -16445 // smaller numbers become zero
	maxFloat    = 5120   // bytes of a number's text

	floatStep = 4   // steps for a byte of the text
	floatSum  = 100 // steps for a sum
)

// parseFloat reads a number as C's strtold does. Ok is false for an invalid number or one
// out of range, finite for an infinity.
func parseFloat(text []byte) (f *big.Float, finite, ok bool) {
	if len(text) >= maxFloat {
		return nil, false, false
	}
	s := strings.ToLower(string(text))
	digits := s
	if s != "" && (s[0] == '+' || s[0] == '-') {
		digits = s[1:]
	}
	if digits == "inf" || digits == "infinity" {
		return nil, false, true
	}
	known, exponent := "0123456789.e+-", "e"
	if strings.HasPrefix(digits, "0x") {
		known, exponent, digits = "0123456789abcdef.p+-", "p", digits[2:]
	}
	if strings.Trim(digits, known) != "" {
		return nil, false, false
	}
	// Round twice, but the first time so finely that it cannot matter.
	f, _, err := big.ParseFloat(s, 0, 4*floatBits, big.ToNearestEven)
	if err != nil || f.IsInf() {
		return nil, false, false
	}
	f.SetPrec(floatBits)
	mantissa, _, _ := strings.Cut(digits, exponent)
	if f.Sign() == 0 {
		return f, true, strings.Trim(mantissa, "0.") == ""
	}
	exp := f.MantExp(nil)
	return f, true, exp >= minFloatExp && exp <= maxFloatExp
}

// formatFloat writes f as Redis does: 17 decimals, without trailing zeros.
func formatFloat(f *big.Float) string {
	s := f.Text('f', 17)
	s = strings.TrimRight(s, "0")
	s = strings.TrimRight(s, ".")
	if s == "-0" {
		return "0"
	}
	return s
}

func incrByFloat(tx *exec.Tx, args [][]byte) resp.Value {
	o := tx.Get(args[1])
	if !keyspace.IsString(o) {
		return errs.WrongType
	}
	text := "0"
	if o != nil {
		text = o.Text().Head(maxFloat)
	}
	tx.Charge(cost.Times(min(len(text), maxFloat)+min(len(args[2]), maxFloat), floatStep) + floatSum)
	old, finite, ok := parseFloat([]byte(text))
	by, byFinite, byOK := parseFloat(args[2])
	switch {
	case !ok || !byOK:
		return errs.NotFloat
	case !finite || !byFinite:
		return errs.NaN
	}
	f := new(big.Float).SetPrec(floatBits).Add(old, by)
	if f.MantExp(nil) > maxFloatExp {
		return errs.NaN
	}
	sum := formatFloat(f)
	if o == nil {
		tx.Put(args[1], &keyspace.Object{Str: sum})
	} else {
		tx.Edit(args[1], o).SetText(sum)
	}
	tx.Notify(notify.String, "incrbyfloat", args[1])
	return resp.Str(sum)
}

package syntax

import (
	"math"
	"slices"

	"github.com/trivetdb/trivet/fsm/internal/errs"
	"github.com/trivetdb/trivet/fsm/internal/exec"
	"github.com/trivetdb/trivet/fsm/num"
	"github.com/trivetdb/trivet/fsm/value"
	"github.com/trivetdb/trivet/resp"
)

// Deadline converts n to milliseconds since 1970 and reports whether the result fits.
func Deadline(tx *exec.Tx, n int64, seconds, relative bool) (int64, bool) {
	if seconds {
		if n > math.MaxInt64/1000 || n < math.MinInt64/1000 {
			return 0, false
		}
		n *= 1000
	}
	if relative {
		return num.Add(n, tx.Now)
	}
	return n, true
}

var errExpireNegative = resp.Err("ERR invalid expire time, must be >= 0")

// FieldDeadline reads a deadline of fields and returns it in milliseconds since 1970.
func FieldDeadline(tx *exec.Tx, arg []byte, seconds, relative bool, name string) (int64, resp.Value) {
	n, fail := AtLeast(arg, 0, errExpireNegative)
	if fail.IsError() {
		return 0, fail
	}
	at, ok := Deadline(tx, n, seconds, relative)
	if !ok || at > value.MaxFieldDeadline {
		return 0, errs.ExpireTime(name)
	}
	return at, resp.Nil
}

// Conditions are the options of the EXPIRE commands.
type Conditions struct{ nx, xx, gt, lt bool }

// ParseConditions reads NX, XX, GT and LT.
func ParseConditions(args [][]byte) (c Conditions, fail resp.Value) {
	for _, arg := range args {
		switch {
		case resp.Is(arg, "NX"):
			c.nx = true
		case resp.Is(arg, "XX"):
			c.xx = true
		case resp.Is(arg, "GT"):
			c.gt = true
		case resp.Is(arg, "LT"):
			c.lt = true
		default:
			return c, errs.Unsupported(arg)
		}
	}
	switch {
	case c.nx && (c.xx || c.gt || c.lt):
		return c, errs.ExpireNX
	case c.gt && c.lt:
		return c, errs.ExpireGTLT
	}
	return c, resp.Nil
}

// Allow reports whether the conditions permit a change of the deadline from old to next. 0
// means no deadline.
func (c Conditions) Allow(old, next int64) bool {
	return !(c.nx && old != 0 || c.xx && old == 0 ||
		c.gt && (old == 0 || next <= old) || c.lt && old != 0 && next >= old)
}

// OptionOf returns the option that arg names: one with a time, or one of words. It
// returns "" for anything else.
func OptionOf(arg []byte, words []string) (word string, takesTime bool) {
	for _, w := range [...]string{"EX", "PX", "EXAT", "PXAT"} {
		if resp.Is(arg, w) {
			return w, true
		}
	}
	if i := Index(arg, words...); i >= 0 {
		return words[i], false
	}
	return "", false
}

// WithoutRepeats keeps only the last of a primary's options that repeat, up to FIELDS. Valkey accepts
// EX 1 EX 2, and passes it on as EX 1 PXAT with the time.
func WithoutRepeats(tx *exec.Tx, args [][]byte) [][]byte {
	if !tx.FromPrimary {
		return args
	}
	var time, flags [][]byte
	for len(args) > 0 {
		switch word, takesTime := OptionOf(args[0], []string{"KEEPTTL", "NX", "XX", "FNX", "FXX"}); {
		case word == "" || takesTime && len(args) == 1:
			return slices.Concat(time, flags, args)
		case takesTime:
			time, args = args[:2], args[2:]
		default:
			if !slices.ContainsFunc(flags, func(flag []byte) bool { return resp.Is(flag, word) }) {
				flags = append(flags, args[0])
			}
			args = args[1:]
		}
	}
	return slices.Concat(time, flags)
}

package syntax

import (
	"strconv"
	"strings"

	"github.com/trivetdb/trivet/fsm/internal/errs"
	"github.com/trivetdb/trivet/fsm/internal/exec"
	"github.com/trivetdb/trivet/fsm/internal/level"
	"github.com/trivetdb/trivet/fsm/num"
	"github.com/trivetdb/trivet/resp"
)

// ScanOptions are the options of the SCAN commands. Count is how many elements to look
// at, whether they match or not.
type ScanOptions struct {
	Count    int
	Match    string
	Matching bool
	TypeName string // of SCAN
	Typed    bool   // by TypeName
	NoValues bool   // of HSCAN
}

var errNoValues = resp.Err("ERR NOVALUES option can only be used in HSCAN")

// Cursor reads a cursor. From level 4 on it may start with blanks and a sign, as in Redis,
// unless it is a plain negative number.
func Cursor(tx *exec.Tx, arg []byte) (cursor uint64, ok bool) {
	digits, negative := string(arg), false
	if n, plain := num.Parse(arg); plain {
		return uint64(n), n >= 0
	}
	if tx.Has(level.Redis8Arguments) {
		if digits, negative = strings.CutPrefix(strings.TrimLeft(digits, " \t\n\v\f\r"), "-"); !negative {
			digits = strings.TrimPrefix(digits, "+")
		}
	}
	cursor, err := strconv.ParseUint(digits, 10, 64)
	if negative {
		cursor = -cursor
	}
	return cursor, err == nil
}

// ParseScanOptions reads COUNT, MATCH and own, the command's own option: TYPE, NOVALUES or
// "" for none.
func ParseScanOptions(tx *exec.Tx, args [][]byte, own string) (opt ScanOptions, fail resp.Value) {
	opt.Count = 10
	for i := 0; i < len(args); i += 2 {
		if own == "NOVALUES" && resp.Is(args[i], own) {
			opt.NoValues = true
			i-- // it has no argument
			continue
		}
		if resp.Is(args[i], "NOVALUES") && tx.Has(level.Redis8Arguments) {
			return opt, errNoValues
		}
		if i+1 == len(args) {
			return opt, errs.Syntax
		}
		value := args[i+1]
		switch {
		case resp.Is(args[i], "COUNT"):
			n, fail := AtLeast(value, 1, errs.Syntax)
			if fail.IsError() {
				return opt, fail
			}
			opt.Count = int(min(n, 1<<30))
		case resp.Is(args[i], "MATCH"):
			opt.Match, opt.Matching = string(value), string(value) != "*"
		case own == "TYPE" && resp.Is(args[i], own):
			opt.TypeName, opt.Typed = string(value), len(value) > 0 || tx.Has(level.Redis8Arguments)
		default:
			return opt, errs.Syntax
		}
	}
	return opt, resp.Nil
}

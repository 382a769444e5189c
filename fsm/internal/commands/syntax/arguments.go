package syntax

import (
	"math"
	"slices"
	"strings"

	"github.com/trivetdb/trivet/fsm/internal/errs"
	"github.com/trivetdb/trivet/fsm/internal/exec"
	"github.com/trivetdb/trivet/fsm/num"
	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/resp"
)

// MaxString is the longest string that a command may build, in bytes. It equals the
// longest argument of a request.
var MaxString = resp.DefaultLimits.Bulk

// Positive reads a count, which may also be 0.
func Positive(arg []byte, otherwise resp.Value) (int64, resp.Value) {
	if n, ok := num.Parse(arg); ok && n >= 0 {
		return n, resp.Nil
	}
	return 0, otherwise
}

// Between reads an integer from least to most. Outside is the error for any other integer.
func Between(arg []byte, least, most int64, outside resp.Value) (int64, resp.Value) {
	switch n, ok := num.Parse(arg); {
	case !ok:
		return 0, errs.NotInteger
	case n < least || n > most:
		return 0, outside
	default:
		return n, resp.Nil
	}
}

// AtLeast is Between without an upper limit.
func AtLeast(arg []byte, least int64, tooSmall resp.Value) (int64, resp.Value) {
	return Between(arg, least, math.MaxInt64, tooSmall)
}

// Index returns which of the words arg is, or -1.
func Index(arg []byte, words ...string) int {
	return slices.IndexFunc(words, func(word string) bool { return resp.Is(arg, word) })
}

// Clamp converts an inclusive range of indexes, where negative ones count from the end,
// to a half-open one within n.
func Clamp(start, end int64, n int) (from, to int) {
	size := int64(n)
	if start < 0 {
		start = max(start+size, 0)
	}
	if end < 0 {
		end += size
	}
	if end = min(end, size-1); start > end {
		return 0, 0
	}
	return int(start), int(end) + 1
}

// Interval reads a start and an end index.
func Interval(args [][]byte) (start, end int64, fail resp.Value) {
	start, ok1 := num.Parse(args[0])
	end, ok2 := num.Parse(args[1])
	if !ok1 || !ok2 {
		return 0, 0, errs.NotInteger
	}
	return start, end, resp.Nil
}

// NumKeys reads how many keys follow, as in LMPOP 2 a b.
func NumKeys(arg []byte) (int64, resp.Value) {
	if n, ok := num.Parse(arg); ok && n > 0 {
		return n, resp.Nil
	}
	return 0, errs.NumKeys
}

// MultiPop parses the arguments of LMPOP and its relatives: numkeys key [key ...] end [COUNT count].
// End is the index of that word in ends. See PopCount for countFirst.
func MultiPop(args [][]byte, countFirst bool, ends ...string) (keys [][]byte, end int, count int64, fail resp.Value) {
	n, fail := NumKeys(args[0])
	if fail.IsError() {
		return nil, 0, 0, fail
	}
	if n > int64(len(args)-2) {
		return nil, 0, 0, errs.Syntax
	}
	if end = Index(args[1+n], ends...); end < 0 {
		return nil, 0, 0, errs.Syntax
	}
	count, fail = PopCount(args[2+n:], countFirst)
	return args[1 : 1+n], end, count, fail
}

// PopCount reads the optional COUNT that ends LMPOP and its relatives. If more follows a count
// that is wrong, countFirst says which of the two is reported.
func PopCount(args [][]byte, countFirst bool) (int64, resp.Value) {
	switch {
	case len(args) == 0:
		return 1, resp.Nil
	case len(args) == 1 || !resp.Is(args[0], "COUNT"):
		return 0, errs.Syntax
	}
	count, ok := num.Parse(args[1])
	switch {
	case (!ok || count < 1) && (countFirst || len(args) == 2):
		return 0, errs.Count
	case len(args) > 2:
		return 0, errs.Syntax
	}
	return count, resp.Nil
}

// DB reads the number of a database. The caller gives the errors for an argument that
// is no integer or exceeds 32 bits, since they differ by command.
func DB(tx *exec.Tx, arg []byte, notInteger, tooLarge resp.Value) (int, resp.Value) {
	switch n, ok := num.Parse(arg); {
	case !ok:
		return 0, notInteger
	case n < math.MinInt32 || n > math.MaxInt32:
		return 0, tooLarge
	case n < 0 || n >= int64(tx.Settings().Databases()):
		return 0, errs.DBIndex
	default:
		return int(n), resp.Nil
	}
}

// Timeout reads seconds, which may have a fraction, as milliseconds.
func Timeout(arg []byte) (ms int64, fail resp.Value) {
	f, _, ok := Strtod(string(arg))
	switch f = math.Ceil(f * 1000); {
	case !ok || len(arg) == 0:
		return 0, errs.Timeout
	case f < 0:
		return 0, errs.TimeoutNegative
	case f >= math.MaxInt64:
		return 0, errs.TimeoutRange
	}
	return int64(f), resp.Nil
}

var errMilliseconds = resp.Err("ERR timeout is not an integer or out of range")

// Milliseconds reads a timeout in whole milliseconds. Added to now, it must not overflow.
func Milliseconds(arg []byte, now int64) (ms int64, fail resp.Value) {
	switch ms, ok := num.Parse(arg); {
	case !ok:
		return 0, errMilliseconds
	case ms < 0:
		return 0, errs.TimeoutNegative
	case ms > math.MaxInt64-now:
		return 0, errs.TimeoutRange
	default:
		return ms, resp.Nil
	}
}

// SortDenied returns the error of a SORT with patterns for a user who may not read all keys.
func SortDenied(args [][]byte) resp.Value {
	option := strings.ToUpper(string(args[spec.SortPattern(args)-1]))
	return resp.Err("ERR " + option + " option of SORT denied due to insufficient ACL permissions.")
}

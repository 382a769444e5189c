package list

import (
	"math"

	"github.com/trivetdb/trivet/fsm/cost"
	"github.com/trivetdb/trivet/fsm/internal/commands/syntax"
	"github.com/trivetdb/trivet/fsm/internal/errs"
	"github.com/trivetdb/trivet/fsm/internal/exec"
	"github.com/trivetdb/trivet/fsm/internal/level"
	"github.com/trivetdb/trivet/fsm/value"
	"github.com/trivetdb/trivet/resp"
)

var (
	errRank     = resp.Err("ERR RANK can't be zero: use 1 to start from the first match, 2 from the second ... or use negative to start from the end of the list")
	errPosCount = resp.Err("ERR COUNT can't be negative")
	errMaxLen   = resp.Err("ERR MAXLEN can't be negative")
)

// compareElems returns the most steps of comparing n elements with s.
func compareElems(d *value.List, n int, s string) int {
	return n + cost.Read(min(cost.Times(n, len(s)), d.Bytes()))
}

// compareOne returns the steps of comparing an element with s. Only elements of the same
// length are read.
func compareOne(v, s string) int {
	if len(v) != len(s) {
		return 1
	}
	return 1 + cost.Read(len(s))
}

// search is List.Search, which it charges for.
func search(tx *exec.Tx, d *value.List, s string, limit int, back bool) value.Matches {
	m, seen := d.Sift(&tx.Sieve, s, limit, back, tx.Charge), d.Size()
	if m.Count == limit && back {
		seen -= m.Last
	} else if m.Count == limit {
		seen = m.Last + 1
	}
	tx.Searched(d, seen)
	return m
}

// findElem returns the index of the first element that equals s, or -1.
func findElem(tx *exec.Tx, d *value.List, s string) int {
	if m := search(tx, d, s, 1, false); m.Count > 0 {
		return m.First
	}
	return -1
}

// FindToRemove returns up to limit elements that equal s, and charges for their removal. From
// level 4 on, it charges only for the part of the list that it has to look at: libraries
// remove jobs near the end of a long queue, many in one script.
func FindToRemove(tx *exec.Tx, d *value.List, s string, limit int, back bool) value.Matches {
	tx.Charge(cost.Made(len(s)))
	if !tx.Has(level.CheapListSearch) {
		tx.Charge(compareElems(d, d.Size(), s))
		if findElem(tx, d, s) < 0 {
			return value.Matches{}
		}
		return d.Search(s, limit, back, func(int) {})
	}
	m := search(tx, d, s, limit, back)
	if m.Count > 0 {
		between := max(m.Last-m.First, m.First-m.Last) + 1
		tx.Charge(d.RemovalWork() + compareElems(d, between, s))
	}
	return m
}

// posOptions are the options of LPOS. A count of 0 asks for all, a maxLen of 0 for a look
// at the whole list. Counted means that COUNT was given, and so that the reply is an
// array.
type posOptions struct {
	rank, count, maxLen int64
	counted             bool
}

func parsePosOptions(args [][]byte) (opt posOptions, fail resp.Value) {
	opt.rank, opt.count = 1, 1
	for i := 0; i < len(args) && !fail.IsError(); i += 2 {
		if i+1 == len(args) {
			return opt, errs.Syntax
		}
		value := args[i+1]
		switch {
		case resp.Is(args[i], "RANK"):
			opt.rank, fail = parseRank(value)
		case resp.Is(args[i], "COUNT"):
			opt.counted = true
			opt.count, fail = syntax.Positive(value, errPosCount)
		case resp.Is(args[i], "MAXLEN"):
			opt.maxLen, fail = syntax.Positive(value, errMaxLen)
		default:
			fail = errs.Syntax
		}
	}
	return opt, fail
}

func parseRank(arg []byte) (int64, resp.Value) {
	n, fail := syntax.AtLeast(arg, -math.MaxInt64, errs.Range)
	if n == 0 && !fail.IsError() {
		return 0, errRank
	}
	return n, fail
}

func lpos(tx *exec.Tx, args [][]byte) resp.Value {
	opt, fail := parsePosOptions(args[3:])
	if fail.IsError() {
		return fail
	}
	d, ok, fail := At(tx, args[1])
	if fail.IsError() {
		return fail
	}
	var found []resp.Value
	if ok {
		tx.Charge(d.Reach() + cost.Made(len(args[2])))
		found = positions(tx, d, string(args[2]), opt)
	}
	switch {
	case opt.counted:
		return resp.List(found...)
	case len(found) == 0:
		return resp.Nil
	}
	return found[0]
}

// positions returns the indexes of the elements that equal s, as the options say.
func positions(tx *exec.Tx, d *value.List, s string, opt posOptions) (found []resp.Value) {
	reply := tx.NewReply(0)
	walk, from, skip := d.Each, 0, opt.rank-1
	if opt.rank < 0 {
		walk, from, skip = d.EachBack, d.Size()-1, -opt.rank-1
	}
	seen := int64(0)
	walk(from, func(i int, v string) bool {
		seen++
		tx.Charge(compareOne(v, s))
		switch {
		case v != s:
		case skip > 0:
			skip--
		default:
			reply.Take(1, 0)
			found = append(found, resp.Int(int64(i)))
		}
		return (opt.count == 0 || int64(len(found)) < opt.count) && seen != opt.maxLen
	})
	tx.Searched(d, int(seen))
	return found
}

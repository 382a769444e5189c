package elements

import (
	"math"
	"strconv"

	"github.com/trivetdb/trivet/fsm/cost"
	"github.com/trivetdb/trivet/fsm/internal/commands/syntax"
	"github.com/trivetdb/trivet/fsm/internal/errs"
	"github.com/trivetdb/trivet/fsm/internal/exec"
	"github.com/trivetdb/trivet/fsm/internal/level"
	"github.com/trivetdb/trivet/fsm/value"
	"github.com/trivetdb/trivet/resp"
)

// ScansWhole reports whether a SCAN returns all elements at once, as Redis does for compact
// encodings. Below level 3, small decides.
func ScansWhole(tx *exec.Tx, c value.Container, small bool) bool {
	if !tx.Has(level.CompactScan) {
		return small
	}
	tx.Charge(cost.Times(min(c.Size(), MaxFields), cost.Element))
	encoding := encodingOf(c)
	return encoding != "hashtable" && encoding != "skiplist"
}

// Scan runs HSCAN or SSCAN. Own is the command's own option, if any. Find returns
// the container at the key and its elements; show appends an element to the reply, as that
// many values.
func Scan[V any](tx *exec.Tx, args [][]byte, own string, find func() (value.Container, *value.Dict[V], resp.Value), values int, show func(to []resp.Value, r *exec.Reply, e *value.Entry[V], opt *syntax.ScanOptions) []resp.Value) resp.Value {
	cursor, ok := syntax.Cursor(tx, args[2])
	if !ok {
		return errs.Cursor
	}
	c, d, fail := find()
	switch {
	case fail.IsError():
		return fail
	case d == nil:
		return resp.List(resp.Str("0"), resp.List())
	}
	opt, fail := syntax.ParseScanOptions(tx, args[3:], own)
	if fail.IsError() {
		return fail
	}
	reply := tx.NewReply(2)
	listed := ScansWhole(tx, c, d.InOrder())
	if listed {
		opt.Count = d.Size()
	}
	found, next := NewScanReply(&reply, opt, d.Size(), values), uint64(0)
	look := func(e *value.Entry[V]) bool {
		tx.Charge(cost.Element)
		if !opt.Matching || tx.Matches(opt.Match, e.Key) {
			tx.Charge(cost.Lookup)
			found = show(found, &reply, e, &opt)
		}
		return true
	}
	if listed {
		d.Each(look)
	} else {
		if d.InOrder() { // Page has to sort it
			tx.Charge(cost.Sort(d.Size(), 0) + cost.Read(d.Bytes()))
		}
		next = d.Scan(cursor, opt.Count, tx.Loading, look)
	}
	return resp.List(resp.Str(strconv.FormatUint(next, 10)), resp.List(found...))
}

// NewScanReply allocates the reply of a scan over n elements, each shown as that many values.
// Growing the slice with append would take up to five times the memory.
func NewScanReply(r *exec.Reply, opt syntax.ScanOptions, n, values int) []resp.Value {
	if opt.Matching {
		return []resp.Value{}
	}
	return make([]resp.Value, 0, min(min(n, opt.Count)*values, r.Left/resp.ElemCost))
}

// maxDraws bounds a negative count of ZRANDMEMBER and similar commands, where members may
// repeat.
const maxDraws = 1 << 20

// ChargeDraws returns how many of n elements a count asks for: a positive one asks for different
// elements, a negative one for exactly that many, which may repeat. It charges for the
// work and for that many values of the reply per element.
func ChargeDraws(tx *exec.Tx, n int, count int64, values int) (drawn int, r exec.Reply, fail resp.Value) {
	switch {
	case count < -maxDraws:
		return 0, r, errs.OutOfRange
	case count < 0:
		drawn = int(-count)
	default:
		drawn = int(min(count, int64(n)))
		if drawn < n {
			tx.Charge(cost.Times(drawn, cost.Insert)) // for the set of those drawn
		}
	}
	tx.Charge(cost.Times(drawn, cost.Lookup))
	return drawn, tx.NewReply(cost.Times(drawn, values)), resp.Nil
}

// Draw calls f with random indexes below n. Call ChargeDraws first, which limits the count.
func Draw(tx *exec.Tx, n int, count int64, f func(place int)) {
	switch {
	case count < 0:
		for ; count < 0; count++ {
			f(tx.Random(n))
		}
	case count >= int64(n):
		for place := range n {
			f(place)
		}
	default: // Floyd's algorithm: if an index was drawn before, take the last one instead
		drawn := make(map[int]bool, count)
		for last := n - int(count); last < n; last++ {
			place := tx.Random(last + 1)
			if drawn[place] {
				place = last
			}
			drawn[place] = true
			f(place)
		}
	}
}

// ParseDraws reads the count of SRANDMEMBER or a similar command, and the option with, which may follow it.
// Values is how many the reply has for each element: 2 with the option.
func ParseDraws(args [][]byte, with string) (count int64, values int, fail resp.Value) {
	count, fail = syntax.AtLeast(args[0], -math.MaxInt64, errs.Range)
	switch {
	case fail.IsError() || len(args) == 1:
		return count, 1, fail
	case len(args) > 2 || !resp.Is(args[1], with):
		return 0, 0, errs.Syntax
	case count < -math.MaxInt64/2 || count > math.MaxInt64/2:
		return 0, 0, errs.OutOfRange
	}
	return count, 2, resp.Nil
}

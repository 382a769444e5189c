package fsm

import (
	"math"
	"strconv"

	"github.com/trivetdb/trivet/fsm/cost"
	"github.com/trivetdb/trivet/fsm/internal/commands/syntax"
	"github.com/trivetdb/trivet/fsm/internal/errs"
	"github.com/trivetdb/trivet/fsm/internal/exec"
	"github.com/trivetdb/trivet/fsm/internal/keyspace"
	"github.com/trivetdb/trivet/fsm/internal/level"
	"github.com/trivetdb/trivet/fsm/num"
	"github.com/trivetdb/trivet/fsm/value"
	"github.com/trivetdb/trivet/resp"
)

// Shared by hashes and sets: SCAN pages and random members.

// scansWhole reports whether a SCAN returns all elements at once, as Redis does for compact
// encodings. Below level 3, small decides.
func scansWhole(tx *exec.Tx, c value.Container, small bool) bool {
	if !tx.Has(level.CompactScan) {
		return small
	}
	tx.Charge(cost.Times(min(c.Size(), maxFields), cost.Element))
	encoding := encodingOf(keyspace.New(keyspace.String, c))
	return encoding != "hashtable" && encoding != "skiplist"
}

// scanElements runs HSCAN or SSCAN. Own is the command's own option, if any. Find returns
// the container at the key and its elements; show appends an element to the reply, as that
// many values.
func scanElements[V any](tx *exec.Tx, args [][]byte, own string, find func() (value.Container, *value.Dict[V], resp.Value), values int, show func(to []resp.Value, r *exec.Reply, e *value.Entry[V], opt *syntax.ScanOptions) []resp.Value) resp.Value {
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
	room := tx.NewReply(2)
	listed := scansWhole(tx, c, d.InOrder())
	if listed {
		opt.Count = d.Size()
	}
	found, next := newScanReply(&room, opt, d.Size(), values), uint64(0)
	look := func(e *value.Entry[V]) bool {
		tx.Charge(cost.Element)
		if !opt.Matching || tx.Matches(opt.Match, e.Key) {
			tx.Charge(cost.Lookup)
			found = show(found, &room, e, &opt)
		}
		return true
	}
	if listed {
		d.Each(look)
	} else {
		if d.InOrder() { // Page has to sort it
			tx.Charge(cost.Sort(d.Size(), 0) + cost.Read(d.Bytes()))
		}
		next = d.Page(cursor, opt.Count, look)
	}
	return resp.List(resp.Str(strconv.FormatUint(next, 10)), resp.List(found...))
}

// newScanReply allocates the reply of a scan over n elements, each shown as that many values.
// Growing the slice with append would take up to five times the memory.
func newScanReply(r *exec.Reply, opt syntax.ScanOptions, n, values int) []resp.Value {
	if opt.Matching {
		return []resp.Value{}
	}
	return make([]resp.Value, 0, min(min(n, opt.Count)*values, r.Left/resp.ElemCost))
}

func hscan(tx *exec.Tx, args [][]byte) resp.Value {
	var h hashView
	find := func() (value.Container, *value.Dict[string], resp.Value) {
		var ok bool
		var fail resp.Value
		switch h, ok, fail = hashAt(tx, args[1]); {
		case !ok:
			return nil, nil, fail
		case h.timed != nil:
			return h.timed, &h.Dict, fail
		}
		return h.Hash, &h.Dict, fail
	}
	own := ""
	if tx.Has(level.NoValues) {
		own = "NOVALUES"
	}
	return scanElements(tx, args, own, find, 2, func(to []resp.Value, r *exec.Reply, e *value.Entry[string], opt *syntax.ScanOptions) []resp.Value {
		switch {
		case h.timed != nil && h.expired(e.Key):
			return to
		case opt.NoValues:
			return append(to, r.More(e.Key))
		}
		return append(to, r.More(e.Key), r.More(e.Val))
	})
}

func sscan(tx *exec.Tx, args [][]byte) resp.Value {
	find := func() (value.Container, *value.Dict[struct{}], resp.Value) {
		m, ok, fail := setAt(tx, args[1])
		if !ok {
			return nil, nil, fail
		}
		return m, &m.Dict, fail
	}
	return scanElements(tx, args, "", find, 1, func(to []resp.Value, r *exec.Reply, e *value.Entry[struct{}], _ *syntax.ScanOptions) []resp.Value {
		return append(to, r.More(e.Key))
	})
}

// chargeDraws returns how many of n elements a count asks for: a positive one asks for different
// elements, a negative one for exactly that many, which may repeat. It charges for the
// work and for that many values of the reply per element.
func chargeDraws(tx *exec.Tx, n int, count int64, values int) (drawn int, r exec.Reply, fail resp.Value) {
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

// draw calls f with random indexes below n. Call draws first, which limits the count.
func draw(tx *exec.Tx, n int, count int64, f func(place int)) {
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

// parseDraws reads the count of SRANDMEMBER and HRANDFIELD.
func parseDraws(arg []byte) (int64, resp.Value) {
	switch n, ok := num.Parse(arg); {
	case !ok:
		return 0, errs.NotInteger
	case n == math.MinInt64:
		return 0, errs.Range
	default:
		return n, resp.Nil
	}
}

func hrandField(tx *exec.Tx, args [][]byte) resp.Value {
	if len(args) == 2 {
		h, ok, fail := hashAt(tx, args[1])
		if !ok {
			return fail
		}
		tx.Charge(cost.Lookup)
		return resp.Str(h.all(tx).At(tx.Random(h.Size())).Key)
	}
	count, fail := parseDraws(args[2])
	if fail.IsError() {
		return fail
	}
	withValues := len(args) == 4 && resp.Is(args[3], "WITHVALUES")
	switch {
	case len(args) > 3 && !withValues:
		return errs.Syntax
	case withValues && (count < -math.MaxInt64/2 || count > math.MaxInt64/2):
		return errs.OutOfRange
	}
	view, ok, fail := hashAt(tx, args[1])
	if !ok {
		return exec.OrEmpty(fail)
	}
	h := view.all(tx)
	each := 1
	if withValues {
		each = 2
	}
	n, room, fail := chargeDraws(tx, h.Size(), count, each)
	if fail.IsError() {
		return fail
	}
	drawn := make([]resp.Value, 0, n*each)
	draw(tx, h.Size(), count, func(place int) {
		e := h.At(place)
		drawn = append(drawn, room.Str(e.Key))
		if withValues {
			drawn = append(drawn, room.Str(e.Val))
		}
	})
	if withValues {
		return resp.Couples(drawn...)
	}
	return resp.List(drawn...)
}

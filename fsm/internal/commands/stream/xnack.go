package stream

import (
	"math"
	"slices"

	"github.com/trivetdb/trivet/fsm/cost"
	"github.com/trivetdb/trivet/fsm/internal/commands/syntax"
	"github.com/trivetdb/trivet/fsm/internal/exec"
	"github.com/trivetdb/trivet/fsm/num"
	"github.com/trivetdb/trivet/fsm/value"
	"github.com/trivetdb/trivet/resp"
)

// Errors of XNACK.
var (
	errNackMode    = resp.Err("ERR mode must be SILENT, FAIL, or FATAL")
	errNackNumber  = resp.Err("ERR numids must be a positive integer")
	errNackCount   = resp.Err("ERR number of IDs doesn't match numids")
	errNackNone    = resp.Err("ERR syntax error, expected IDS keyword")
	errNackRetries = resp.Err("ERR Invalid RETRYCOUNT value, must be >= 0")
)

// A release has the arguments of XNACK after the group.
type release struct {
	mode    string // SILENT, FAIL or FATAL
	retries int64  // the new delivery count; -1 for what mode makes of the old one
	force   bool   // also entries that are not pending
	ids     [][]byte
}

// parseXNack parses: SILENT|FAIL|FATAL IDS count id [id ...] [RETRYCOUNT count] [FORCE]. The options
// may come first, and of several IDS the last counts.
func parseXNack(args [][]byte) (r release, fail resp.Value) {
	modes := []string{"SILENT", "FAIL", "FATAL"}
	i := syntax.Index(args[0], modes...)
	if i < 0 {
		return r, errNackMode
	}
	r.mode, r.retries = modes[i], -1
	for args = args[1:]; len(args) > 0; {
		switch more := len(args) > 1; {
		case more && resp.Is(args[0], "IDS"):
			n, ok := num.Parse(args[1])
			switch args = args[2:]; {
			case !ok || n < 1 || n > math.MaxInt32:
				return r, errNackNumber
			case n > int64(len(args)):
				return r, errNackCount
			}
			r.ids, args = args[:n], args[n:]
		case more && resp.Is(args[0], "RETRYCOUNT"):
			if r.retries, fail = syntax.AtLeast(args[1], 0, errNackRetries); fail.IsError() {
				return r, fail
			}
			args = args[2:]
		case resp.Is(args[0], "FORCE"):
			r.force = true
			args = args[1:]
		default:
			return r, resp.Err("ERR Unrecognized XNACK option '" + string(args[0]) + "'")
		}
	}
	if r.ids == nil {
		return r, errNackNone
	}
	return r, resp.Nil
}

// count returns the delivery count of a released entry, from the one that it had.
func (r *release) count(before int64) int64 {
	switch {
	case r.retries >= 0:
		return r.retries
	case r.mode == "SILENT":
		return max(0, before-1)
	case r.mode == "FATAL":
		return math.MaxInt64
	}
	return before
}

// xnack gives up pending entries: they have no consumer then, and any may claim them at once.
func xnack(tx *exec.Tx, args [][]byte) resp.Value {
	s, g, fail := pendingAt(tx, args[1], args[2])
	if fail.IsError() {
		return fail
	}
	r, fail := parseXNack(args[3:])
	if fail.IsError() {
		return fail
	}
	tx.ChargeEach(r.ids, 3*cost.Lookup+3*cost.Insert)
	ids, fail := parseIDs(tx, r.ids)
	if fail.IsError() {
		return fail
	}
	pending := func(id value.StreamID) bool { return g.Pending.Get(id) != nil || r.force && s.Has(id) }
	if !slices.ContainsFunc(ids, pending) {
		return resp.Int(0)
	}
	s = amendStream(tx, args[1])
	exec.SignalClaimable(tx, args[1])
	g = s.EditGroup(value.Name(args[2]))
	n := int64(0)
	for _, id := range ids {
		if !pending(id) {
			continue
		}
		before := int64(0)
		if d := g.Pending.Get(id); d != nil {
			before = d.Count
		}
		g.Release(s, id, r.count(before))
		n++
	}
	return resp.Int(n)
}

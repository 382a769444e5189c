package exec

import (
	"math"

	"github.com/trivetdb/trivet/fsm/cost"
	"github.com/trivetdb/trivet/fsm/internal/limits"
	"github.com/trivetdb/trivet/resp"
)

// A Reply counts a reply while it is built. Commands that do not know the size of
// their reply beforehand count each value before they add it.
type Reply struct {
	Tx            *Tx
	Left          int
	values, Bytes int // counted so far
	cutoff        Cutoff
}

// replyStep is how many bytes a reply beyond MaxReply may grow between two checks.
const replyStep = 1 << 20

// NewReply counts that many values of the reply, before they are allocated, and returns a
// builder for their strings and for more values.
func (tx *Tx) NewReply(values int) Reply {
	tx.ChargeReply(values, 0)
	if !tx.Bounded() {
		return Reply{Tx: tx, Left: math.MaxInt}
	}
	left := limits.MaxReply - tx.Replied
	if tx.MaxReply > 0 {
		left = min(left, tx.MaxReply)
	}
	return Reply{Tx: tx, Left: left - values*resp.ElemCost, values: values}
}

// Take counts more values and bytes of strings.
func (r *Reply) Take(values, bytes int) {
	r.values, r.Bytes = r.values+values, r.Bytes+bytes
	if r.Left -= values*resp.ElemCost + bytes; r.Left < 0 {
		if r.Tx.MaxReply > 0 {
			panic(limits.Exceeded{Reply: limits.TooLarge})
		}
		r.Tx.CheckReply(r.values, r.Bytes)
		r.Left = replyStep
	}
	r.Tx.Building(r.values)
	r.Tx.Hold(bytes)
	r.Tx.Charge(values * cost.Element)
}

// Str returns a string whose value is already counted.
func (r *Reply) Str(s string) resp.Value {
	r.Take(0, len(s))
	return resp.Str(s)
}

// More returns a string and counts its value, too.
func (r *Reply) More(s string) resp.Value {
	r.Take(1, len(s))
	return resp.Str(s)
}

// Bool is a boolean reply as 0 or 1.
func Bool(b bool) resp.Value {
	if b {
		return resp.Int(1)
	}
	return resp.Int(0)
}

// OrZero is the reply for a missing key, 0, or the error.
func OrZero(fail resp.Value) resp.Value {
	if fail.IsError() {
		return fail
	}
	return resp.Int(0)
}

// OrEmpty is the reply for a missing key, an empty array, or the error.
func OrEmpty(fail resp.Value) resp.Value {
	if fail.IsError() {
		return fail
	}
	return resp.List()
}

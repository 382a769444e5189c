package fsm

import (
	"math"

	"github.com/trivetdb/trivet/fsm/cost"
	"github.com/trivetdb/trivet/fsm/internal/limits"
	"github.com/trivetdb/trivet/resp"
)

// A replyBuilder counts a reply while it is built. Commands that do not know the size of
// their reply beforehand count each value before they add it.
type replyBuilder struct {
	tx            *Tx
	left          int
	values, bytes int // counted so far
}

// roomStep is how many bytes a reply beyond MaxReply may grow between two checks.
const roomStep = 1 << 20

// newReply counts that many values of the reply, before they are allocated, and returns a
// builder for their strings and for more values.
func (tx *Tx) newReply(values int) replyBuilder {
	tx.ChargeReply(values, 0)
	if !tx.Bounded() {
		return replyBuilder{tx: tx, left: math.MaxInt}
	}
	return replyBuilder{tx: tx, left: limits.MaxReply - tx.Replied - values*resp.ElemCost, values: values}
}

// take counts more values and bytes of strings.
func (r *replyBuilder) take(values, bytes int) {
	r.values, r.bytes = r.values+values, r.bytes+bytes
	if r.left -= values*resp.ElemCost + bytes; r.left < 0 {
		r.tx.CheckReply(r.values, r.bytes)
		r.left = roomStep
	}
	r.tx.Hold(bytes)
	r.tx.Charge(values * cost.Element)
}

// str returns a string whose value is already counted.
func (r *replyBuilder) str(s string) resp.Value {
	r.take(0, len(s))
	return resp.Str(s)
}

// more returns a string and counts its value, too.
func (r *replyBuilder) more(s string) resp.Value {
	r.take(1, len(s))
	return resp.Str(s)
}

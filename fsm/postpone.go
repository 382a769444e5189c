package fsm

import (
	"strings"

	"github.com/trivetdb/trivet/fsm/internal/exec"
	"github.com/trivetdb/trivet/fsm/internal/limits"
	"github.com/trivetdb/trivet/resp"
)

// A Postponement says what a request needs that was undone because of Group.Waits, Group.Brief or Group.NoPops.
type Postponement = exec.Postponement

// Postponed reports whether a reply is a Postponement, and returns it. The rest of its group has the same reply.
func Postponed(v resp.Value) (Postponement, bool) {
	v.Str = strings.TrimPrefix(v.Str, ExecAbort)
	return exec.Postponed(v)
}

// A Refusal says why a request was rolled back, if that was for lack of space or at the limit of a queue. Its numbers
// are only known with Group.Holds.
type Refusal = limits.Rejection

// RefusalOf reports whether a reply is a Refusal, and returns it. Its Reply is the one for a client.
func RefusalOf(v resp.Value) (Refusal, bool) {
	if !v.IsError() {
		return Refusal{Reply: v}, false
	}
	text, aborted := strings.CutPrefix(v.Str, ExecAbort)
	v.Str = text
	r, ok := limits.Refused(v)
	if aborted {
		r.Reply.Str = ExecAbort + r.Reply.Str
	}
	return r, ok
}

// endsGroup reports whether the rest of a group has to wait for a request, whose last reply is an error.
func endsGroup(tx *Tx, replies []resp.Value) bool {
	v := replies[len(replies)-1]
	if len(replies) > 1 && replies[0].Kind == resp.Simple { // a transaction that has taken effect
		return false
	}
	if tx.Holds && limits.IsExplained(resp.Err(strings.TrimPrefix(v.Str, ExecAbort))) {
		return true
	}
	_, postponed := Postponed(v)
	return postponed && tx.Terms.Any()
}

// postponeRest skips the n commands that follow a postponed one, so that they keep their order.
func postponeRest(d *decoder, n uint64, replies []resp.Value) []resp.Value {
	for ; n > 0 && d.err == nil; n-- {
		d.skip()
		replies = append(replies, replies[len(replies)-1])
	}
	return replies
}

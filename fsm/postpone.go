package fsm

import (
	"strings"

	"github.com/trivetdb/trivet/fsm/internal/exec"
	"github.com/trivetdb/trivet/resp"
)

// A Postponement says what a request needs that was undone because of Group.Waits or Group.Brief.
type Postponement = exec.Postponement

// Postponed reports whether a reply is a Postponement, and returns it. The rest of its group has the same reply.
func Postponed(v resp.Value) (Postponement, bool) {
	v.Str = strings.TrimPrefix(v.Str, ExecAbort)
	return exec.Postponed(v)
}

// postponeRest skips the n commands that follow a postponed one, so that they keep their order.
func postponeRest(d *decoder, n uint64, replies []resp.Value) []resp.Value {
	for ; n > 0 && d.err == nil; n-- {
		d.skip()
		replies = append(replies, replies[len(replies)-1])
	}
	return replies
}

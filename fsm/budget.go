package fsm

import (
	"strings"

	"github.com/trivetdb/trivet/fsm/lua/native"
	"github.com/trivetdb/trivet/resp"
)

// OnProgress has Apply call f during a long command, about once per million steps. Its
// argument is how many steps may pass until the next call: a command that is charged in advance,
// such as the removal of a million members, announces all of them at once. Below LevelBacklog no
// command is long, and f is not called. A decoded state has no f.
func (s *State) OnProgress(f func(steps int)) { s.progress = f }

// limitPrefix begins the reply to a command that has ended at a limit.
const limitPrefix = "ERR command ended without effect: "

// AtLimit reports whether v is the reply to a command, script or transaction that has ended at a
// limit of work, memory or reply size.
func AtLimit(v resp.Value) bool {
	if !v.IsError() {
		return false
	}
	text := strings.TrimPrefix(v.Str, ExecAbort)
	return strings.HasPrefix(text, limitPrefix) || strings.Contains(text, native.ErrBudget.Error())
}

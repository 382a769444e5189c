package workarounds

import (
	"bytes"
	"slices"
	"strings"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/resp"
)

// Laravel adds a batch of jobs with a transaction inside a pipeline. There phpredis ignores an error in place of EXEC's
// array, and throws only at one inside it, so a refused batch would look accepted. Redis refuses commands as they are
// queued, which the state's limits cannot.

// IgnoresFailedExec reports whether a transaction that begins with a command needs ErrorInside.
func IgnoresFailedExec(c *fsm.Command, args [][]byte) bool {
	script := c.RunsScript() && (string(args[2]) == "1" || string(args[2]) == "2") // BullMQ's have more keys, which may look alike
	if !script && c.Name != "ZADD" {
		return false
	}
	return slices.ContainsFunc(args[:len(args)-1], func(key []byte) bool {
		return (bytes.HasSuffix(key, []byte(":notify")) || bytes.HasSuffix(key, []byte(":delayed"))) && bytes.Contains(key, []byte("queues:"))
	})
}

// ErrorInside returns a reply to EXEC that has its error in the place of the first of so many commands.
func ErrorInside(fail resp.Value, commands int) resp.Value {
	replies := slices.Repeat([]resp.Value{resp.Nil}, commands)
	replies[0] = fail
	if !strings.HasPrefix(fail.Str, fsm.ExecAbort+"ERR ") { // phpredis does not throw at ERR
		replies[0].Str = strings.TrimPrefix(fail.Str, fsm.ExecAbort)
	}
	return resp.List(replies...)
}

package script

import (
	"github.com/trivetdb/trivet/fsm/internal/exec"
	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/resp"
)

// takes finds out whether a script has taken a job. One that removes members from a sorted set and also pushes has
// not: it has moved jobs, or cleaned up while it added one.
type takes struct{ popped, removed, pushed bool }

// note records a call, and reports whether the script has taken a job so far.
func (t *takes) note(c *exec.Command, args [][]byte, reply *resp.Value) bool {
	switch {
	case c.Pushes:
		t.pushed = true
	case c.Taken(reply) == 0:
	case c.Role == spec.RemovesMembers:
		t.removed = true
	case c.MayTake(args):
		t.popped = true
	}
	return t.popped || t.removed && !t.pushed
}

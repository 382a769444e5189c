//go:build deadly

package fsm

import (
	"github.com/trivetdb/trivet/fsm/internal/exec"
	"github.com/trivetdb/trivet/resp"
)

// DEADLY crashes the process that applies it with a stack overflow, which Go cannot
// recover. It exists only in builds for the test of skipped entries.
func init() {
	commands = append(commands, exec.Register(exec.Family{"DEADLY": {Run: deadly}})...)
}

func deadly(tx *Tx, args [][]byte) resp.Value {
	v := deadly(tx, args)
	return resp.List(v, v)
}

package admin

import (
	"fmt"

	"github.com/trivetdb/trivet/fsm/internal/errs"
	"github.com/trivetdb/trivet/fsm/internal/exec"
	"github.com/trivetdb/trivet/fsm/internal/level"
	"github.com/trivetdb/trivet/fsm/num"
	"github.com/trivetdb/trivet/resp"
)

// txLevel raises the level after this entry. It never lowers it.
func txLevel(tx *exec.Tx, args [][]byte) resp.Value {
	n, ok := num.Parse(args[1])
	switch {
	case !ok || n < 0:
		return errs.Syntax
	case n > level.Newest:
		tx.Fault = fmt.Errorf("level %d of the cluster, past %d: %w", n, level.Newest, level.ErrNewer)
		return resp.Nil
	}
	tx.Store().Raised = max(tx.Store().Raised, uint64(n))
	return resp.OK
}

package fsm

import (
	"github.com/trivetdb/trivet/fsm/internal/level"
	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/resp"
)

// A reworded error keeps its released text at the released levels.
type reworded struct{ released, plain spec.ErrorID }

func (e reworded) at(clusterLevel uint64) resp.Value {
	if level.PlainErrors.On(clusterLevel) {
		return e.plain.Reply()
	}
	return e.released.Reply()
}

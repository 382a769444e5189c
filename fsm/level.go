package fsm

import (
	"fmt"

	"github.com/trivetdb/trivet/fsm/internal/errs"
	"github.com/trivetdb/trivet/fsm/internal/exec"
	"github.com/trivetdb/trivet/fsm/num"
	"github.com/trivetdb/trivet/fsm/value"
	"github.com/trivetdb/trivet/resp"
)

// txLevel raises the level after this entry. It never lowers it.
func txLevel(tx *exec.Tx, args [][]byte) resp.Value {
	n, ok := num.Parse(args[1])
	switch {
	case !ok || n < 0:
		return errs.Syntax
	case n > NewestLevel:
		tx.Fault = fmt.Errorf("level %d of the cluster, past %d: %w", n, NewestLevel, ErrNewer)
		return resp.Nil
	}
	tx.Store().Raised = max(tx.Store().Raised, uint64(n))
	return resp.OK
}

// raise applies the level that the entry asked for.
func (s *State) raise() {
	s.store.Level = max(s.store.Level, s.store.Raised)
	s.store.Raised = 0
}

func encodeLevel(e *value.Encoder, f *Frozen) { e.Uvarint(f.fields.Level) }

func decodeLevel(d *value.Decoder, s *State) {
	again := s.store.Level > 0
	switch s.store.Level = d.Uvarint(); {
	case d.Err != nil:
	case again || s.store.Level == 0:
		d.Fail("level that is wrong")
	case s.store.Level > NewestLevel:
		d.Err = fmt.Errorf("state of level %d of the cluster, past %d: %w", s.store.Level, NewestLevel, ErrNewer)
	}
}

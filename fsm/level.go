package fsm

import (
	"fmt"

	"github.com/trivetdb/trivet/fsm/internal/errs"
	"github.com/trivetdb/trivet/fsm/num"
	"github.com/trivetdb/trivet/fsm/value"
	"github.com/trivetdb/trivet/resp"
)

var levelCode = code{
	"TX|LEVEL": txLevel,
}

// Level returns the cluster's level.
func (s *State) Level() uint64 { return s.level }

// txLevel raises the level after this entry. It never lowers it.
func txLevel(tx *Tx, args [][]byte) resp.Value {
	n, ok := num.Parse(args[1])
	switch {
	case !ok || n < 0:
		return errs.Syntax
	case n > NewestLevel:
		tx.fault = fmt.Errorf("level %d of the cluster, past %d: %w", n, NewestLevel, ErrNewer)
		return resp.Nil
	}
	tx.st.raised = max(tx.st.raised, uint64(n))
	return resp.OK
}

// raise applies the level that the entry asked for.
func (s *State) raise() {
	s.level = max(s.level, s.raised)
	s.raised = 0
}

func encodeLevel(e *value.Encoder, f *Frozen) { e.Uvarint(f.level) }

func decodeLevel(d *value.Decoder, s *State) {
	again := s.level > 0
	switch s.level = d.Uvarint(); {
	case d.Err != nil:
	case again || s.level == 0:
		d.Fail("level that is wrong")
	case s.level > NewestLevel:
		d.Err = fmt.Errorf("state of level %d of the cluster, past %d: %w", s.level, NewestLevel, ErrNewer)
	}
}

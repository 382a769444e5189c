package fsm

import (
	"github.com/trivetdb/trivet/fsm/internal/errs"
	"github.com/trivetdb/trivet/fsm/internal/level"
	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/resp"
)

// Bytes estimates the size of the data: keys, values and, from level 1 on, scripts and
// libraries. The process needs more.
func (s *State) Bytes() int64 {
	n := s.keys.Bytes()
	if level.CodeSize.On(s.level) {
		n += s.scripts.Bytes + s.functions.Bytes
	}
	return int64(n)
}

// full reports whether the data exceeds maxmemory. For the automatic limit see shortage.go.
func (s *State) full() bool {
	return s.settings.MaxMemory() > 0 && uint64(s.Bytes()) > s.settings.MaxMemory()
}

// full is State.full, but false in a transaction that has passed the OOM check as a whole.
func (tx *Tx) full() bool { return !tx.admitted && tx.st.full() }

// refuses reports whether a command fails for lack of memory.
func (tx *Tx) refuses(c *Command) bool {
	return c.Flags&spec.DenyOOM != 0 && tx.full()
}

// txAdmit is the OOM check of a transaction with commands that may grow the data: all of
// its commands run, or none.
func txAdmit(tx *Tx, _ [][]byte) resp.Value {
	if tx.st.full() {
		tx.skip = true
		return errs.OOM
	}
	tx.admitted = true
	return resp.OK
}

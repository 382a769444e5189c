package fsm

import (
	"fmt"

	"github.com/trivetdb/trivet/fsm/cost"
	"github.com/trivetdb/trivet/fsm/internal/exec"
	"github.com/trivetdb/trivet/fsm/internal/lua"
)

// Limits of an undo window. They keep the memory that its undo log retains, and the time to
// replay it, as small as those of a single entry.
const (
	maxWindowEntries = 64
	maxWindowSteps   = cost.Limit / 20
	maxWindowBytes   = 1 << 20
	maxWindowChanges = 1 << 9
)

// An undoWindow is a run of entries that share one savepoint. A savepoint for each would be
// expensive, since the first write to each part of a container copies it. If an entry has
// to be rolled back, the state returns to the savepoint and replays the entries before it.
//
// Windows begin and end at different entries on different nodes, which must not change
// the result.
type undoWindow struct {
	start   exec.Savepoint
	entries []pastEntry // since start; none was rolled back
	steps   int         // of work
	bytes   int         // of their batches and of deleted data
	before  int64       // State.Bytes before the last entry
}

// A pastEntry is an entry that was applied.
type pastEntry struct {
	index uint64
	Entry
}

// begin prepares the undo window for the next entry. It makes a savepoint if there is none.
func (t *undoWindow) begin(s *State) {
	if !s.store.Keys.Undo.Recording() {
		t.start = s.store.Save()
	}
	t.before = s.Bytes()
}

// add records an applied entry and ends the undo window if it has reached a limit.
func (t *undoWindow) add(s *State, index uint64, e Entry, steps int) {
	t.entries = append(t.entries, pastEntry{index, e})
	t.steps += steps
	for i := range e.Batches {
		t.bytes += len(e.Batches[i].Body)
	}
	t.bytes += int(max(t.before-s.Bytes(), 0))
	if len(t.entries) >= maxWindowEntries || t.steps >= maxWindowSteps || t.bytes >= maxWindowBytes || s.store.Entry.EndsWindow ||
		s.store.Keys.Undo.Len() >= maxWindowChanges || s.store.Level != t.start.Level || s.store.Keys.EntryEvicted() {
		t.end(s)
	}
}

// replay rolls back the present entry: it returns to the savepoint, applies the entries
// before it again, and begins a new undo window. The outbox keeps its contents, which the node
// may have taken in part already.
func (t *undoWindow) replay(s *State) error {
	before := s.store.Outbox
	s.store.Outbox = exec.Outbox{}
	s.store.Rollback(&t.start)
	s.store.Machine = lua.Machine{} // the panic may have interrupted it
	for _, p := range t.entries {
		if _, err := s.applyEntry(&applying{guarded: true}, p.index, p.Entry); err != nil {
			return fmt.Errorf("applied once more: %w", err)
		}
	}
	s.store.Outbox = before
	t.end(s)
	t.begin(s)
	return nil
}

// end ends the undo window: its entries can no longer be rolled back.
func (t *undoWindow) end(s *State) {
	s.store.Keys.Undo.Forget()
	s.store.Entry.EndsWindow = false
	clear(t.entries)
	*t = undoWindow{entries: t.entries[:0]}
}

package exec

import (
	"github.com/trivetdb/trivet/fsm/internal/keyspace"
	"github.com/trivetdb/trivet/fsm/internal/replication"
)

// A Mark is a position in the undo log and in each list of the outbox.
type Mark struct {
	messages, signals, refused, deleted, actions, panics, flows int
	notices, ready                                              int
	undo                                                        keyspace.UndoMark
	Effects                                                     replication.Mark
}

// Mark returns the present position.
func (s *Store) Mark() Mark {
	return Mark{
		len(s.Messages), len(s.Signals), len(s.Refused), len(s.Deleted), len(s.Actions), len(s.Panics), len(s.Flows),
		len(s.Notices), len(s.Waiters.ready), s.Keys.Undo.Mark(), s.Recorder.Mark(),
	}
}

// DropOutbox drops what was added to the outbox since m.
func (s *Store) DropOutbox(m Mark) {
	s.Messages, s.Signals = s.Messages[:m.messages], s.Signals[:m.signals]
	s.Refused, s.Deleted = s.Refused[:m.refused], s.Deleted[:m.deleted]
	s.Actions, s.Panics, s.Flows = s.Actions[:m.actions], s.Panics[:m.panics], s.Flows[:m.flows]
	s.Notices = s.Notices[:m.notices]
	s.Waiters.keepReady(m.ready)
	s.Recorder.Drop(m.Effects)
}

// Wrote reports whether any key was written since m.
func (s *Store) Wrote(m Mark) bool { return s.Keys.Undo.Wrote(m.undo) }

// A Savepoint is what Rollback returns to. It has copies of the small fields; the undo log has the rest.
type Savepoint struct {
	Mark
	Replicated
	counters counters
	keys     keyspace.Savepoint
}

// Save makes a savepoint. No object may be dirty.
func (s *Store) Save() Savepoint { return Savepoint{s.Mark(), s.Replicated, s.counters, s.Keys.Save()} }

// Rollback restores the store at p, except for its index and its outbox.
func (s *Store) Rollback(p *Savepoint) {
	s.Keys.Rollback(&p.keys)
	s.Replicated, s.counters = p.Replicated, p.counters
}

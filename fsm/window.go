package fsm

import (
	"fmt"

	"github.com/trivetdb/trivet/fsm/acl"
	"github.com/trivetdb/trivet/fsm/cost"
	"github.com/trivetdb/trivet/fsm/internal/keyspace"
	"github.com/trivetdb/trivet/fsm/internal/limits"
	"github.com/trivetdb/trivet/fsm/internal/replication"
	"github.com/trivetdb/trivet/fsm/internal/script/cache"
	"github.com/trivetdb/trivet/fsm/internal/settings"
	"github.com/trivetdb/trivet/fsm/lua"
)

// A mark is a position in the undo log and in each list of the outbox.
type mark struct {
	messages, signals, refused, deleted, actions, panics, flows int
	undo                                                        keyspace.UndoMark
	effects                                                     replication.Mark
}

func (s *State) mark() mark {
	return mark{
		len(s.messages), len(s.signals), len(s.refused), len(s.deleted), len(s.actions), len(s.panics), len(s.flows), s.keys.Undo.Mark(),
		s.effects.Mark(),
	}
}

// dropOutbox drops what was added to the outbox since m.
func (s *State) dropOutbox(m mark) {
	s.messages, s.signals = s.messages[:m.messages], s.signals[:m.signals]
	s.refused, s.deleted = s.refused[:m.refused], s.deleted[:m.deleted]
	s.actions, s.panics, s.flows = s.actions[:m.actions], s.panics[:m.panics], s.flows[:m.flows]
	s.effects.Drop(m.effects)
}

// A savepoint is what rollback returns to. It has copies of small fields; the undo log
// has the rest. What Apply changes must be in one of the two, unless it has no effect on
// the encoding.
type savepoint struct {
	mark
	keys       keyspace.Savepoint
	now        int64
	level      uint64
	functions  cache.Libraries
	settings   *settings.Settings
	users      *acl.Users
	loading    *loading
	large      []largeWrite
	deliveries deliveries
	shortage   limits.Shortage
	feed       replication.Feed
	link       replication.Link
	loads      uint64
	raised     uint64
	expired    expiredCount
	changed    uint64
	overruns   uint64
}

// save makes a savepoint. No object may be dirty.
func (s *State) save() savepoint {
	return savepoint{
		keys: s.keys.Save(), mark: s.mark(), now: s.now, level: s.level, functions: s.functions, settings: s.settings, users: s.users,
		loading: s.loading, large: s.large, deliveries: s.deliveries, loads: s.loads, raised: s.raised, expired: s.expired, changed: s.changes, overruns: s.overruns,
		shortage: s.shortage, feed: s.feed, link: s.link,
	}

}

// rollback restores the state at p, except for its index.
func (s *State) rollback(p *savepoint) {
	s.keys.Rollback(&p.keys)
	s.now, s.level, s.functions, s.settings, s.users = p.now, p.level, p.functions, p.settings, p.users
	s.loading, s.large, s.deliveries, s.loads, s.raised, s.overruns = p.loading, p.large, p.deliveries, p.loads, p.raised, p.overruns
	s.expired, s.changes, s.shortage, s.feed, s.link = p.expired, p.changed, p.shortage, p.feed, p.link
}

// Limits of a undo window. They keep the memory that its undo log retains, and the time to
// replay it, as small as those of a single entry.
const (
	maxWindowEntries = 64
	maxWindowSteps   = cost.Limit / 20
	maxWindowBytes   = 1 << 20
	maxWindowChanges = 1 << 9
)

// A undoWindow is a run of entries that share one savepoint. A savepoint for each would be
// expensive, since the first write to each part of a container copies it. If an entry has
// to be rolled back, the state returns to the savepoint and replays the entries before it.
//
// Windows begin and end at different entries on different nodes, which must not change
// the result.
type undoWindow struct {
	start   savepoint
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
	if !s.keys.Undo.Recording() {
		t.start = s.save()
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
	if len(t.entries) >= maxWindowEntries || t.steps >= maxWindowSteps || t.bytes >= maxWindowBytes ||
		s.keys.Undo.Len() >= maxWindowChanges || s.level != t.start.level {
		t.end(s)
	}
}

// endAfterEntry makes the undo window end after the present entry.
func (t *undoWindow) endAfterEntry() { t.bytes = max(t.bytes, maxWindowBytes) }

// replay rolls back the present entry: it returns to the savepoint, applies the entries
// before it again, and begins a new undo window. The outbox keeps its contents, which the node
// may have taken in part already.
func (t *undoWindow) replay(s *State) error {
	before := s.outbox
	s.outbox = outbox{}
	s.rollback(&t.start)
	s.machine = lua.Machine{} // the panic may have interrupted it
	for _, p := range t.entries {
		if _, err := s.applyEntry(&applying{guarded: true}, p.index, p.Entry); err != nil {
			return fmt.Errorf("applied once more: %w", err)
		}
	}
	s.outbox = before
	t.end(s)
	t.begin(s)
	return nil
}

// end ends the undo window: its entries can no longer be rolled back.
func (t *undoWindow) end(s *State) {
	s.keys.Undo.Forget()
	clear(t.entries)
	*t = undoWindow{entries: t.entries[:0]}
}

package fsm

import (
	"fmt"

	"github.com/trivetdb/trivet/fsm/acl"
	"github.com/trivetdb/trivet/fsm/cost"
	"github.com/trivetdb/trivet/fsm/lua"
)

// undo is a log of the previous values of what was written since a savepoint. It rolls
// back a command, script or transaction that exceeds a limit or panics. A savepoint starts
// a new epoch, so older containers and their parts are copied before they change, as after
// a freeze; the log only has to keep what each key held. It covers a stretch of entries.
type undo struct {
	on      bool
	writes  uint64 // counts writes, including repeated ones that add no change
	changes []undone
	filled  []object // previous contents, for undoneContents
	// replaced says that the log has all tombstones as they were at some point since the last
	// savepoint. Later changes of them need no record, which saves a purge most of its memory.
	replaced bool
}

// An undone is one change to revert.
type undone struct {
	what  undoneKind
	db    uint8     // of a tombstone
	k     *keyspace // of old
	key   string
	old   *object // nil if the key is new
	index uint64  // of the key's previous tombstone, 0 for none
	back  func()  // reverts a rarer change
}

type undoneKind uint8

const (
	undoneHeld      undoneKind = iota // the key held old
	undoneContents                    // old was overwritten in place; its contents are the last of filled
	undoneTombstone                   // a tombstone was added
	undoneOther
)

// wrote reports whether anything was written since m.
func (u *undo) wrote(m mark) bool { return u.writes > m.writes || len(u.changes) > m.changes }

// object records what a key held, nil for nothing.
func (u *undo) object(k *keyspace, key string, old *object) {
	if u.on {
		u.changes = append(u.changes, undone{what: undoneHeld, k: k, key: key, old: old})
	}
}

// contents records an object that is about to be overwritten in place.
func (u *undo) contents(k *keyspace, o *object) {
	if u.on {
		u.changes = append(u.changes, undone{what: undoneContents, k: k, old: o})
		u.filled = append(u.filled, *o)
	}
}

// tombstone records that one is added; index is that of the key's previous one.
func (u *undo) tombstone(p dbKey, index uint64) {
	u.writes++
	if u.on && !u.replaced {
		u.changes = append(u.changes, undone{what: undoneTombstone, db: uint8(p.db), key: p.key, index: index})
	}
}

// other records a function that reverts any other change.
func (u *undo) other(back func()) {
	if u.on {
		u.changes = append(u.changes, undone{what: undoneOther, back: back})
	}
}

// forget stops recording and drops the log. It keeps memory of a usual size for reuse.
func (u *undo) forget() {
	const keep = 1 << 13
	u.on = false
	clear(u.changes)
	if u.changes = u.changes[:0]; cap(u.changes) > keep {
		u.changes = nil
	}
	clear(u.filled)
	if u.filled = u.filled[:0]; cap(u.filled) > keep {
		u.filled = nil
	}
}

// A mark is a position in the undo log and in each list of the outbox.
type mark struct {
	changes, messages, signals, refused, deleted, actions, panics, flows int
	writes                                                               uint64
	effects                                                              effectMark
}

func (s *State) mark() mark {
	return mark{
		len(s.undo.changes), len(s.messages), len(s.signals), len(s.refused), len(s.deleted), len(s.actions), len(s.panics), len(s.flows), s.undo.writes,
		s.effects.mark(),
	}
}

// dropOutbox drops what was added to the outbox since m.
func (s *State) dropOutbox(m mark) {
	s.messages, s.signals = s.messages[:m.messages], s.signals[:m.signals]
	s.refused, s.deleted = s.refused[:m.refused], s.deleted[:m.deleted]
	s.actions, s.panics, s.flows = s.actions[:m.actions], s.panics[:m.panics], s.flows[:m.flows]
	s.effects.drop(m.effects)
}

// A savepoint is what rollback returns to. It has copies of small fields; the undo log
// has the rest. What Apply changes must be in one of the two, unless it has no effect on
// the encoding.
type savepoint struct {
	mark
	dbs        [allDBs]savedSums
	now        int64
	level      uint64
	functions  functions
	settings   *Settings
	users      *acl.Users
	loading    *loading
	large      []largeWrite
	deliveries deliveries
	shortage   shortage
	feed       Feed
	link       Link
	loads      uint64
	raised     uint64
	expired    expiredCount
	changed    uint64
	overruns   uint64
}

// savedSums are those of a keyspace.
type savedSums struct {
	size int
	sizes
}

// save makes a savepoint. No object may be dirty.
func (s *State) save() savepoint {
	s.undo.on, s.undo.replaced = true, false
	s.epoch++
	p := savepoint{
		mark: s.mark(), now: s.now, level: s.level, functions: s.functions, settings: s.settings, users: s.users,
		loading: s.loading, large: s.large, deliveries: s.deliveries, loads: s.loads, raised: s.raised, expired: s.expired, changed: s.changes, overruns: s.overruns,
		shortage: s.shortage, feed: s.feed, link: s.link,
	}
	for db := range s.dbs {
		p.dbs[db] = savedSums{s.dbs[db].size, s.dbs[db].sizes}
	}
	return p
}

// rollback restores the state at p, except for its index.
func (s *State) rollback(p *savepoint) {
	for _, u := range s.dirty {
		u.o.dirty = false
	}
	clear(s.dirty)
	s.dirty = s.dirty[:0]
	s.undo.on = false
	for i := len(s.undo.changes) - 1; i >= p.changes; i-- {
		s.revert(&s.undo.changes[i])
		s.undo.changes[i] = undone{}
	}
	s.undo.changes, s.undo.on, s.undo.replaced = s.undo.changes[:p.changes], true, false
	for db := range s.dbs {
		s.dbs[db].size, s.dbs[db].sizes = p.dbs[db].size, p.dbs[db].sizes
	}
	s.now, s.level, s.functions, s.settings, s.users = p.now, p.level, p.functions, p.settings, p.users
	s.loading, s.large, s.deliveries, s.loads, s.raised, s.overruns = p.loading, p.large, p.deliveries, p.loads, p.raised, p.overruns
	s.expired, s.changes, s.shortage, s.feed, s.link = p.expired, p.changed, p.shortage, p.feed, p.link
	s.epoch++ // objects made since p may share parts with those that remain
}

// revert reverts one change. The later ones are reverted already.
func (s *State) revert(c *undone) {
	switch c.what {
	case undoneHeld:
		c.k.restore(s, c.key, c.old)
	case undoneContents:
		last := len(s.undo.filled) - 1
		c.k.refill(c.old, s.undo.filled[last])
		s.undo.filled[last] = object{}
		s.undo.filled = s.undo.filled[:last]
	case undoneTombstone:
		s.tombstones.undoAdd(dbKey{int(c.db), c.key}, c.index)
	default:
		c.back()
	}
}

// Limits of a stretch. They keep the memory that its undo log retains, and the time to
// replay it, as small as those of a single entry.
const (
	maxStretchEntries = 64
	maxStretchSteps   = cost.Limit / 20
	maxStretchBytes   = 1 << 20
	maxStretchChanges = 1 << 9
)

// A stretch is a run of entries that share one savepoint. A savepoint for each would be
// expensive, since the first write to each part of a container copies it. If an entry has
// to be rolled back, the state returns to the savepoint and replays the entries before it.
//
// Stretches begin and end at different entries on different nodes, which must not change
// the result.
type stretch struct {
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

// begin prepares the stretch for the next entry. It makes a savepoint if there is none.
func (t *stretch) begin(s *State) {
	if !s.undo.on {
		t.start = s.save()
	}
	t.before = s.Bytes()
}

// add records an applied entry and ends the stretch if it has reached a limit.
func (t *stretch) add(s *State, index uint64, e Entry, steps int) {
	t.entries = append(t.entries, pastEntry{index, e})
	t.steps += steps
	for i := range e.Batches {
		t.bytes += len(e.Batches[i].Body)
	}
	t.bytes += int(max(t.before-s.Bytes(), 0))
	if len(t.entries) >= maxStretchEntries || t.steps >= maxStretchSteps || t.bytes >= maxStretchBytes ||
		len(s.undo.changes) >= maxStretchChanges || s.level != t.start.level {
		t.end(s)
	}
}

// endAfterEntry makes the stretch end after the present entry.
func (t *stretch) endAfterEntry() { t.bytes = max(t.bytes, maxStretchBytes) }

// replay rolls back the present entry: it returns to the savepoint, applies the entries
// before it again, and begins a new stretch. The outbox keeps its contents, which the node
// may have taken in part already.
func (t *stretch) replay(s *State) error {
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

// end ends the stretch: its entries can no longer be rolled back.
func (t *stretch) end(s *State) {
	s.undo.forget()
	clear(t.entries)
	*t = stretch{entries: t.entries[:0]}
}

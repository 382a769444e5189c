package exec

import (
	"github.com/trivetdb/trivet/fsm/acl"
	"github.com/trivetdb/trivet/fsm/internal/keyspace"
	"github.com/trivetdb/trivet/fsm/internal/level"
	"github.com/trivetdb/trivet/fsm/internal/limits"
	"github.com/trivetdb/trivet/fsm/internal/lua"
	"github.com/trivetdb/trivet/fsm/internal/replication"
	"github.com/trivetdb/trivet/fsm/internal/script/cache"
	"github.com/trivetdb/trivet/fsm/internal/settings"
	"github.com/trivetdb/trivet/fsm/value"
	"github.com/trivetdb/trivet/resp"
)

// A Store is what commands read and change. Make one with NewStore.
//
// A small replicated field goes into Replicated, and needs a section in the encoding. Changes of the
// large ones are recorded in the keyspace's undo log.
type Store struct {
	Replicated
	Keys    keyspace.Keyspace
	Origins map[uint64]LastBatch
	Scripts cache.Scripts
	Waiters Waiters

	// The rest is not replicated.
	counters
	observers
	Outbox
	Entry       entryNotes
	Machine     lua.Machine   // of scripts that writes run
	PreviousPop *Command      // that TX|POP has run last, and is likely to run again
	head        End           // see NoteHead
	credit      limits.Credit // reused by writes
}

// Replicated has the small fields of the state. Frozen views and savepoints copy it whole, so what a
// field points to is immutable, or only ever appended to.
type Replicated struct {
	Now        int64  // the cluster's time, milliseconds; goes back only with Setback
	Level      uint64 // of the cluster
	Raised     uint64 // the level after this entry, 0 for no change
	Functions  cache.Libraries
	Settings   *settings.Settings
	Users      *acl.Users
	Loading    *Restore     // a state that is being loaded; nil for none
	Large      []LargeWrite // in the order in which they began
	Deliveries Deliveries   // pops that may not have been delivered
	Strikes    Strikes
	Shortage   limits.Shortage
	Transit    limits.Transit
	Allowance  limits.Allowance
	Feed       replication.Feed
	Link       replication.Link
	Setback    Setback
	Skipped    []uint64 // indexes of the entries that an operator had left out

	FullDatabases limits.FullDatabases
}

// Feeds reports whether the feed is on.
func (r *Replicated) Feeds() bool { return r.Feed.ID != "" }

// Follows reports whether the cluster follows a primary.
func (r *Replicated) Follows() bool { return r.Link.Addr != "" }

// counters are statistics since the store was made. A rollback restores them.
type counters struct {
	Changes       uint64 // keys changed or deleted, once per command
	Loads         uint64 // states loaded
	Overruns      uint64 // requests ended at a limit
	ExpiredKeys   uint64
	ExpiredFields uint64
	EvictedKeys   uint64 // by any policy
}

// entryNotes are what is known about the running entry.
type entryNotes struct {
	bytesBefore  int  // Bytes when it began
	pinnedBefore int  // pinned when it began; between entries, now
	cold         bool // see limits.Options.Cold
	pinned       pinnedLine
	Deadlines    NewDeadlines
	Isolated     bool // the running command is a restore that no other's rollback reverts
	EndsWindow   bool // it must be the last one that shares a savepoint with earlier ones
}

// NewDeadlines count those that an entry's commands have set, apart from those of keys.
type NewDeadlines struct{ Fields, Jobs int }

// NewStore returns an empty store at a level.
func NewStore(at uint64) Store {
	s := Store{
		Replicated: Replicated{Level: at, Settings: settings.None, Users: acl.NewUsers()},
		Keys:       keyspace.Empty(), Origins: map[uint64]LastBatch{},
	}
	s.Keys.Level = at
	s.UpdateJobKeys()
	return s
}

// BeginEviction comes before all writes of an entry, those of expiry too.
func (s *Store) BeginEviction() {
	smallest := 0
	if s.Settings.MayBeCold(s.Bytes()) {
		smallest = settings.NodeMemoryOf(s.Settings)
	}
	s.Keys.BeginEntry(smallest)
}

// BeginEntry notes the sizes from which the limits of an entry's requests follow.
func (s *Store) BeginEntry() {
	s.Entry.bytesBefore, s.Entry.pinnedBefore = int(s.Bytes()), s.Keys.Pinned()
	s.Entry.cold = level.MemoryShares.On(s.Level) && s.Settings.MayBeCold(int64(s.Entry.bytesBefore))
	if level.Shortages.On(s.Level) {
		s.Transit.Expire(s.Now)
		s.updateShortage()
	}
	s.Quotas().update()
	s.Entry.pinned.draw(s, s.Entry.pinnedBefore)
}

// EndEntry notes the size from which the limits of reads follow.
func (s *Store) EndEntry() {
	s.Keys.RaiseTo(s.Level)
	s.UpdateJobKeys()
	s.Entry.pinnedBefore = s.Keys.Pinned()
}

// An Origin is one run of a node: a process on a data directory.
type Origin struct {
	ID   uint64 // random, chosen with the data directory
	Life uint32 // counts the starts on that directory
}

// A LastBatch is what the state remembers of a node that sends batches: enough to recognize
// its last batch when it is sent again, and to repeat the replies.
type LastBatch struct {
	Life    uint32
	Seq     uint64
	Replies []resp.Value
}

// Large reports whether the replies take at least so many bytes.
func (b *LastBatch) Large(bytes int) bool { return heldBy(b.Replies) >= bytes }

func heldBy(values []resp.Value) int {
	n := len(values) * resp.ElemCost
	for i := range values {
		if n += len(values[i].Str); len(values[i].Elems) > 0 {
			n += heldBy(values[i].Elems)
		}
	}
	return n
}

// A Restore is a state that arrives in parts.
type Restore struct {
	ID    string
	At    int64        // time of the last part
	Parts []value.Blob // cold if the state has a store
	Cold  int          // bytes
	Done  bool         // it was loaded, and the parts are dropped
}

// A LargeWrite is what has arrived of an origin's large write. States, frozen views and
// savepoints share the bytes of Got: it is only ever appended to.
type LargeWrite struct {
	Origin uint64
	ID     int64
	Size   int
	At     int64  // when the origin last sent something, or was given more time
	Got    []byte // with capacity Size
}

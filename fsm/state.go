package fsm

import (
	"github.com/trivetdb/trivet/fsm/acl"
	"github.com/trivetdb/trivet/fsm/internal/exec"
	"github.com/trivetdb/trivet/fsm/internal/expiry"
	"github.com/trivetdb/trivet/fsm/internal/keyspace"
	"github.com/trivetdb/trivet/resp"
)

// State is everything that is replicated. Make one with NewState.
type State struct {
	store      exec.Store
	window     undoWindow
	sweep      expiry.Sweep
	argv       [][]byte        // of the command that is being applied
	typed      []bool          // which of them are encoded values
	previous   [8]*Command     // those applied last, which are likely to come again; by the length of their names
	serving    Tx              // for the command of a waiter
	steps      int             // charged by the entry applied last, see Checksum
	scratch    []byte          // reused by Checksum
	progress   func(int)       // see OnProgress
	allocating func(bytes int) // see OnAllocation
}

// NewState returns an empty state at level 0, where every log begins.
func NewState() *State { return NewStateAt(0) }

// NewStateAt returns an empty state at a level, for a state that does not come from a log.
func NewStateAt(level uint64) *State {
	return &State{store: exec.NewStore(level)}
}

// Index returns the index of the log entry applied last.
func (s *State) Index() uint64 { return s.store.Keys.Index }

// Now returns the state's time in milliseconds since 1970.
func (s *State) Now() int64 { return s.store.Now }

// Len returns the number of keys of a database, including expired ones that are not
// removed yet.
func (s *State) Len(db int) int { return s.store.Keys.DBs.At(db).Len() }

// InUse reports whether a database has keys, or jobs that are leased or delayed.
func (s *State) InUse(db int) bool { return s.Len(db) > 0 || s.Len(keyspace.JobsDB+db) > 0 }

// Expiring returns the number of keys of a database that have a deadline.
func (s *State) Expiring(db int) int { return s.store.Keys.DBs.At(db).Expiring() }

// ExpiringHashes returns the number of hashes of a database that have fields with a deadline.
func (s *State) ExpiringHashes(db int) int { return s.store.Keys.DBs.At(db).Hashes.Len() }

// ExpiredFields is like Expired, for the fields of hashes.
func (s *State) ExpiredFields() uint64 { return s.store.ExpiredFields }

// Expired returns how many keys were removed because they expired, since the process
// started or restored a snapshot. It is not replicated.
func (s *State) Expired() uint64 { return s.store.ExpiredKeys }

// Evicted is like Expired, for the keys that a policy has deleted.
func (s *State) Evicted() uint64 { return s.store.EvictedKeys }

// Changes returns how many keys were changed or deleted, counted once per command, since
// the state was created or decoded. It is not replicated.
func (s *State) Changes() uint64 { return s.store.Changes }

// NextDue returns the earliest deadline in milliseconds since 1970, and
// whether there is one. Keys that a policy has yet to delete are due at the state's time.
func (s *State) NextDue() (at int64, ok bool) {
	if s.store.Policy().Due() || s.store.Quotas().EvictionDue() {
		return s.store.Now, true
	}
	d, _ := expiry.NextDue(&s.store.Keys, keyspace.AllDBs)
	if t := &s.store.Transit; t.Bytes > 0 && (d == nil || s.store.Follows() || t.Until < d.At) {
		return t.Until, true
	}
	if d == nil || s.store.Follows() {
		return 0, false
	}
	return d.At, true
}

// Replies returns the replies to a batch if it is the last one that was applied of its
// origin, else nil.
func (s *State) Replies(b *Batch) []resp.Value {
	if o := s.store.Origins[b.Origin.ID]; o.Life == b.Origin.Life && o.Seq == b.Seq {
		return o.Replies
	}
	return nil
}

// LastBatch returns the number of the last batch that was applied of an origin, in any of its lives.
func (s *State) LastBatch(id uint64) uint64 { return s.store.Origins[id].Seq }

// SetMembers tells the state, at a log index, which origins are members of the cluster. It
// drops the replies kept for others, but remembers their last batch.
func (s *State) SetMembers(index uint64, ids []uint64) {
	s.window.end(s)
	s.store.Keys.Index = index
	member := make(map[uint64]bool, len(ids))
	for _, id := range ids {
		member[id] = true
	}
	keepLarge(&s.store, func(w *exec.LargeWrite) bool { return member[w.Origin] })
	for id, o := range s.store.Origins {
		if !member[id] && o.Replies != nil {
			o.Replies = nil
			s.store.Origins[id] = o
		}
	}
}

// Bytes estimates the size of the data: keys, values and, from level 1 on, scripts and libraries. The
// process needs more.
func (s *State) Bytes() int64 { return s.store.Bytes() }

// Users returns the users. The value is immutable: after a change there is another one.
func (s *State) Users() *acl.Users { return s.store.Users }

// Settings returns the current settings.
func (s *State) Settings() *Settings { return s.store.Settings }

// Level returns the cluster's level.
func (s *State) Level() uint64 { return s.store.Level }

// Feed returns where the feed is after the last entry.
func (s *State) Feed() Feed { return s.store.Feed }

// Link returns the present link.
func (s *State) Link() Link { return s.store.Link }

// Keys returns the number of keys of all databases, including expired ones that are not
// removed yet.
func (s *State) Keys() int { return s.store.Keys.Count() }

// Loads returns how many states were loaded since the process started or restored a
// snapshot. It is not replicated.
func (s *State) Loads() uint64 { return s.store.Loads }

// Overruns returns how many commands and transactions exceeded a limit since the process
// started or restored a snapshot. It is not replicated.
func (s *State) Overruns() uint64 { return s.store.Overruns }

// OnProgress has Apply call f during a long command, about once per million steps. Its
// argument is how many steps may pass until the next call: a command that is charged in advance,
// such as the removal of a million members, announces all of them at once. Below level 4 no
// command is long, and f is not called. A decoded state has no f.
func (s *State) OnProgress(f func(steps int)) {
	if s.progress = nil; f != nil {
		s.progress = func(steps int) {
			s.store.Recorder.Review()
			f(steps)
		}
	}
}

// OnAllocation has f called before a request allocates more than a megabyte at once, so that garbage can be collected
// first. A decoded state has no f.
func (s *State) OnAllocation(f func(bytes int)) { s.allocating = f }

// OnDisplacement has f called once a restore has dropped the keys from memory to make room for its own. Frozen views
// still hold them. A decoded state has no f.
func (s *State) OnDisplacement(f func()) { s.store.Displaced = f }

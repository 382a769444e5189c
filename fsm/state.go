package fsm

import (
	"maps"

	"github.com/trivetdb/trivet/fsm/acl"
	"github.com/trivetdb/trivet/fsm/internal/exec"
	"github.com/trivetdb/trivet/fsm/internal/expiry"
	"github.com/trivetdb/trivet/fsm/internal/keyspace"
	"github.com/trivetdb/trivet/fsm/internal/link"
	"github.com/trivetdb/trivet/fsm/internal/notify"
	"github.com/trivetdb/trivet/fsm/internal/replication"
	"github.com/trivetdb/trivet/fsm/internal/script/cache"
	"github.com/trivetdb/trivet/fsm/internal/settings"
	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/resp"
)

// State is everything that is replicated. Make one with NewState.
type State struct {
	store    exec.Store
	window   undoWindow
	sweep    expiry.Sweep
	argv     [][]byte      // of the command that is being applied
	typed    []bool        // which of them are encoded values
	previous *exec.Command // the command applied last, which is likely to come again
	steps    int           // charged by the entry applied last, see Checksum
	scratch  []byte        // reused by Checksum
	progress func(int)     // see OnProgress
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
func (s *State) Len(db int) int { return s.store.Keys.DBs[db].Len() }

// Expiring returns the number of keys of a database that have a deadline.
func (s *State) Expiring(db int) int { return s.store.Keys.DBs[db].Due.Len() }

// ExpiringHashes returns the number of hashes of a database that have fields with a deadline.
func (s *State) ExpiringHashes(db int) int { return s.store.Keys.DBs[db].Hashes.Len() }

// ExpiredFields is like Expired, for the fields of hashes.
func (s *State) ExpiredFields() uint64 { return s.store.ExpiredFields }

// Expired returns how many keys were removed because they expired, since the process
// started or restored a snapshot. It is not replicated.
func (s *State) Expired() uint64 { return s.store.ExpiredKeys }

// Changes returns how many keys were changed or deleted, counted once per command, since
// the state was created or decoded. It is not replicated.
func (s *State) Changes() uint64 { return s.store.Changes }

// NextDue returns the earliest deadline in milliseconds since 1970, and
// whether there is one.
func (s *State) NextDue() (at int64, ok bool) {
	d, _ := expiry.NextDue(&s.store.Keys, keyspace.AllDBs)
	if d == nil || s.store.Link.Follows() {
		return 0, false
	}
	return d.At, true
}

// A Request is a read-only command with everything it depends on.
type Request struct {
	Command *exec.Command
	Args    [][]byte
	DB      int
	Now     int64         // milliseconds since 1970; hides what has expired by then
	Seed    uint64        // of the random numbers
	User    string        // whose permissions apply to a script; "" for no limits
	Lookups *exec.Lookups // counts the keys that were looked for; may be nil
	// Stop is polled by scripts, which end when it returns true; may be nil.
	Stop func() bool
	// Progress is to a read what State.OnProgress is to Apply; may be nil.
	Progress func(steps int)
	// Faulty is called if the read panics, which is a bug of trivet; may be nil.
	Faulty func(exec.Panic)
	// Notices receives the read's keyspace notifications; may be nil.
	Notices *[]notify.Message
	// Light limits the reply, in bytes. A larger one is not built, and Read returns
	// TooLarge. 0 means MaxReply.
	Light int
	// Modest has Read return TooLarge if the read needs much more time or memory than any request
	// may have. A node can then let such reads take turns.
	Modest bool
	// Peers is how many modest reads may run at once. They share the memory for cold data.
	Peers int
	// WorkLimit is that of the client's user, see Settings.WorkLimit.
	WorkLimit int
	// Scratch saves allocations; may be nil.
	Scratch *Scratch
	// Calls counts what a script calls; may be nil.
	Calls *exec.Calls
	// Seen is called when the reply is built, before the state can change; may be nil.
	Seen func()
	// OnRead is called with each key that the command, or a call of its script, has read; may be nil.
	OnRead func(key []byte)
}

// A Scratch is memory that consecutive reads reuse. The zero Scratch is ready.
type Scratch struct{ tx exec.Tx }

// Read answers a command of a Read row. It never changes the state. Like all methods that look at
// values, it panics with a value.StorageFault if cold data cannot be read.
func (s *State) Read(r Request) resp.Value {
	if s.store.Link.Loading && r.Command.Group != spec.Server && r.Command.Flags&spec.Internal == 0 {
		return link.ErrLinkLoading
	}
	var tx *exec.Tx
	if r.Scratch != nil {
		tx = &r.Scratch.tx
		defer func() { *tx = exec.Tx{} }() // do not keep the state alive
	} else {
		tx = new(exec.Tx)
	}
	s.store.ReuseTx(tx, false)
	tx.DB, tx.Now, tx.Seed, tx.Reads = r.DB, max(s.store.Now, r.Now), r.Seed, true
	tx.Stop, tx.Lookups, tx.Notices, tx.Calls = r.Stop, r.Lookups, r.Notices, r.Calls
	tx.MaxReply, tx.Concurrent, tx.Peers, tx.WorkLimit, tx.Progress = r.Light, r.Modest, r.Peers, r.WorkLimit, r.Progress
	tx.BeginRequest()
	tx.Running(r.Command.Row)
	if r.User != "" {
		tx.RunAs(r.User)
	}
	tx.OnRead = r.OnRead
	v := runRead(tx, r.Command, r.Args, r.Faulty)
	tx.NoteReads(r.Command, r.Args)
	return v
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

// A Frozen is a view of the state at one index. It does not change while Apply goes on.
type Frozen struct {
	fields  exec.Replicated
	keys    keyspace.View
	origins map[uint64]exec.LastBatch
	scripts cache.Scripts
}

// Freeze returns a view of the present state. It copies only the lists of shards; Apply
// copies a shard when it first writes to it afterwards.
func (s *State) Freeze() *Frozen {
	s.window.end(s)
	return &Frozen{s.store.Replicated, s.store.Keys.Freeze(), maps.Clone(s.store.Origins), s.store.Scripts.Clone()}
}

// Release ends the use of the view. Until then the node keeps all cold data that it refers to, so
// disk space does not come back. It may be called more than once.
func (f *Frozen) Release() { f.keys.Release() }

// Keys returns the number of keys of all databases, including expired ones that are not
// removed yet.
func (f *Frozen) Keys() (n int) {
	for db := range f.keys.DBs[:keyspace.Databases] {
		n += f.keys.DBs[db].Len()
	}
	return n
}

// Index returns the index of the log entry applied last.
func (f *Frozen) Index() uint64 { return f.keys.Index }

// Bytes returns the size of the keys and values, as State.Bytes counts it.
func (f *Frozen) Bytes() int64 { return int64(f.keys.Bytes()) }

// Bytes estimates the size of the data: keys, values and, from level 1 on, scripts and libraries. The
// process needs more.
func (s *State) Bytes() int64 { return s.store.Bytes() }

// Users returns the users. The value is immutable: after a change there is another one.
func (s *State) Users() *acl.Users { return s.store.Users }

// Settings returns the current settings.
func (s *State) Settings() *settings.Settings { return s.store.Settings }

// Level returns the cluster's level.
func (s *State) Level() uint64 { return s.store.Level }

// Feed returns where the feed is after the last entry.
func (s *State) Feed() replication.Feed { return s.store.Feed }

// Link returns the present link.
func (s *State) Link() replication.Link { return s.store.Link }

// Feed returns where the feed was when the view was taken.
func (f *Frozen) Feed() replication.Feed { return f.fields.Feed }

// Link returns the link as it was when the view was taken.
func (f *Frozen) Link() replication.Link { return f.fields.Link }

// Detach removes the link and the feed from a view that is to leave the cluster, as a backup does. They
// mean nothing elsewhere, and the link has a password.
func (f *Frozen) Detach() {
	f.fields.Link, f.fields.Feed = replication.Link{}, replication.Feed{}
}

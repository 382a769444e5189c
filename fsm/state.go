package fsm

import (
	"maps"

	"github.com/trivetdb/trivet/fsm/acl"
	"github.com/trivetdb/trivet/fsm/internal/keyspace"
	"github.com/trivetdb/trivet/fsm/internal/limits"
	"github.com/trivetdb/trivet/fsm/internal/notify"
	"github.com/trivetdb/trivet/fsm/internal/replication"
	"github.com/trivetdb/trivet/fsm/internal/script/cache"
	"github.com/trivetdb/trivet/fsm/internal/settings"
	"github.com/trivetdb/trivet/fsm/lua"
	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/resp"
)

// State is everything that is replicated. Make one with NewState.
//
// Whoever adds a field that is replicated also adds it to Frozen, to the sections of the
// encoding (encode.go), and to savepoint or the undo log (undo.go).
type State struct {
	keys        keyspace.Keyspace
	now         int64 // the time of the entries, milliseconds; never goes back
	window      undoWindow
	sweep       sweep
	level       uint64 // of the cluster, see level.go
	origins     map[uint64]origin
	scripts     cache.Scripts
	functions   cache.Libraries
	settings    *settings.Settings
	users       *acl.Users
	loading     *loading         // a state that is being loaded; nil for none
	large       []largeWrite     // in the order in which they began
	deliveries  deliveries       // that may not have been delivered
	shortage    limits.Shortage  // of disk space or memory
	feed        replication.Feed // for external replicas
	link        replication.Link // to the primary that the cluster follows
	loads       uint64           // states loaded
	expired     expiredCount
	changes     uint64      // see Changes
	own         Origin      // the node whose scripts' calls are counted
	listens     bool        // collect signals
	tracks      bool        // collect changed keys
	flowing     bool        // collect flows
	machine     lua.Machine // of scripts that Apply runs
	typed       []bool      // reused by Apply
	previous    *Command    // the command applied last, which is likely to come again
	previousPop *Command    // the same within TX|POP
	argv        [][]byte
	skipped     []uint64      // indexes of skipped entries, see skip.go
	raised      uint64        // the level after this entry, 0 for no change
	overruns    uint64        // commands and transactions ended at a limit
	steps       int           // charged by the entry applied last, see Checksum
	scratch     []byte        // reused by Checksum
	progress    func(int)     // see OnProgress
	credit      limits.Credit // reused by Apply
	bytesBefore int           // Bytes when the entry began

	pinnedBefore int                           // pinned when the entry began; between entries, now
	readsWanted  func(fingerprint uint64) bool // see TrackReads
	outbox
}

// outbox is the output of entries that the node has not taken yet. It is not replicated.
type outbox struct {
	messages []notify.Message // published
	signals  []Signal
	touched  []Signal // keys that changed
	calls    Calls    // by scripts of the node's clients

	touchedBytes int                  // of their names
	refused      []Refused            // calls that scripts' users were denied
	deleted      []string             // deleted users
	actions      []Action             // for the node's log
	panics       []Panic              // of commands
	flows        []Flow               // how queues grew and shrank
	effects      replication.Recorder // for the feed
}

// An origin is what the state remembers of a node that sends batches: enough to recognize
// its last batch when it is sent again, and to repeat the replies.
type origin struct {
	life    uint32
	seq     uint64
	replies []resp.Value
}

// NewState returns an empty state at level 0, where every log begins.
func NewState() *State { return NewStateAt(0) }

// NewStateAt returns an empty state at a level, for a state that does not come from a log.
func NewStateAt(level uint64) *State {
	return &State{keys: keyspace.Empty(), origins: map[uint64]origin{}, settings: settings.None, users: acl.NewUsers(), level: level}
}

// Index returns the index of the log entry applied last.
func (s *State) Index() uint64 { return s.keys.Index }

// Now returns the state's time in milliseconds since 1970.
func (s *State) Now() int64 { return s.now }

// Len returns the number of keys of a database, including expired ones that are not
// removed yet.
func (s *State) Len(db int) int { return s.keys.DBs[db].Len() }

// Expiring returns the number of keys of a database that have a deadline.
func (s *State) Expiring(db int) int { return s.keys.DBs[db].Due.Len() }

// ExpiringHashes returns the number of hashes of a database that have fields with a deadline.
func (s *State) ExpiringHashes(db int) int { return s.keys.DBs[db].Hashes.Len() }

// ExpiredFields is like Expired, for the fields of hashes.
func (s *State) ExpiredFields() uint64 { return s.expired.fields }

// Expired returns how many keys were removed because they expired, since the process
// started or restored a snapshot. It is not replicated.
func (s *State) Expired() uint64 { return s.expired.keys }

// Changes returns how many keys were changed or deleted, counted once per command, since
// the state was created or decoded. It is not replicated.
func (s *State) Changes() uint64 { return s.changes }

// NextDue returns the earliest deadline in milliseconds since 1970, and
// whether there is one.
func (s *State) NextDue() (at int64, ok bool) {
	d, _ := s.nextDue(keyspace.AllDBs)
	if d == nil || s.link.Follows() {
		return 0, false
	}
	return d.At, true
}

// A Request is a read-only command with everything it depends on.
type Request struct {
	Command *Command
	Args    [][]byte
	DB      int
	Now     int64    // milliseconds since 1970; hides what has expired by then
	Seed    uint64   // of the random numbers
	User    string   // whose permissions apply to a script; "" for no limits
	Lookups *Lookups // counts the keys that were looked for; may be nil
	// Stop is polled by scripts, which end when it returns true; may be nil.
	Stop func() bool
	// Progress is to a read what State.OnProgress is to Apply; may be nil.
	Progress func(steps int)
	// Faulty is called if the read panics, which is a bug of trivet; may be nil.
	Faulty func(Panic)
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
	Calls *Calls
	// Seen is called when the reply is built, before the state can change; may be nil.
	Seen func()
	// OnRead is called with each key that the command, or a call of its script, has read; may be nil.
	OnRead func(key []byte)
}

// A Scratch is memory that consecutive reads reuse. The zero Scratch is ready.
type Scratch struct{ tx Tx }

// Read answers a command of a Read row. It never changes the state. Like all methods that look at
// values, it panics with a value.StorageFault if cold data cannot be read.
func (s *State) Read(r Request) resp.Value {
	if s.link.Loading && r.Command.Group != spec.Server && r.Command.Flags&spec.Internal == 0 {
		return errLinkLoading
	}
	var tx *Tx
	if r.Scratch != nil {
		tx = &r.Scratch.tx
		defer func() { *tx = Tx{} }() // do not keep the state alive
	} else {
		tx = new(Tx)
	}
	s.reuseTx(tx, false)
	tx.db, tx.now, tx.seed, tx.reads = r.DB, max(s.now, r.Now), r.Seed, true
	tx.stop, tx.looked, tx.notified, tx.calls = r.Stop, r.Lookups, r.Notices, r.Calls
	tx.MaxReply, tx.Concurrent, tx.Peers, tx.WorkLimit, tx.Progress = r.Light, r.Modest, r.Peers, r.WorkLimit, r.Progress
	tx.BeginRequest()
	tx.Running(r.Command.Row)
	if r.User != "" {
		tx.become(r.User)
	}
	tx.onRead = r.OnRead
	v := tx.run(r.Command, r.Args, r.Faulty)
	tx.noteReads(r.Command, r.Args)
	return v
}

// Replies returns the replies to a batch if it is the last one that was applied of its
// origin, else nil.
func (s *State) Replies(b *Batch) []resp.Value {
	if o := s.origins[b.Origin.ID]; o.life == b.Origin.Life && o.seq == b.Seq {
		return o.replies
	}
	return nil
}

// LastBatch returns the number of the last batch that was applied of an origin, in any of its lives.
func (s *State) LastBatch(id uint64) uint64 { return s.origins[id].seq }

// SetMembers tells the state, at a log index, which origins are members of the cluster. It
// drops the replies kept for others, but remembers their last batch.
func (s *State) SetMembers(index uint64, ids []uint64) {
	s.window.end(s)
	s.keys.Index = index
	member := make(map[uint64]bool, len(ids))
	for _, id := range ids {
		member[id] = true
	}
	s.keepLarge(func(w *largeWrite) bool { return member[w.origin] })
	for id, o := range s.origins {
		if !member[id] && o.replies != nil {
			o.replies = nil
			s.origins[id] = o
		}
	}
}

// A Frozen is a view of the state at one index. It does not change while Apply goes on.
type Frozen struct {
	keys       keyspace.View
	now        int64
	origins    map[uint64]origin
	scripts    cache.Scripts
	functions  cache.Libraries
	settings   *settings.Settings
	users      *acl.Users
	loading    *loading
	large      []largeWrite
	deliveries deliveries
	shortage   limits.Shortage
	feed       replication.Feed
	link       replication.Link
	level      uint64
	skipped    []uint64
}

// Freeze returns a view of the present state. It copies only the lists of shards; Apply
// copies a shard when it first writes to it afterwards.
func (s *State) Freeze() *Frozen {
	s.window.end(s)
	return &Frozen{
		keys: s.keys.Freeze(), now: s.now, origins: maps.Clone(s.origins), scripts: s.scripts.Clone(),
		functions: s.functions, settings: s.settings, users: s.users, loading: s.loading.clone(), large: s.large, deliveries: s.deliveries,
		level: s.level, skipped: s.skipped, shortage: s.shortage, feed: s.feed, link: s.link,
	}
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

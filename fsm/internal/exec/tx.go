package exec

import (
	"github.com/trivetdb/trivet/fsm/acl"
	"github.com/trivetdb/trivet/fsm/cost"
	"github.com/trivetdb/trivet/fsm/internal/keyspace"
	"github.com/trivetdb/trivet/fsm/internal/level"
	"github.com/trivetdb/trivet/fsm/internal/limits"
	"github.com/trivetdb/trivet/fsm/internal/lua"
	"github.com/trivetdb/trivet/fsm/internal/notify"
	"github.com/trivetdb/trivet/fsm/internal/quota"
	"github.com/trivetdb/trivet/fsm/internal/settings"
)

// A Tx is the context of a command: the state, the selected database, the time and random
// numbers. Only writes may call methods that change the state. It serves one batch, one
// group after another, or one read.
type Tx struct {
	limits.Budget
	st    *Store
	DB    int
	Now   int64  // milliseconds since 1970
	Skip  bool   // skip the rest of the group
	Dry   bool   // the command may write, but runs as a read; see AboutToChange
	Woken bool   // the next command is a blocking one whose client has waited
	Typed []bool // which arguments are encoded values; nil for none
	Rand  *PRNG

	User   *acl.User // whose permissions apply to a script; nil for no limits
	Origin Origin    // of the batch with the command; zero for a read
	Seq    uint64    // of that batch
	Group  int       // in that batch, from 0
	Place  int       // of the reply in that batch; -1 for a large write
	PopID  uint64    // the number under which to keep what is popped, 0 for none; see TrackPop
	Mixed  bool      // the script has done other writes than removing elements
	Took   bool      // the script has taken jobs, or below level 6 tried to
	Large  []byte    // the large write whose commands run; nil for none
	Args   [][]byte  // of the command in the log

	FromPrimary bool // the command comes from the cluster's primary
	Cut         int  // the check of a Cutoff at which the command finds no room; 0 for none
	NoExpiry    bool // nothing has expired, since the primary has not said so

	Admitted bool // the OOM check was passed once, for the whole transaction
	limits.Permit
	Activity limits.Activity // of the request, if it is Judged
	growth   quota.Growth
	visits   visits

	Listed Listing // only in a script that pops

	Terms  Terms
	writes diskWrites

	Fault error // why this node must stop

	Reads   bool              // a Read row: missing keys are notified
	Notices *[]notify.Message // receives a read's notifications; may be nil
	Lookups *Lookups          // of a read; may be nil
	Calls   *Calls            // counts what scripts call; may be nil
	Seed    uint64            // of a read
	Stop    func() bool       // of a read; see fsm.Request
	Machine *lua.Machine      // runs the script of a read; may be nil

	OnRead func(key []byte) // hears the keys that were read, for client-side caching; may be nil
}

// NewTx returns a context at the state's time, in database 0. It has no limit of work until a request begins.
func (s *Store) NewTx(write bool) *Tx { return s.ReuseTx(new(Tx), write) }

// ReuseTx is NewTx in the memory of a zero Tx.
func (s *Store) ReuseTx(tx *Tx, write bool) *Tx {
	tx.st, tx.Now, tx.Level, tx.Write = s, s.Now, s.Level, write
	if write {
		tx.Spare, tx.Cold = &s.credit, s.Entry.cold
	}
	tx.Init((*txData)(tx))
	return tx
}

// Keys returns the selected database. Ask again after a write, which may open it.
func (tx *Tx) Keys() *keyspace.DB { return tx.st.Keys.DBs.At(tx.DB) }

// Keyspace returns all databases. Changes through it are seen by no client, so they are for the hidden ones.
func (tx *Tx) Keyspace() *keyspace.Keyspace {
	tx.AboutToChange()
	return &tx.st.Keys
}

// Epoch returns the epoch for new containers.
func (tx *Tx) Epoch() uint64 { return tx.st.Keys.Epoch() }

// Settings returns the present settings.
func (tx *Tx) Settings() *settings.Settings { return tx.st.Settings }

// NewDeadlines counts those that commands set on fields and jobs, so that expiry can keep up.
func (tx *Tx) NewDeadlines() *NewDeadlines {
	tx.AboutToChange()
	return &tx.st.Entry.Deadlines
}

// Store returns all that is replicated. It is not for commands on data, which test/arch checks.
func (tx *Tx) Store() *Store { return tx.st }

// ExpiredBy returns the time up to which deadlines have passed.
func (tx *Tx) ExpiredBy() int64 {
	if tx.NoExpiry {
		return 0
	}
	return tx.Now
}

// Get returns the object at key, or nil if there is none or it has expired.
func (tx *Tx) Get(key []byte) *keyspace.Object {
	o := tx.Peek(key)
	if o == nil && tx.Reads {
		tx.Miss(key)
	}
	return o
}

// Peek is Get without the notification of a missing key. A write removes an expired key
// that it comes across. A read only hides it, as reads must not change the state.
func (tx *Tx) Peek(key []byte) *keyspace.Object {
	tx.Charge(cost.Lookup + cost.Read(len(key)))
	o := tx.Keys().Get(key)
	if o == nil || !o.Expired(tx.ExpiredBy()) {
		if tx.Write {
			tx.Keys().Remember(o)
		}
		if tx.InScript && o != nil {
			tx.Visit(tx.DB, o)
		}
		if tx.Cold && o != nil {
			tx.Find(o, o.Rev == tx.st.Keys.Index)
		}
		tx.Lookups.count(o != nil)
		return o
	}
	tx.Lookups.count(false)
	if tx.Write && (tx.FromPrimary || !tx.st.Follows()) {
		tx.st.RemoveExpired(tx.DB, o)
	}
	return nil
}

// Put stores a copy of o at key and returns the copy.
func (tx *Tx) Put(key []byte, o *keyspace.Object) *keyspace.Object {
	tx.notifyOverwrite(key, o)
	return tx.Convert(key, o)
}

// Convert is Put for another form of the same value, which clients do not see as an overwrite.
func (tx *Tx) Convert(key []byte, o *keyspace.Object) *keyspace.Object {
	tx.AboutToChange()
	if tx.st.signals() {
		tx.signalGone(key, tx.Keys().Get(key))
	}
	kept, added := tx.st.Keys.Put(tx.st.Keys.DBs.Open(tx.DB), key, o)
	if added {
		tx.Notify(notify.New, "new", key)
	}
	tx.Signal(kept)
	tx.tellWatcher(key, kept.Kind)
	tx.touch(key)
	tx.st.Changes++
	return kept
}

// Settle follows each command of a write, also one that a script or a primary has called. It measures what
// the command has changed, and evicts that if the entry has loaded too much.
func (tx *Tx) Settle(c *Command, args [][]byte) {
	tx.st.Measure()
	if tx.Cold {
		tx.EndReads(c.Row, args)
	}
	if tx.st.Allowance.Holds(tx.Cold) {
		tx.checkAllowance(c, args)
	}
	tx.st.Keys.EvictLoaded() // last, so that a command beyond the allowance writes nothing
}

// Edit returns the object at key for changing. O is what Get returned, and must not be
// used any more.
func (tx *Tx) Edit(key []byte, o *keyspace.Object) *keyspace.Object {
	tx.AboutToChange()
	tx.Signal(o)
	tx.touch(key)
	if o.Kind == keyspace.Set || o.Kind == keyspace.Hash {
		tx.tellWatcher(key, o.Kind)
	}
	return tx.Own(key, o)
}

// Own is Edit without signals. It counts one change per command.
func (tx *Tx) Own(key []byte, o *keyspace.Object) *keyspace.Object {
	tx.AboutToChange()
	if !o.Dirty() {
		tx.st.Changes++
	}
	return tx.st.Keys.Own(tx.Keys(), key, o)
}

// Remove deletes key and reports whether it was there.
func (tx *Tx) Remove(key []byte) bool {
	o := tx.Get(key)
	if o == nil {
		return false
	}
	tx.AboutToChange()
	tx.signalGone(key, o)
	tx.st.touch(tx.DB, o.Key, writerOf(tx))
	tx.st.Changes++
	tx.st.Keys.Delete(tx.DB, o.Key, o, tx.st.Keys.Index)
	return true
}

// Expire sets the deadline of the object at key, which must exist. 0 removes it.
func (tx *Tx) Expire(key []byte, at int64) {
	tx.AboutToChange()
	tx.touch(key)
	k := tx.Keys()
	o := k.Get(key)
	if !o.Dirty() {
		tx.st.Changes++
	}
	tx.st.Keys.SetDeadline(k, key, o, at)
}

// Clear deletes all keys of a database, and the jobs that are out of its lists.
func (tx *Tx) Clear(db int) {
	tx.AboutToChange()
	s := tx.st
	s.Measure()
	s.AddSignal(Signal{DB: db, All: true})
	s.TouchAll()
	s.Changes += uint64(s.Keys.DBs.At(db).Len())
	s.Keys.Clear(db)
	if s.Flowing {
		s.flow(db, "", 0, 0)
	}
}

// NoteTake records that a job was taken, which tells package level5 that workers are running.
func (tx *Tx) NoteTake() {
	if tx.Has(level.Shortages) && !tx.Has(level.Permits) {
		tx.st.Shortage.TakenAt = tx.st.Now
	}
}

// SwapDatabases swaps the contents of two databases.
func SwapDatabases(tx *Tx, first, second int) {
	tx.AboutToChange()
	s := tx.st
	s.Measure()
	tx.visits.add(s.Quotas(), first)
	tx.visits.add(s.Quotas(), second)
	s.Keys.Swap(first, second)
	s.ReplaceAll()
	s.Changes++
	s.AddSignal(Signal{DB: first, All: true})
	s.AddSignal(Signal{DB: second, All: true})
}

// RunAs applies the permissions of a user to everything after it.
func (tx *Tx) RunAs(name string) {
	switch tx.User = tx.st.Users.Get(name); {
	case tx.User == nil:
		tx.User = acl.Nobody(name)
	case tx.User.Everything():
		tx.User = nil
	}
}

package fsm

import (
	"github.com/trivetdb/trivet/fsm/acl"
	"github.com/trivetdb/trivet/fsm/cost"
	"github.com/trivetdb/trivet/fsm/internal/errs"
	"github.com/trivetdb/trivet/fsm/internal/keyspace"
	"github.com/trivetdb/trivet/fsm/internal/limits"
	"github.com/trivetdb/trivet/fsm/internal/notify"
	"github.com/trivetdb/trivet/fsm/num"
	"github.com/trivetdb/trivet/resp"
)

// A Tx is the context of a command: the state, the selected database, the time and random
// numbers. Only writes may call methods that change the state. It serves one batch, one
// group after another, or one read.
type Tx struct {
	limits.Budget
	st     *State
	db     int
	now    int64  // milliseconds since 1970
	skip   bool   // skip the rest of the group
	woken  bool   // the next command is a blocking one whose client has waited
	typed  []bool // which arguments are encoded values; nil for none
	chance *chance

	user   *acl.User // whose permissions apply to a script; nil for no limits
	batch  *Batch    // with the command; nil for a read
	group  int       // in that batch, from 0
	place  int       // of the reply in that batch; -1 for a large write
	number uint64    // the number under which to keep what is popped, 0 for none; see txPop
	mixed  bool      // the script has written something else than what removes does
	large  bool      // runs the commands of a large write

	fromPrimary bool // the command comes from the cluster's primary
	noExpiry    bool // nothing has expired, since the primary has not said so

	admitted bool            // the OOM check was passed once, for the whole transaction
	worker   bool            // see Group.Worker
	activity limits.Activity // of the request, during a shortage

	fault error // why this node must stop

	reads    bool              // a Read row: missing keys are notified
	notified *[]notify.Message // receives a read's notifications; may be nil
	looked   *Lookups          // of a read; may be nil
	calls    *Calls            // counts what scripts call; may be nil
	seed     uint64            // of a read
	stop     func() bool       // of a read; see Request

	onRead func(key []byte) // hears the keys that were read, for client-side caching; may be nil
}

// NewTx returns a context at the state's time, in database 0. It has no limit of work until a request begins.
func (s *State) newTx(write bool) *Tx { return s.reuseTx(new(Tx), write) }

// reuseTx is NewTx in the memory of a zero Tx.
func (s *State) reuseTx(tx *Tx, write bool) *Tx {
	tx.st, tx.now, tx.Level, tx.Write = s, s.now, s.level, write
	if write {
		tx.Spare = &s.credit
	}
	tx.Init((*txData)(tx))
	return tx
}

func (tx *Tx) keys() *keyspace.DB { return &tx.st.keys.DBs[tx.db] }

// expiredBy returns the time up to which deadlines have passed.
func (tx *Tx) expiredBy() int64 {
	if tx.noExpiry {
		return 0
	}
	return tx.now
}

// get returns the object at key, or nil if there is none or it has expired.
func (tx *Tx) get(key []byte) *keyspace.Object {
	o := tx.peek(key)
	if o == nil && tx.reads {
		tx.miss(key)
	}
	return o
}

// peek is get without the notification of a missing key. A write removes an expired key
// that it comes across. A read only hides it, as reads must not change the state.
func (tx *Tx) peek(key []byte) *keyspace.Object {
	tx.Charge(cost.Lookup + cost.Read(len(key)))
	o := tx.keys().Get(key)
	if o == nil || !o.Expired(tx.expiredBy()) {
		if tx.Write {
			tx.keys().Remember(o)
		}
		if tx.InScript && o != nil {
			tx.Visit(tx.db, o)
		}
		tx.looked.count(o != nil)
		return o
	}
	tx.looked.count(false)
	if tx.Write && (tx.fromPrimary || !tx.st.link.Follows()) {
		tx.st.removeExpired(tx.db, o)
	}
	return nil
}

// put stores a copy of o at key and returns the copy.
func (tx *Tx) put(key []byte, o *keyspace.Object) *keyspace.Object {
	tx.notifyOverwrite(key, o)
	return tx.convert(key, o)
}

// convert is put for another form of the same value, which clients do not see as an overwrite.
func (tx *Tx) convert(key []byte, o *keyspace.Object) *keyspace.Object {
	if tx.st.listens {
		tx.gone(key, tx.keys().Get(key))
	}
	kept, added := tx.st.keys.Put(tx.keys(), key, o)
	if added {
		tx.notify(notify.New, "new", key)
	}
	tx.signal(kept)
	tx.touch(key)
	tx.st.changes++
	return kept
}

// edit returns the object at key for changing. O is what get returned, and must not be
// used any more.
func (tx *Tx) edit(key []byte, o *keyspace.Object) *keyspace.Object {
	tx.signal(o)
	tx.touch(key)
	return tx.own(key, o)
}

// own is edit without signals. It counts one change per command.
func (tx *Tx) own(key []byte, o *keyspace.Object) *keyspace.Object {
	if !o.Dirty {
		tx.st.changes++
	}
	return tx.st.keys.Own(tx.keys(), key, o)
}

// remove deletes key and reports whether it was there.
func (tx *Tx) remove(key []byte) bool {
	o := tx.get(key)
	if o == nil {
		return false
	}
	tx.gone(key, o)
	tx.st.remove(tx.db, string(key), o)
	return true
}

// expire sets the deadline of the object at key, which must exist. 0 removes it.
func (tx *Tx) expire(key []byte, at int64) {
	tx.touch(key)
	k := tx.keys()
	k.SetDeadline(tx.own(key, k.Get(key)), at)
}

// random returns a random number below n, the same one on all nodes.
func (tx *Tx) random(n int) int {
	if tx.chance == nil {
		tx.chance = newChance(tx.seed)
	}
	return tx.chance.below(n)
}

// value returns an object for argument i of a Typed command.
func (tx *Tx) value(args [][]byte, i int) (*keyspace.Object, resp.Value) {
	tx.Charge(cost.Made(len(args[i])))
	if tx.typed == nil || !tx.typed[i] {
		return &keyspace.Object{Str: string(args[i])}, resp.Nil
	}
	lim := resp.NoLimits
	lim.Depth = resp.DefaultLimits.Depth // the parsers of requests allow no more; it bounds the recursion
	v, rest, err := resp.ParseValue(args[i], lim)
	switch {
	case err != nil || len(rest) > 0:
		return nil, errs.Syntax
	case v.Kind == resp.Integer:
		return &keyspace.Object{Kind: keyspace.Integer, Str: num.Format(v.Int)}, resp.Nil
	case v.Kind == resp.Bulk, v.Kind == resp.BigNumber:
		return &keyspace.Object{Str: v.Str}, resp.Nil
	}
	values, _ := limits.SizeOf(&v)
	tx.Charge(cost.Times(values, cost.Lookup))
	return keyspace.New(keyspace.Classic, v), resp.Nil
}

// chance is a deterministic random number generator, splitmix64. Its numbers must stay as
// they are, since later versions apply old entries again.
type chance struct{ state uint64 }

func newChance(seed uint64) *chance { return &chance{seed} }

func (c *chance) next() uint64 {
	c.state += 0x9e3779b97f4a7c15
	z := c.state
	z = (z ^ z>>30) * 0xbf58476d1ce4e5b9
	z = (z ^ z>>27) * 0x94d049bb133111eb
	return z ^ z>>31
}

func (c *chance) below(n int) int { return int(c.next() % uint64(n)) }

// Lookups count the keys that a read found and missed.
type Lookups struct{ Hits, Misses uint64 }

func (l *Lookups) count(found bool) {
	switch {
	case l == nil:
	case found:
		l.Hits++
	default:
		l.Misses++
	}
}

// remove deletes key, which holds o.
func (s *State) remove(db int, key string, o *keyspace.Object) {
	s.touch(db, key)
	s.changes++
	s.keys.Delete(db, key, o, s.keys.Index)
}

// clear deletes all keys of a database, and the jobs that are out of its lists.
func (s *State) clear(db int) {
	s.measure()
	s.signal(Signal{DB: db, All: true})
	s.touchAll()
	s.changes += uint64(s.keys.DBs[db].Len())
	s.keys.Clear(db)
}

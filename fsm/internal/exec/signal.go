package exec

import "github.com/trivetdb/trivet/fsm/internal/keyspace"

// A Signal names a list, sorted set or stream that was created or changed, so a blocked
// client may find there what it waits for. A deleted stream is signalled, too, since
// clients that wait for one of its groups get an error. Signals are not replicated.
type Signal struct {
	DB  int
	Key string
	All bool // all keys of the database: it was flushed or swapped

	// Reader is only set by fsm.State.TakeTouched. It says that the key has not changed, but was read by
	// the command with this Fingerprint.
	Reader uint64
	// Writer is only set there, too. It is the client of this node that has changed the key, or 0.
	Writer int64

	// Claimable says that pending entries of a stream were released or backdated.
	Claimable bool
}

// Signal records that o was created or is about to change.
func (tx *Tx) Signal(o *keyspace.Object) {
	if tx.st.signals() && (o.Kind == keyspace.List || o.Kind == keyspace.ZSet || o.Kind == keyspace.Stream) {
		tx.st.AddSignal(Signal{DB: tx.DB, Key: o.Key})
	}
}

// SignalClaimable records that pending entries of a stream can be claimed earlier than before.
func SignalClaimable(tx *Tx, key []byte) {
	if tx.st.Listens {
		tx.st.AddSignal(Signal{DB: tx.DB, Key: string(key), Claimable: true})
	}
}

// signalGone is Store.signalGone for the selected database.
func (tx *Tx) signalGone(key []byte, o *keyspace.Object) {
	if tx.st.signals() {
		tx.st.signalGone(tx.DB, string(key), o)
	}
}

// signalGone records that a key is about to be deleted. It may hold nothing.
func (s *Store) signalGone(db int, key string, o *keyspace.Object) {
	if o != nil && o.Kind == keyspace.Stream {
		s.AddSignal(Signal{DB: db, Key: key})
	}
}

// signals reports whether anybody wants them.
func (s *Store) signals() bool { return s.Listens || s.Waiters.Len() > 0 }

// MaxSignals bounds the signals of an entry. Beyond it all keys of all databases are signalled.
const MaxSignals = 1 << 16

// AddSignal adds a signal unless it repeats the last one, as those of a script in a loop do.
func (s *Store) AddSignal(sig Signal) {
	if s.Waiters.Len() > 0 && !sig.Claimable {
		s.Waiters.hear(sig)
	}
	switch n := len(s.Signals); {
	case !s.Listens, n > MaxSignals, n > 0 && s.Signals[n-1] == sig:
	case n == MaxSignals:
		for db := range s.Settings.Databases() {
			s.Signals = append(s.Signals, Signal{DB: db, All: true})
		}
	default:
		s.Signals = append(s.Signals, sig)
	}
}

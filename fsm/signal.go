package fsm

import "github.com/trivetdb/trivet/fsm/internal/keyspace"

// A Signal names a list, sorted set or stream that was created or changed, so a blocked
// client may find there what it waits for. A deleted stream is signalled, too, since
// clients that wait for one of its groups get an error. Signals are not replicated.
type Signal struct {
	DB  int
	Key string
	All bool // all keys of the database: it was flushed or swapped

	// Reader is only set by TakeTouched. It says that the key has not changed, but was read by
	// the command with this Fingerprint.
	Reader uint64

	// Claimable says that pending entries of a stream were released or backdated.
	Claimable bool
}

// Listen says whether to collect signals. Only a node with blocked clients needs them.
func (s *State) Listen(on bool) { s.listens = on }

// TakeSignals returns the signals since the last call.
func (s *State) TakeSignals() []Signal {
	signals := s.signals
	s.signals = nil
	return signals
}

// signal records that o was created or is about to change.
func (tx *Tx) signal(o *keyspace.Object) {
	if tx.st.listens && (o.Kind == keyspace.List || o.Kind == keyspace.ZSet || o.Kind == keyspace.Stream) {
		tx.st.signal(Signal{DB: tx.db, Key: o.Key})
	}
}

// signalClaimable records that pending entries of a stream can be claimed earlier than before.
func (tx *Tx) signalClaimable(key []byte) {
	if tx.st.listens {
		tx.st.signal(Signal{DB: tx.db, Key: string(key), Claimable: true})
	}
}

// gone is State.gone for the transaction's database.
func (tx *Tx) gone(key []byte, o *keyspace.Object) {
	if tx.st.listens {
		tx.st.gone(tx.db, string(key), o)
	}
}

// gone records that a key is about to be deleted. It may hold nothing.
func (s *State) gone(db int, key string, o *keyspace.Object) {
	if o != nil && o.Kind == keyspace.Stream {
		s.signal(Signal{DB: db, Key: key})
	}
}

// maxSignals bounds the signals of an entry. Beyond it all keys of all databases are signalled.
const maxSignals = 1 << 16

// signal adds a signal unless it repeats the last one, as those of a script in a loop do.
func (s *State) signal(sig Signal) {
	switch n := len(s.signals); {
	case !s.listens, n > maxSignals, n > 0 && s.signals[n-1] == sig:
	case n == maxSignals:
		for db := range keyspace.Databases {
			s.signals = append(s.signals, Signal{DB: db, All: true})
		}
	default:
		s.signals = append(s.signals, sig)
	}
}

package fsm

import "github.com/trivetdb/trivet/fsm/value"

// A Signal names a list, sorted set or stream that was created or changed, so a blocked
// client may find there what it waits for. A deleted stream is signalled, too, since
// clients that wait for one of its groups get an error. Signals are not replicated.
type Signal struct {
	DB  int
	Key string
	All bool // all keys of the database: it was flushed or swapped
}

// Listen says whether to collect signals. Only a node with blocked clients needs them.
func (s *State) Listen(on bool) { s.listens = on }

// TakeSignals returns the signals since the last call.
func (s *State) TakeSignals() []Signal {
	signals := s.signals
	s.signals = nil
	return signals
}

// signal records that o, at key, was created or is about to change.
func (tx *Tx) signal(key []byte, o *object) {
	if tx.st.listens && (o.kind == kindList || o.kind == kindZSet || o.kind == kindStream) {
		tx.st.signal(Signal{DB: tx.db, Key: string(key)})
	}
}

// gone is State.gone for the transaction's database.
func (tx *Tx) gone(key []byte, o *object) {
	if tx.st.listens {
		tx.st.gone(tx.db, string(key), o)
	}
}

// gone records that a key is about to be deleted. It may hold nothing.
func (s *State) gone(db int, key string, o *object) {
	if o != nil && o.kind == kindStream {
		s.signal(Signal{DB: db, Key: key})
	}
}

// signal adds a signal unless it repeats the last one, as those of a script in a loop do.
func (s *State) signal(sig Signal) {
	if n := len(s.signals); s.listens && (n == 0 || s.signals[n-1] != sig) {
		s.signals = append(s.signals, sig)
	}
}

// Changed keys are collected for client-side caching, see the node's tracking. They are
// not replicated.

// Limits of the changed keys and their bytes. Beyond them all keys count as changed.
const (
	maxTouched      = 10_000
	maxTouchedBytes = 1 << 20
)

// Track says whether to collect changed keys. Only a node with tracking clients needs
// them.
func (s *State) Track(on bool) { s.tracks = on }

// TakeTouched returns the keys that were changed or deleted since the last call, in order.
// A key may be listed twice, or not have changed after all. If there are too many, or a
// database was flushed or swapped, the result is one Signal with All, which here means all
// databases.
func (s *State) TakeTouched() []Signal {
	touched := s.touched
	s.touched, s.touchedBytes = nil, 0
	return touched
}

// notes reports whether changed keys are still collected one by one.
func (s *State) notes() bool { return s.tracks && (len(s.touched) == 0 || !s.touched[0].All) }

func (s *State) touch(db int, key string) {
	if !s.notes() {
		return
	}
	if s.touchedBytes += len(key); len(s.touched) == maxTouched || s.touchedBytes > maxTouchedBytes {
		s.touchAll()
		return
	}
	s.touched = append(s.touched, Signal{DB: db, Key: key})
}

// touchAll records that any key may have changed.
func (s *State) touchAll() {
	if s.notes() {
		s.touched = []Signal{{All: true}}
	}
}

// A Flow says how a command changed the length of a list, sorted set or stream, in any of
// which libraries keep jobs. Flows are for statistics: they are not replicated.
type Flow struct {
	DB     int
	Key    string
	Change int // never 0
	Length int // after the command
}

// maxFlows bounds the flows of an entry. Those beyond it are left out: a script that changes
// more keys is no worker.
const maxFlows = 10_000

// Flow says whether to collect flows.
func (s *State) Flow(on bool) { s.flowing = on }

// TakeFlows returns the flows since the last call. They are valid until the next entry.
func (s *State) TakeFlows() []Flow {
	flows := s.flows
	s.flows = flows[:0]
	if cap(flows) > max(1000, 8*len(flows)) {
		s.flows = nil
	}
	return flows
}

// queueLength returns the number of elements of a list, sorted set or stream, else 0.
func (o *object) queueLength() int {
	switch o.kind {
	case kindList, kindZSet, kindStream:
		return o.val().(value.Container).Size()
	}
	return 0
}

// flow records how an object changed that was just measured.
func (s *State) flow(u *unsettled) {
	length := u.o.queueLength()
	if length == u.length || len(s.flows) == maxFlows {
		return
	}
	for db := range s.dbs {
		if &s.dbs[db] == u.in {
			s.flows = append(s.flows, Flow{db, u.o.key, length - u.length, length})
			return
		}
	}
}

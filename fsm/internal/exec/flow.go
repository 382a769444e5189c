package exec

// A Flow says how a command changed the length of a list, sorted set or stream, in any of
// which libraries keep jobs. Flows are for statistics: they are not replicated.
type Flow struct {
	DB     int
	Key    string
	Change int // 0 only if the whole database was flushed
	Length int // after the command
	Head   End // from which it has popped
}

// An End is one of a list. The zero value is neither.
type End uint8

// The ends.
const (
	Left End = iota + 1
	Right
)

// NoteHead says from which end the running command has popped.
func (tx *Tx) NoteHead(front bool) {
	tx.st.head = Right
	if front {
		tx.st.head = Left
	}
}

// maxFlows bounds the flows of an entry. Those beyond it are left out: a script that changes
// more keys is no worker.
const maxFlows = 10_000

// Measure is Keyspace.Measure with flows.
func (s *Store) Measure() {
	switch {
	case len(s.Keys.Changes()) == 0:
	case s.Flowing:
		s.Keys.Measure(s.flow)
	default:
		s.Keys.Measure(nil)
	}
	s.head = 0
}

func (s *Store) flow(db int, key string, change, length int) {
	f := Flow{DB: db, Key: key, Change: change, Length: length}
	if change < 0 {
		f.Head = s.head
	}
	if len(s.Flows) < maxFlows {
		s.Flows = append(s.Flows, f)
	}
}

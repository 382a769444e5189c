package exec

// A Flow says how a command changed the length of a list, sorted set or stream, in any of
// which libraries keep jobs. Flows are for statistics: they are not replicated.
type Flow struct {
	DB     int
	Key    string
	Change int // 0 only if the whole database was flushed
	Length int // after the command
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
}

func (s *Store) flow(db int, key string, change, length int) {
	if len(s.Flows) < maxFlows {
		s.Flows = append(s.Flows, Flow{db, key, change, length})
	}
}

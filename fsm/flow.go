package fsm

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

// measure is Keyspace.Measure with flows.
func (s *State) measure() {
	switch {
	case len(s.keys.Changes()) == 0:
	case s.flowing:
		s.keys.Measure(s.flow)
	default:
		s.keys.Measure(nil)
	}
}

func (s *State) flow(db int, key string, change, length int) {
	if len(s.flows) < maxFlows {
		s.flows = append(s.flows, Flow{db, key, change, length})
	}
}

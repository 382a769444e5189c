package fsm

import (
	"github.com/trivetdb/trivet/fsm/internal/keyspace"
	"github.com/trivetdb/trivet/fsm/internal/limits"
)

// A Fullness says for which reasons the next entry would refuse a producer's command, whatever its queue.
type Fullness struct {
	MaxMemory bool // the data exceed maxmemory
	Pinned    bool // too much cannot leave memory
	Disk      bool // the disks are full, or their allowance is used up
}

// Fullness returns the present Fullness.
func (s *State) Fullness() Fullness {
	store := &s.store
	_, _, limited := s.Allowance()
	return Fullness{
		MaxMemory: store.Full(),
		Pinned:    store.ExceedsPinnedLimit() && !store.Policy().Due(),
		Disk:      store.Gauges().Short(limits.DiskSpace) || limited && store.Allowance.Most(0, false) <= 0,
	}
}

// OverLimit returns keys of the last few queues that have refused a producer. It is not replicated.
func (s *State) OverLimit() []keyspace.Key { return s.store.OverLimit.Keys() }

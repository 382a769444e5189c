package fsm

import (
	"github.com/trivetdb/trivet/fsm/internal/keyspace"
	"github.com/trivetdb/trivet/fsm/internal/level"
	"github.com/trivetdb/trivet/fsm/internal/settings"
)

// pinnedLimit returns how many bytes may be pinned, or 0 for any number.
func (s *State) pinnedLimit() int {
	if !level.Shortages.On(s.level) {
		return 0
	}
	return settings.NodeMemoryOf(s.settings) / pinnedShare
}

// crowded reports whether too much is pinned. An entry that begins below the limit counts as below
// it to its end, which saves each write a sum over all databases.
func (s *State) crowded() bool {
	limit := s.pinnedLimit()
	return limit > 0 && s.pinnedBefore > limit && s.keys.Pinned() > limit
}

// residentAtMost returns how much of so many bytes of data a node with the smallest member's memory
// keeps in it at most. See Eviction for the shares.
func (s *State) residentAtMost(data int) int {
	memory := settings.NodeMemoryOf(s.settings)
	return min(data, max(memory/keyspace.ResidentShare, s.pinnedBefore)+4*memory/keyspace.GenerationShare)
}

// mayBeCold reports whether so many bytes of data are too many for the smallest member's memory.
func (s *State) mayBeCold(data int) bool { return s.settings.MayBeCold(int64(data)) }

// pinnedShare says how much of the smallest member's memory may be pinned: a half.
const pinnedShare = 2

package fsm

import (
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

// mayBeCold reports whether so many bytes of data are too many for the smallest member's memory.
func (s *State) mayBeCold(data int) bool { return s.settings.MayBeCold(int64(data)) }

// pinnedShare says how much of the smallest member's memory may be pinned: a half.
const pinnedShare = 2

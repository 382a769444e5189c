package store

import (
	"math"
	"sync"

	"github.com/hashicorp/raft"
)

// entryOverhead is roughly what an entry takes besides its data, in bolt's pages and in
// raft's encoding.
const entryOverhead = 100

func entrySize(e *raft.Log) int {
	return len(e.Data) + len(e.Extensions) + entryOverhead
}

// sizes knows the size of each entry of the log, so that the log can be cut by bytes
// although raft counts entries. The zero value is for an empty log. It takes four bytes for
// each entry.
type sizes struct {
	mu    sync.Mutex
	first uint64 // index of n[0]
	n     []uint32
}

// follows reports whether an entry at index may be stored next without
// leaving a gap.
func (s *sizes) follows(index uint64) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.n) == 0 || index >= s.first && index <= s.first+uint64(len(s.n))
}

// last returns the index of the last entry, 0 for an empty log.
func (s *sizes) last() uint64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.n) == 0 {
		return 0
	}
	return s.first + uint64(len(s.n)) - 1
}

// add records an entry that follows the last one or replaces one.
func (s *sizes) add(index uint64, size int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	n := uint32(min(size, math.MaxUint32))
	switch {
	case len(s.n) == 0:
		s.first, s.n = index, append(s.n, n)
	case index == s.first+uint64(len(s.n)):
		s.n = append(s.n, n)
	case index >= s.first && index < s.first+uint64(len(s.n)):
		s.n[index-s.first] = n
	}
}

// remove forgets the entries from low to high. Raft always removes from one end of the log.
func (s *sizes) remove(low, high uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.n) == 0 || high < s.first || low >= s.first+uint64(len(s.n)) || low > high {
		return
	}
	last := s.first + uint64(len(s.n)) - 1
	switch {
	case high >= last && low <= s.first:
		s.n = nil
	case high >= last:
		s.n = s.n[:low-s.first]
	default:
		// A copy, so that the memory of what is gone can go too.
		s.n = append([]uint32(nil), s.n[high+1-s.first:]...)
		s.first = high + 1
	}
}

// after returns the bytes of all entries past index.
func (s *sizes) after(index uint64) (total int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for i, n := range s.n {
		if s.first+uint64(i) > index {
			total += int64(n)
		}
	}
	return total
}

// trailing returns how many entries are behind index, plus how many of the newest up to it
// fit into limit bytes, at least 1. Raft's TrailingLogs counts from the end of the log, hence
// the entries behind index.
func (s *sizes) trailing(index uint64, limit int64) uint64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	var behind, count uint64
	for i := len(s.n) - 1; i >= 0; i-- {
		if s.first+uint64(i) > index {
			behind++
			continue
		}
		if limit -= int64(s.n[i]); limit < 0 {
			break
		}
		count++
	}
	return behind + max(count, 1)
}

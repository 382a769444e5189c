package replica

import (
	"sync/atomic"
	"time"
)

const (
	// A follower counts as gone once it has taken no entry for stragglerPause. None is awaited longer than stragglerLimit.
	stragglerPause = 5 * time.Second
	stragglerLimit = 30 * time.Second
	stragglerPoll  = 20 * time.Millisecond
)

// stragglers lets followers catch up before the leader cuts its log on a full disk. One that missed an entry would
// need all of the leader's data, and has no space for them beside its own.
type stragglers struct {
	needed func() (index uint64, leads bool) // consensus.Group.OldestNeeded
	stop   <-chan struct{}
	gone   atomic.Uint64 // one more than the index at which a follower has stopped
}

// await returns once all followers that make progress have the entry at an index, or it is urgent.
func (s *stragglers) await(index uint64, urgent func() bool) {
	began := time.Now()
	last, moved := uint64(0), began
	for time.Since(began) < stragglerLimit && !urgent() {
		oldest, leads := s.needed()
		switch {
		case !leads || oldest >= index || oldest+1 == s.gone.Load():
			return
		case oldest != last:
			last, moved = oldest, time.Now()
		case time.Since(moved) >= stragglerPause:
			s.gone.Store(oldest + 1)
			return
		}
		select {
		case <-time.After(stragglerPoll):
		case <-s.stop:
			return
		}
	}
}

package counters

import (
	"sync"
	"time"
)

// Saves count the snapshots that clients asked for.
type Saves struct {
	mu    sync.Mutex
	state SaveState
}

// A SaveState is a copy of what Saves know.
type SaveState struct {
	Running  bool
	Began    time.Time     // of the running one
	Took     time.Duration // of the last one
	Failures int64         // since the last successful one
	Count    int64         // successful ones
}

// Begin notes that one starts, and reports whether none was running.
func (s *Saves) Begin() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.state.Running {
		return false
	}
	s.state.Running, s.state.Began = true, time.Now()
	return true
}

// End notes how one has ended.
func (s *Saves) End(took time.Duration, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	v := &s.state
	v.Running, v.Took = false, took
	if err == nil {
		v.Count, v.Failures = v.Count+1, 0
	} else {
		v.Failures++
	}
}

// State returns the current state.
func (s *Saves) State() SaveState {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.state
}

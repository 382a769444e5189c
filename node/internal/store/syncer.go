package store

import (
	"runtime"
	"sync"
)

// A syncer begins a leader's syncs in the background. It keeps its goroutine, because a new one would grow its stack
// for each entry.
type syncer struct {
	mu   sync.Mutex
	work chan *unsynced // nil while no goroutine runs
}

// begin is called only once the previous sync has ended.
func (s *syncer) begin(u *unsynced) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.work == nil {
		s.work = make(chan *unsynced, 1)
		go runSyncs(s.work)
	}
	select {
	case <-s.work: // done by somebody who waited for it
	default:
	}
	s.work <- u
}

func runSyncs(work <-chan *unsynced) {
	for u := range work {
		runtime.Gosched() // followers get the entries first, where this would keep the only thread
		_ = u.sync()      // whoever waits for it gets the error
	}
}

// stop ends the goroutine.
func (s *syncer) stop() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.work != nil {
		close(s.work)
		s.work = nil
	}
}

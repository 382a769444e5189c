package cold

import (
	"context"
	"time"

	"github.com/trivetdb/trivet/fsm/value"
)

const (
	// maxHints is small, because a hint that waits for long is overtaken by the consumer.
	maxHints = 8
	// hintLasts is how long a hint keeps its segment from being read ahead.
	hintLasts = time.Second
)

// A hint names a chunk of a list or stream that a consumer is about to reach.
type hint struct {
	stub   value.Stub
	decode func(record []byte) any
}

// Prefetch has a record read and decoded in the background, so that no entry waits for it.
func (s *Store) Prefetch(stub value.Stub, decode func(record []byte) any) {
	if s.cache.get(stub, true) != nil {
		return
	}
	select {
	case s.hints <- hint{stub, decode}:
	default:
	}
}

// prefetching reports whether a record is a chunk of the segment that hints are about. A consumer that
// overtakes them must not have the whole segment read a second time.
func (s *Store) prefetching(stub value.Stub) bool {
	return stub.Size >= seekBytes && s.hinted.Load() == stub.Segment
}

// followHints ignores errors. The segment may have been deleted since the hint, and otherwise the
// consumer meets them again.
func (s *Store) followHints(ctx context.Context) {
	idle := time.NewTimer(hintLasts)
	defer idle.Stop()
	for {
		select {
		case h := <-s.hints:
			s.hinted.Store(h.stub.Segment)
			if s.cache.get(h.stub, true) == nil {
				_ = s.read(h.stub, func(record []byte) { s.cache.add(h.stub, h.decode(record)) })
			}
			idle.Reset(hintLasts)
		case <-idle.C:
			s.hinted.Store(nil)
		case <-ctx.Done():
			return
		}
	}
}

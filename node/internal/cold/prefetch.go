package cold

import (
	"context"
	"slices"
	"sync"

	"github.com/trivetdb/trivet/fsm/value"
	"github.com/trivetdb/trivet/node/internal/task"
)

// maxHints is how many hints may wait. More are dropped.
const maxHints = 64

// A hint names a chunk of a list or stream that a consumer is about to reach.
type hint struct {
	stub   value.Stub
	decode func(record []byte) any
}

// A hintQueue has each record once, and only until the consumer overtakes it.
type hintQueue struct {
	mu      sync.Mutex
	waiting []hint
	added   chan struct{}
}

func (q *hintQueue) add(h hint) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if len(q.waiting) < maxHints && q.index(h.stub) < 0 {
		q.waiting = append(q.waiting, h)
		task.Signal(q.added)
	}
}

func (q *hintQueue) index(s value.Stub) int {
	return slices.IndexFunc(q.waiting, func(h hint) bool { return h.stub == s })
}

func (q *hintQueue) cancel(s value.Stub) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if i := q.index(s); i >= 0 {
		q.waiting = slices.Delete(q.waiting, i, i+1)
	}
}

func (q *hintQueue) take() (h hint, ok bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if ok = len(q.waiting) > 0; ok {
		h = q.waiting[0]
		q.waiting = slices.Delete(q.waiting, 0, 1)
	}
	return h, ok
}

// Prefetch has a record read and decoded in the background, so that no entry waits for it.
func (s *Store) Prefetch(stub value.Stub, decode func(record []byte) any) {
	if s.cache.get(stub, true) == nil {
		s.hints.add(hint{stub, decode})
	}
}

// followHints ignores errors. The segment may have been deleted since the hint, and otherwise the
// consumer meets them again.
func (s *Store) followHints(ctx context.Context) {
	for ctx.Err() == nil {
		h, ok := s.hints.take()
		if !ok {
			select {
			case <-s.hints.added:
			case <-ctx.Done():
			}
		} else if s.cache.get(h.stub, true) == nil {
			_ = s.read(h.stub, func(record []byte) { s.cache.add(h.stub, h.decode(record)) })
		}
	}
}

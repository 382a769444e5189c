package cold

import (
	"context"

	"github.com/trivetdb/trivet/fsm/value"
)

// maxHints is small, because a hint that waits for long is overtaken by the consumer.
const maxHints = 4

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

// followHints ignores errors. The segment may have been deleted since the hint, and otherwise the
// consumer meets them again.
func (s *Store) followHints(ctx context.Context) {
	for {
		select {
		case h := <-s.hints:
			if s.cache.get(h.stub, true) == nil {
				_ = s.read(h.stub, func(record []byte) { s.cache.add(h.stub, h.decode(record)) })
			}
		case <-ctx.Done():
			return
		}
	}
}

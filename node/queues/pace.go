package queues

import (
	"context"
	"time"
)

// A scan of millions of keys takes seconds of CPU time, on all nodes at once, and most likely during a backlog.
const (
	unpaced    = 200 * time.Millisecond // of a scan, which is all of it in most clusters
	burst      = 5 * time.Millisecond   // of work between two rests after that
	restFactor = 99                     // so it takes a hundredth of a core
)

// A pacer makes a long scan rest between its commands.
type pacer struct {
	do     Do
	began  time.Time
	rested time.Duration
	paid   time.Duration // the work that needs no more rest
}

func newPacer(do Do) *pacer { return &pacer{do: do, began: time.Now(), paid: unpaced} }

// worked returns the time so far without the rests.
func (p *pacer) worked() time.Duration { return time.Since(p.began) - p.rested }

// call is a Do.
func (p *pacer) call(ctx context.Context, args ...any) (any, error) {
	if owed := p.worked() - p.paid; owed >= burst {
		from := time.Now()
		select {
		case <-time.After(restFactor * min(owed, unpaced)): // more was a wait for the state, not work
		case <-ctx.Done():
			return nil, ctx.Err()
		}
		p.rested, p.paid = p.rested+time.Since(from), p.paid+owed
	}
	return p.do(ctx, args...)
}

package replica

import (
	"context"
	"sync"
	"time"

	"github.com/trivetdb/trivet/node/internal/backend"
	"github.com/trivetdb/trivet/node/internal/task"
)

// A readBatcher lets linearizable reads share their requests for a read point. A round counts only
// for reads that arrived before it began, so all that arrive during one share the next. While busy
// is set one goroutine runs rounds. It is cleared only when next is nil, so no caller is left
// without a round.
type readBatcher struct {
	round func(ctx context.Context) (readPoint, error)
	limit time.Duration // for a round
	calls task.Calls    // of the goroutine that runs rounds

	mu       sync.Mutex // guards what follows
	next     *round     // the round that has not begun, if any
	busy     bool
	lastSize int // how many reads shared the last round
}

// A round is one request to the leader. At and err are set before done is closed.
type round struct {
	done    chan struct{}
	callers int
	full    chan struct{} // closed when enough callers have arrived
	at      readPoint
	err     error
}

const (
	// readLinger is how long a round waits for the reads that shared the last one, and were just
	// answered. A round costs the same for one read as for many.
	readLinger = 100 * time.Microsecond
	// minLingerReads is how many reads must have shared the last round for that.
	minLingerReads = 8
)

// get returns the point of a round that begins after the call. That takes two rounds at most.
func (b *readBatcher) get(ctx context.Context) (readPoint, error) {
	b.mu.Lock()
	if !b.busy && b.lastSize < minLingerReads {
		b.busy = true
		b.mu.Unlock()
		return b.runAlone(ctx)
	}
	if b.next == nil {
		b.next = &round{done: make(chan struct{}), full: make(chan struct{})}
	}
	r := b.next
	if r.callers++; r.callers == b.wanted() {
		close(r.full)
	}
	if !b.busy {
		b.busy = true
		go b.run()
	}
	b.mu.Unlock()
	select {
	case <-r.done:
		return r.at, r.err
	case <-ctx.Done():
		return readPoint{}, backend.ErrNoLeader
	}
}

// runAlone runs a round on the caller's goroutine, which saves a lone reader two wakeups.
func (b *readBatcher) runAlone(ctx context.Context) (readPoint, error) {
	at, err := b.runRound(ctx)
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.lastSize = 1; b.next != nil {
		go b.run()
	} else {
		b.busy = false
	}
	if err != nil && ctx.Err() != nil {
		err = backend.ErrNoLeader
	}
	return at, err
}

func (b *readBatcher) runRound(ctx context.Context) (readPoint, error) {
	defer b.calls.End()
	return b.round(b.calls.Begin(ctx, context.Background(), b.limit))
}

// wanted returns how many reads a round waits for. Some clients have nothing more to read.
func (b *readBatcher) wanted() int { return max(minLingerReads, b.lastSize*9/10) }

// linger waits a moment for as many reads as shared the last round.
func (b *readBatcher) linger() {
	b.mu.Lock()
	r := b.next
	waits := r != nil && b.lastSize >= minLingerReads && r.callers < b.wanted()
	b.mu.Unlock()
	if !waits {
		return
	}
	timer := time.NewTimer(readLinger)
	defer timer.Stop()
	select {
	case <-r.full:
	case <-timer.C:
	}
}

// run runs rounds until nobody waits for one. It does not use a caller's context, since one that
// gives up must not end the round of the others.
func (b *readBatcher) run() {
	for {
		b.linger()
		b.mu.Lock()
		r := b.next
		b.next = nil
		if b.busy = r != nil; b.busy {
			b.lastSize = r.callers
		}
		b.mu.Unlock()
		if r == nil {
			return
		}
		r.at, r.err = b.runRound(context.Background())
		close(r.done)
	}
}

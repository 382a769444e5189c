// Package lead follows who leads the cluster, and lets others wait for a leader.
// It knows raft, and nothing of the node.
package lead

import (
	"context"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/trivetdb/trivet/node/internal/task"
)

// A Leader is the node that leads, as far as raft knows. The zero Leader means none.
type Leader struct {
	ID   raft.ServerID
	Addr raft.ServerAddress
}

// A Tracker follows who leads. Its methods may be called from many goroutines. Each leader
// has a reign, a context that ends when another leader, or none, is known. Who calls the
// leader ends the call with it, and so does not wait for one that leads no more.
type Tracker struct {
	mu      sync.Mutex // guards what follows
	now     Leader
	reign   context.Context // ends when now changes
	end     context.CancelFunc
	changes uint64
	since   time.Time // of the last change
}

// NewTracker returns a Tracker that knows no leader yet.
func NewTracker() *Tracker {
	t := &Tracker{since: time.Now()}
	t.reign, t.end = context.WithCancel(context.Background())
	return t
}

// Set records who leads now.
func (t *Tracker) Set(now Leader) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if now == t.now {
		return
	}
	t.now, t.since = now, time.Now()
	if now != (Leader{}) {
		t.changes++
	}
	t.end()
	t.reign, t.end = context.WithCancel(context.Background())
}

// Current returns who leads, and a context that ends when that changes.
func (t *Tracker) Current() (Leader, context.Context) {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.now, t.reign
}

// Vacant reports whether nobody leads, and for how long that has been so.
func (t *Tracker) Vacant() (since time.Duration, vacant bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	return time.Since(t.since), t.now == (Leader{})
}

// Changes returns how many leaders there were since the start. A time without a leader does
// not count.
func (t *Tracker) Changes() uint64 {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.changes
}

// Wait returns what Current does, as soon as there is a leader, or ctx's error.
func (t *Tracker) Wait(ctx context.Context) (Leader, context.Context, error) {
	for {
		now, reign := t.Current()
		if now != (Leader{}) {
			return now, reign, nil
		}
		if err := task.Wait(ctx, reign.Done()); err != nil {
			return Leader{}, nil, err
		}
	}
}

// WaitForNext returns once there is a leader other than old, or ctx ends.
func (t *Tracker) WaitForNext(ctx context.Context, old Leader) {
	for ctx.Err() == nil {
		now, reign := t.Current()
		if now != old && now != (Leader{}) {
			return
		}
		task.Wait(ctx, reign.Done())
	}
}

// Follow keeps the Tracker in step with raft until stop is closed. An observation only says
// that something has changed. Who leads is asked of raft itself, since several may have come.
func (t *Tracker) Follow(r *raft.Raft, stop <-chan struct{}) {
	events := make(chan raft.Observation, 16)
	observer := raft.NewObserver(events, true, func(o *raft.Observation) bool {
		_, ok := o.Data.(raft.LeaderObservation)
		return ok
	})
	r.RegisterObserver(observer)
	defer r.DeregisterObserver(observer)
	for {
		addr, id := r.LeaderWithID()
		t.Set(Leader{id, addr})
		select {
		case <-events:
		case <-stop:
			return
		}
	}
}

// RetryPause is between two tries at a leader.
const RetryPause = 10 * time.Millisecond

// Retry waits a moment before a leader is asked again. It returns ctx's error where
// that ends first.
func Retry(ctx context.Context) error { return task.Sleep(ctx, RetryPause) }

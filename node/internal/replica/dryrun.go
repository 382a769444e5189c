package replica

import (
	"context"
	"math/rand/v2"
	"sync/atomic"
	"time"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/resp"
)

// A write that changes nothing is a read: it needs no entry and no sync. Only running it tells, so the node runs it on its
// own state first, and once more if that state or its time turns out not to have been current.

const (
	// maxDryGroup and maxDryReply are the bytes of a group that is tried, and of its replies.
	maxDryGroup, maxDryReply = 32 << 10, 64 << 10
	// dryPatience ends the wait for a current state. A node that has fallen behind can forward a write sooner.
	dryPatience = 250 * time.Millisecond
	// After dry runs in vain, groups of that shape go straight to the log for a while, which doubles up to maxDryPause.
	minDryPause, maxDryPause = time.Millisecond, 100 * time.Millisecond
)

// dryRuns remembers which shapes of groups are worth trying. Its methods may be called concurrently.
type dryRuns [1024]backoff

// A backoff has times in nanoseconds, as activity.now returns them.
type backoff struct{ pause, until atomic.Int64 }

func (b *backoff) record(now int64, success bool) {
	pause := int64(0)
	if !success {
		b.until.Store(now + b.pause.Load()) // none at first, since a worker that has drained its queue polls next
		pause = min(max(2*b.pause.Load(), int64(minDryPause)), int64(maxDryPause))
	}
	b.pause.Store(pause)
}

// tryAsRead returns the replies to a group that changes nothing, or nil if it has to go into the log.
func (r *Replica) tryAsRead(ctx context.Context, db int, g *fsm.Group) (replies []resp.Value) {
	if !g.MayRead || g.Size() > maxDryGroup || !fsm.FeatureDryRuns.On(r.Level()) {
		return nil
	}
	b := &r.dryRuns[g.Shape()%uint64(len(r.dryRuns))]
	began := r.machine.activity.now()
	if began < b.until.Load() || r.machine.applied.load() < r.reader.acknowledged.Load() || r.group.Quarantined() {
		return nil
	}
	defer func() { b.record(began, replies != nil) }()
	var calls fsm.Calls
	applied, request := r.machine.applied.load(), fsm.Request{DB: db, Now: r.machine.clock.Local(), Calls: &calls}
	if replies = r.machine.dryRun(g, request); replies == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, dryPatience)
	defer cancel()
	now, err := r.reader.try(ctx, true)
	if err != nil {
		return nil
	}
	if now != request.Now || r.machine.applied.load() != applied {
		calls, request.Now = fsm.Calls{}, now
		replies = r.machine.dryRun(g, request)
	}
	if replies != nil && calls.Any() {
		r.cfg.Events.Called(calls)
	}
	return replies
}

// dryRun is fsm.State.DryRun for a short time. It gives up instead of waiting for a long entry.
func (m *machine) dryRun(g *fsm.Group, r fsm.Request) []resp.Value {
	defer onStorageFault(func(error) {}) // the store has asked for a restart
	if applying, _ := m.activity.advancing(); applying > longRead {
		return nil
	}
	m.mu.RLockLong()
	defer m.mu.RUnlockLong()
	if m.broken {
		return nil
	}
	r.Seed, r.Light, r.Interrupter = rand.Uint64(), maxDryReply, new(impatient)
	r.Interpreter = interpreters.Get().(*fsm.Interpreter)
	defer interpreters.Put(r.Interpreter)
	return m.state.DryRun(g, r)
}

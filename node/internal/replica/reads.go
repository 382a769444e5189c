package replica

import (
	"context"
	"math/rand/v2"
	"sync/atomic"
	"time"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/node/internal/backend"
	"github.com/trivetdb/trivet/node/internal/clock"
	"github.com/trivetdb/trivet/node/internal/consensus"
	"github.com/trivetdb/trivet/node/internal/consensus/lead"
	"github.com/trivetdb/trivet/node/internal/peer"
	"github.com/trivetdb/trivet/node/internal/task"
	"github.com/trivetdb/trivet/resp"
)

// Read answers a read once the state is recent enough; see backend.Data.
func (r *Replica) Read(ctx context.Context, q fsm.Request, linearizable bool) (resp.Value, error) {
	now, err := r.CatchUp(ctx, linearizable)
	if err != nil {
		return resp.Nil, err
	}
	if q.Now == 0 { // the session sets it for the later reads of a pipeline
		q.Now = now
	}
	q.Seed = rand.Uint64()
	v, err := r.machine.read(&q)
	if err != nil {
		return resp.Nil, backend.ErrNoLeader
	}
	return v, nil
}

// CatchUp waits until the state holds everything that this node has acknowledged or, if
// linearizable is set, that any node had before the call. It returns the time to read at. At a
// later time a key could have expired that an entry in flight still finds.
func (r *Replica) CatchUp(ctx context.Context, linearizable bool) (now int64, err error) {
	return r.reader.catchUp(ctx, linearizable)
}

// AwaitAcknowledged waits until the state holds everything that this node has acknowledged, or ctx ends. It
// needs no leader. With anyNode it also waits for the writes of the others, if a leader tells it of them. Then it
// returns the time that CatchUp would, and otherwise 0.
func (r *Replica) AwaitAcknowledged(ctx context.Context, anyNode bool) (now int64) {
	if leader, _ := r.leaders.Current(); anyNode && leader != (lead.Leader{}) {
		if now, err := r.reader.try(ctx, true); err == nil {
			return now
		}
	}
	if index := r.reader.acknowledged.Load(); r.Applied() < index {
		_ = r.reader.awaitApplied(ctx, index)
	}
	return 0
}

// Current reports whether this node has caught up with the leader since its start. Until then it
// may hold no more than its last snapshot.
func (r *Replica) Current() bool { return r.reader.current.Load() }

// AwaitCurrent waits until Current is true.
func (r *Replica) AwaitCurrent(ctx context.Context) error {
	if r.Current() {
		return nil
	}
	_, err := r.CatchUp(ctx, true)
	return err
}

// Lag asks the leader how many entries this node is behind.
func (r *Replica) Lag(ctx context.Context) (uint64, error) {
	var calls task.Calls
	defer calls.Close()
	at, err := r.reader.points.get(ctx, &calls)
	return at.index - min(at.index, r.Applied()), err
}

// A reader makes reads wait until the state is recent enough.
type reader struct {
	leaders *lead.Tracker
	hurry   func() // consensus.Group.HurryApply
	machine *machine
	timing  Timing
	delay   *delay
	points  *readPoints
	batcher *readBatcher
	calls   task.Calls // of its rounds

	acknowledged atomic.Uint64 // index of the newest write that a client of this node was told of
	current      atomic.Bool   // see Replica.Current
}

func newReader(g *consensus.Group, m *machine, sync *clock.Sync, call peer.Client, router *peer.Router, timing Timing, d *delay) *reader {
	r := &reader{leaders: g.Leaders(), hurry: g.HurryApply, machine: m, timing: timing, delay: d, points: &readPoints{group: g, machine: m, sync: sync, call: call}}
	r.batcher = &readBatcher{round: r.round, limit: timing.Hold / 2}
	// With three voters the caller and the leader are a majority, so nobody else is asked.
	router.HandleInline(peer.CallReadIndex, func() bool { return g.Voters() <= 3 }, r.points.serve)
	return r
}

func (r *reader) acknowledge(index uint64) {
	for old := r.acknowledged.Load(); index > old && !r.acknowledged.CompareAndSwap(old, index); {
		old = r.acknowledged.Load()
	}
}

// catchUp is Replica.CatchUp. It gives up when a write would.
func (r *reader) catchUp(ctx context.Context, linearizable bool) (now int64, err error) {
	linearizable = linearizable || !r.current.Load()
	if !linearizable && r.machine.applied.load() >= r.acknowledged.Load() {
		return r.machine.clock.Local(), nil
	}
	began := time.Now()
	if linearizable { // the first round is nearly always enough, and has its own timeout
		if now, err = r.try(ctx, true); err == nil {
			return now, nil
		}
	}
	for hold := r.timing.Hold - time.Since(began); ; hold = r.timing.Hold {
		now, err = r.tryFor(ctx, hold, linearizable)
		if err == nil || ctx.Err() != nil || r.overdue(began) {
			return now, err
		}
	}
}

// overdue reports whether to refuse a read. A node that is still replaying its log does not wait
// for long entries: it answers LOADING, so that clients go elsewhere.
func (r *reader) overdue(began time.Time) bool {
	if r.current.Load() {
		began = r.delay.start(began)
	}
	return r.timing.overdue(r.leaders, began)
}

// tryFor tries again for a duration, since the leader may have died meanwhile.
func (r *reader) tryFor(ctx context.Context, d time.Duration, linearizable bool) (now int64, err error) {
	ctx, cancel := context.WithTimeout(ctx, d)
	defer cancel()
	for {
		now, err = r.try(ctx, linearizable)
		if err == nil || lead.Retry(ctx) != nil {
			return now, err
		}
	}
}

// try tries once, until ctx ends.
func (r *reader) try(ctx context.Context, linearizable bool) (now int64, err error) {
	if !linearizable {
		if r.awaitApplied(ctx, r.acknowledged.Load()) != nil {
			return 0, backend.ErrNoLeader
		}
		return r.machine.clock.Local(), nil
	}
	at, err := r.batcher.get(ctx)
	if err != nil {
		return 0, backend.ErrNoLeader
	}
	if !r.current.Load() {
		r.current.Store(true)
	}
	return at.now, nil
}

// round gets a read point from the leader, and waits until this node has applied it.
func (r *reader) round(ctx context.Context) (readPoint, error) {
	at, err := r.points.get(ctx, &r.calls)
	if err != nil || r.machine.applied.load() >= at.index {
		return at, err
	}
	ctx, cancel := context.WithTimeout(context.Background(), r.timing.Hold)
	defer cancel()
	if r.awaitApplied(ctx, at.index) != nil {
		return at, backend.ErrNoLeader
	}
	return at, nil
}

// awaitApplied waits until the state holds the entry at an index.
func (r *reader) awaitApplied(ctx context.Context, index uint64) error {
	if r.machine.applied.load() < index {
		r.hurry()
	}
	return r.machine.applied.wait(ctx, index)
}

package replica

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/semaphore"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/node/internal/backend"
	"github.com/trivetdb/trivet/node/internal/consensus"
	"github.com/trivetdb/trivet/node/internal/consensus/lead"
	"github.com/trivetdb/trivet/node/internal/pressure"
	"github.com/trivetdb/trivet/node/internal/task"
	"github.com/trivetdb/trivet/resp"
)

// maxQueued limits the bytes of writes that wait for their batch. Large writes do not count: they
// wait for one another. Nor do those up to smallWrite, since a client has one at a time.
const (
	maxQueued  = 256 << 20
	smallWrite = 1 << 10
)

// largeReplies is the size of a batch's replies, in bytes, above which their memory matters.
const largeReplies = 1 << 20

// hugeReplies is the size above which a full node has no memory for them beside a large request.
const hugeReplies = 4 << 20

// A proposer makes this node's batches, one at a time, and sends each until its outcome is known.
// So a batch is applied exactly once, whatever happens to leaders and connections.
//
// The state remembers each node's last batch with its replies. So a batch may be sent again under
// the same number, and the next must not be sent before this one's outcome is known or given up.
type proposer struct {
	proposerConfig
	turn    task.Mutex      // held by whoever makes batches, and while run is not running; guards the next three
	running context.Context // run's
	seq     uint64          // of the newest batch
	calls   task.Calls

	space *semaphore.Weighted // in bytes, for writes that wait
	queue *writeQueue

	large       *semaphore.Weighted // one large write at a time
	largeID     uint64              // of the last one; guarded by large
	largeWrites atomic.Int64        // that run or wait

	frame atomic.Pointer[fsm.Frame] // of the batch in flight, for this node's sequencer

	writes  sync.Pool   // of writes that have only an empty channel
	stalled atomic.Bool // the batch in flight has no leader to go to
	batches atomic.Uint64
	resent  atomic.Uint64
}

type proposerConfig struct {
	origin  fsm.Origin
	leaders *lead.Tracker
	timing  Timing
	delay   *delay
	send    sendFunc
	level   func() uint64                     // the cluster's
	sending func(seq uint64, writes []*write) // hears of each batch; may be nil
	views   *pressure.Views                   // may be nil
	takes   func(bytes int) bool              // whether the disk has space for a large write; may be nil
	// superseded is called if a later process of this node has written, so that this one never can again. It may be nil.
	superseded func()
	// works reports whether a leader answers, and is applying entries or has applied some since
	// it was last asked.
	works func(ctx context.Context, to lead.Leader) bool
}

// A sendFunc hands a batch to the leader, and returns the entry's index and the result. Its errors
// wrap consensus.ErrNotProposed or consensus.ErrUnknown.
type sendFunc func(ctx context.Context, to lead.Leader, b *fsm.Batch) (uint64, fsm.Result, error)

// A write is a group of commands on its way into a batch. It gets exactly one answer at done, from
// whoever takes it out of the queue, and who must not use it after that.
type write struct {
	db     int
	group  *fsm.Group
	actor  *backend.Actor
	size   int
	queued time.Time
	got    []resp.Value // replies so far; group has the remaining commands
	done   chan written
}

type written struct {
	replies []resp.Value
	index   uint64
	err     error
}

func newProposer(cfg proposerConfig) *proposer {
	p := &proposer{
		proposerConfig: cfg, space: semaphore.NewWeighted(maxQueued), large: semaphore.NewWeighted(1),
		writes: sync.Pool{New: func() any { return &write{done: make(chan written, 1)} }},
	}
	p.turn = task.NewMutex()
	p.turn.Lock()
	p.queue = newWriteQueue(cfg.timing.Hold, p.hopeless)
	return p
}

// hopeless reports whether to refuse a write that has waited since then, for Hold or longer.
func (p *proposer) hopeless(since time.Time) bool {
	return p.stalled.Load() && p.timing.overdue(p.leaders, p.delay.start(since))
}

// write has a group applied; see backend.Data.
func (p *proposer) write(ctx context.Context, db int, g *fsm.Group) ([]resp.Value, uint64, error) {
	if g.Size() > MaxWhole && fsm.FeatureLargeWrites.On(p.level()) {
		return p.writeLarge(ctx, db, g)
	}
	if size := min(int64(g.Size()), maxQueued); size > smallWrite {
		if err := p.reserve(ctx, size); err != nil {
			return nil, 0, err
		}
		defer p.space.Release(size)
	}
	return p.submit(backend.ActorOf(ctx), db, g)
}

// reserve waits until the queue has space for a write of this size.
func (p *proposer) reserve(ctx context.Context, size int64) error {
	if p.space.TryAcquire(size) {
		return nil
	}
	for began := time.Now(); ; {
		soon, cancel := context.WithDeadline(ctx, p.delay.start(began).Add(p.timing.Hold))
		err := p.space.Acquire(soon, size)
		cancel()
		if err == nil {
			return nil
		}
		if ctx.Err() != nil || time.Since(p.delay.start(began)) >= p.timing.Hold {
			return backend.ErrNoLeader
		}
	}
}

// submit queues a group that fits into a batch, and waits for its replies.
func (p *proposer) submit(actor *backend.Actor, db int, g *fsm.Group) ([]resp.Value, uint64, error) {
	w := p.writes.Get().(*write)
	w.db, w.group, w.actor, w.size, w.queued = db, g, actor, g.Size(), time.Now()
	if p.queue.add(w) && !p.sendAlone() {
		task.Signal(p.queue.nonEmpty)
	}
	r := <-w.done
	*w = write{done: w.done}
	p.writes.Put(w)
	return r.replies, r.index, r.err
}

// sendAlone sends the next batch from a lone client's goroutine, which saves two hand-offs. It reports false if it
// would have to wait first.
func (p *proposer) sendAlone() bool {
	if to, _ := p.leaders.Current(); to == (lead.Leader{}) || !p.turn.TryLock() {
		return false
	}
	defer p.turn.Unlock()
	return p.running.Err() == nil && p.sendNext()
}

// run makes batches until ctx ends. Writes that are left then, or come later, are refused.
func (p *proposer) run(ctx context.Context) {
	for p.running = ctx; ctx.Err() == nil; {
		p.turn.Unlock()
		_ = task.Wait(ctx, p.queue.nonEmpty)
		p.turn.Lock()
		for more := true; more && p.awaitLeader(ctx); more = p.sendNext() {
			p.queue.linger()
		}
	}
	p.stalled.Store(true)
	p.queue.close()
}

// sendNext delivers the next batch, and reports whether there was one. The caller has the turn.
func (p *proposer) sendNext() bool {
	writes, body := p.queue.nextBatch()
	if len(writes) > 0 {
		p.views.Pace(len(body.Body()))
		p.deliver(p.running, writes, body)
	}
	return len(writes) > 0
}

// awaitLeader waits for a leader, and reports false if ctx ends first. Writes stay in the queue
// meanwhile, and each gives up in its own time.
func (p *proposer) awaitLeader(ctx context.Context) bool {
	if now, _ := p.leaders.Current(); now == (lead.Leader{}) {
		p.stalled.Store(true)
		defer p.stalled.Store(false)
		if _, _, err := p.leaders.Wait(ctx); err != nil {
			return false
		}
	}
	return ctx.Err() == nil
}

// deliver sends a batch until its outcome is known or its time is up. After any error but
// ErrNotProposed the batch may be in the log, and no reply may say that it failed. From then on it
// waits for HoldSent, and ends with backend.ErrUnknown.
func (p *proposer) deliver(ctx context.Context, writes []*write, body *fsm.Frame) {
	p.seq++
	b := &fsm.Batch{Origin: p.origin, Seq: p.seq, Body: body.Body()}
	p.frame.Store(body)
	defer p.frame.Store(nil)
	if p.sending != nil {
		p.sending(p.seq, writes)
	}
	p.batches.Add(1)
	defer p.stalled.Store(false)
	began, hold, giveUp := time.Now(), p.timing.Hold, backend.ErrNoLeader
	for tries := 0; ; tries++ {
		if tries > 0 {
			p.resent.Add(1)
			p.stalled.Store(true)
		}
		index, result, err := p.try(ctx, b, began.Add(hold))
		switch {
		case err == nil && result.Outcome == fsm.Deferred:
			began = time.Now() // the leader works, and a later entry will have room
			continue
		// The state no longer has the replies to this batch.
		case err == nil && (result.Outcome == fsm.Superseded || len(result.Replies) == 0):
			if result.Outcome == fsm.Superseded && p.superseded != nil {
				p.superseded()
			}
			abort(writes, backend.ErrUnknown)
			return
		case err == nil:
			p.queue.expect(writes)
			p.queue.applied(writes, len(result.Replies))
			left := answer(writes, result.Replies, index)
			bytes := weight(result.Replies)
			large := bytes > largeReplies
			if len(left) > 0 && (large || slices.ContainsFunc(result.Replies, fsm.AtLimit)) {
				left = yield(left, index)
			}
			if p.queue.requeue(left); large {
				p.releaseReplies(ctx, bytes)
			}
			return
		// A full disk does not pass soon, so the client is told at once, unless an earlier try may
		// have got the batch into the log.
		case errors.Is(err, errFull) && giveUp != backend.ErrUnknown:
			abort(writes, backend.ErrFull)
			return
		case !errors.Is(err, consensus.ErrNotProposed):
			hold, giveUp = p.timing.HoldSent, backend.ErrUnknown
		}
		began = p.delay.start(began)
		if ctx.Err() == nil && time.Since(began) >= hold && giveUp == backend.ErrUnknown && !errors.Is(err, errFull) && p.leaderWorks(ctx) {
			began = time.Now() // the entry is long, or many are ahead of it
			continue
		}
		if ctx.Err() != nil || time.Since(began) >= hold {
			abort(writes, giveUp)
			return
		}
	}
}

// releaseReplies sees to another batch soon, since every node keeps the replies to the last one until then.
// After huge ones that batch has nothing else, or the next pop would load its job beside them.
func (p *proposer) releaseReplies(ctx context.Context, bytes int) {
	g := internalCommand("TX|ADMIT", nil) // alone in its group, it has no effect
	g.Rides = true
	w := &write{group: g, size: g.Size(), done: make(chan written, 1), queued: time.Now()}
	if bytes > hugeReplies {
		body := fsm.NewFrame(0)
		body.Add(g, 0)
		p.deliver(ctx, []*write{w}, body)
	} else {
		p.queue.add(w)
	}
}

// leaderWorks reports whether there is a leader that applies entries, so that a reply will come.
func (p *proposer) leaderWorks(ctx context.Context) bool {
	to, _ := p.leaders.Current()
	return to != (lead.Leader{}) && p.works(ctx, to)
}

// try sends the batch once, to the current leader or one that appears before the deadline. It
// stops waiting when the leader changes. Its errors are those of a sendFunc.
func (p *proposer) try(ctx context.Context, b *fsm.Batch, deadline time.Time) (uint64, fsm.Result, error) {
	to, reign := p.leaders.Current()
	if to == (lead.Leader{}) {
		p.stalled.Store(true)
		soon, cancel := context.WithDeadline(ctx, deadline)
		defer cancel()
		var err error
		if to, reign, err = p.leaders.Wait(soon); err != nil {
			return 0, fsm.Result{}, consensus.ErrNotProposed
		}
	}
	ctx = p.calls.Begin(ctx, reign, time.Until(deadline))
	defer p.calls.End()
	index, result, err := p.send(ctx, to, b)
	if err != nil {
		lead.Retry(ctx) // it may have stepped down a moment ago, or be about to
	}
	return index, result, err
}

// answer gives each write its part of a batch's replies, and returns the writes that lack some
// because the entry had no room. The state applies a prefix of a batch, in order, so the rest can
// go into the next one.
func answer(writes []*write, replies []resp.Value, index uint64) (left []*write) {
	for _, w := range writes {
		n := min(w.group.Len(), len(replies))
		mine := replies[:n:n]
		if len(w.got) > 0 {
			mine = append(w.got, mine...)
		}
		if n < w.group.Len() {
			w.got, w.group = mine, w.group.From(n)
			left = append(left, w)
		} else {
			w.done <- written{replies: mine, index: index}
		}
		replies = replies[n:]
	}
	return left
}

// yield hands the writes that allow it back to their sessions, with the replies that they have, and
// returns the others. More overruns or large replies are likely among them. The sessions keep those
// from filling one entry after the other, or the memory.
func yield(writes []*write, index uint64) []*write {
	return slices.DeleteFunc(writes, func(w *write) bool {
		yields := w.group.Yields // the session owns the group again once it is answered
		if yields {
			w.done <- written{replies: w.got, index: index}
		}
		return yields
	})
}

// abort ends writes with an error. The outcome of a write that was applied in part is unknown: to
// refuse it would say that nothing was applied.
func abort(writes []*write, err error) {
	for _, w := range writes {
		if len(w.got) > 0 {
			w.done <- written{err: backend.ErrUnknown}
		} else {
			w.done <- written{err: err}
		}
	}
}

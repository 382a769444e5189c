package node

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/semaphore"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/node/lead"
	"github.com/trivetdb/trivet/node/server"
	"github.com/trivetdb/trivet/node/waiting"
	"github.com/trivetdb/trivet/resp"
)

const (
	// rideTime is how long a group that Rides waits for a batch.
	rideTime = 10 * time.Millisecond
	// maxQueued bounds the bytes of writes that wait for their batch. Large writes do not
	// count: they wait for one another.
	maxQueued = 256 << 20
)

// A proposer makes this node's batches, one at a time, and sends each until its outcome is
// known. So a batch is applied exactly once, whatever happens to leaders and connections. A
// session queues a write and waits at its channel done. The goroutine of run takes writes
// from the queue, sends them as a batch and answers each.
//
// The state remembers the last batch of each node with its replies. So a batch may be sent
// again under the same seq, and the next must not be sent before the outcome of this one is
// known or given up.
type proposer struct {
	proposerConfig
	seq  uint64              // of the newest batch; only run's goroutine uses it
	room *semaphore.Weighted // in bytes, for writes that wait

	large  *semaphore.Weighted // one large write at a time
	larges uint64              // counts them; guarded by large

	mu sync.Mutex
	company
	queue   []*write      // not in a batch yet
	bytes   int           // of queue and riders
	riders  []*write      // the same; they do not begin a batch until one is due
	due     bool          // for the riders
	wake    chan struct{} // there is a write
	arrived chan struct{} // the queue is complete

	overdue *time.Timer // calls refuseLate; nil while nothing waits

	dones   sync.Pool   // of empty channels for writes
	stalled atomic.Bool // the batch in flight has no leader to go to
	batches atomic.Uint64
	resent  atomic.Uint64
}

type proposerConfig struct {
	origin     fsm.Origin
	leaders    *lead.Tracker
	dispatcher *waiting.Dispatcher // hears of pushes early
	timing     Timing
	send       sendFunc
	level      func() uint64 // the cluster's
	// works reports whether a leader answers, and applies entries or has applied some
	// since it was asked last.
	works func(ctx context.Context, to lead.Leader) bool
}

// A sendFunc hands a batch to the leader and returns the entry's index and the
// result. Its errors wrap errNotProposed or errMaybe.
type sendFunc func(ctx context.Context, to lead.Leader, b *fsm.Batch) (uint64, fsm.Result, error)

// A write is a group on its way into a batch.
type write struct {
	db     int
	group  *fsm.Group
	size   int
	pushes []fsm.Push // for clients that wait
	queued time.Time
	got    []resp.Value // replies so far; group has the other commands
	done   chan written
}

type written struct {
	replies []resp.Value
	index   uint64
	err     error
}

func newProposer(cfg proposerConfig) *proposer {
	return &proposer{
		proposerConfig: cfg, room: semaphore.NewWeighted(maxQueued), large: semaphore.NewWeighted(1),
		wake: make(chan struct{}, 1), arrived: make(chan struct{}, 1),
		dones: sync.Pool{New: func() any { return make(chan written, 1) }},
	}
}

// write has a group applied; see server.Backend.
func (p *proposer) write(ctx context.Context, db int, g *fsm.Group) ([]resp.Value, uint64, error) {
	if g.Size() > maxWhole && p.level() >= fsm.LevelParts {
		return p.writeLarge(ctx, db, g)
	}
	size := min(int64(g.Size()), maxQueued)
	if err := p.enter(ctx, size); err != nil {
		return nil, 0, err
	}
	defer p.room.Release(size)
	return p.order(db, g)
}

// order queues a group that fits into a batch, and waits for its replies. It gets exactly one
// answer, from whoever takes it out of the queue.
func (p *proposer) order(db int, g *fsm.Group) ([]resp.Value, uint64, error) {
	w := &write{db: db, group: g, size: g.Size(), done: p.dones.Get().(chan written), queued: time.Now()}
	var woken int
	w.pushes, woken = p.dispatcher.Queued(db, g)
	p.enqueue(w, woken)
	r := <-w.done
	p.dones.Put(w.done)
	return r.replies, r.index, r.err
}

// enter waits until there is room for a write of this size in the queue.
func (p *proposer) enter(ctx context.Context, size int64) error {
	if p.room.TryAcquire(size) {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, p.timing.Hold)
	defer cancel()
	if p.room.Acquire(ctx, size) != nil {
		return server.ErrNoLeader
	}
	return nil
}

// enqueue lets a write wait for its batch. The batch waits for the pops of the clients that
// were woken for the write.
func (p *proposer) enqueue(w *write, woken int) {
	p.mu.Lock()
	p.bytes += w.size
	p.watch()
	if w.group.Rides {
		if p.riders = append(p.riders, w); len(p.riders) == 1 {
			time.AfterFunc(rideTime, p.depart)
		}
		p.mu.Unlock()
		return
	}
	p.queue = append(p.queue, w)
	p.away = max(0, p.away-1)
	if woken > 0 {
		p.called = max(p.called, len(p.queue)-1) + 1 + woken
	}
	first, full := len(p.queue) == 1, p.complete()
	p.mu.Unlock()
	if first {
		signal(p.wake)
	}
	if full {
		signal(p.arrived)
	}
}

// depart begins a batch for the riders, if they still wait.
func (p *proposer) depart() {
	p.mu.Lock()
	p.due = len(p.riders) > 0
	p.mu.Unlock()
	signal(p.wake)
}

func signal(c chan struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// run makes batches until stop is closed. The writes left over then are refused, as they were
// never sent.
func (p *proposer) run(stop <-chan struct{}) {
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	go func() {
		<-stop
		cancel()
	}()
	for {
		select {
		case <-p.wake:
		case <-ctx.Done():
			p.refuse()
			return
		}
		for p.awaitLeader(ctx) {
			p.awaitCompany()
			writes, body := p.nextBatch()
			if len(writes) == 0 {
				break
			}
			p.deliver(ctx, writes, body)
		}
	}
}

// awaitLeader waits for a leader, and reports false where ctx ends first. Writes stay in the
// queue meanwhile, and each gives up in its own time.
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

// nextBatch removes the writes of the next batch from the queue, and encodes them. At least
// one goes, however large it is.
func (p *proposer) nextBatch() ([]*write, []byte) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.called = 0
	if len(p.riders) > 0 && (p.due || len(p.queue) > 0) {
		p.queue, p.riders, p.due = append(p.riders, p.queue...), nil, false
	}
	n, size := 0, 0
	for ; n < len(p.queue) && (size == 0 || size+p.queue[n].size <= maxEntry); n++ {
		size += p.queue[n].size
	}
	writes := p.queue[:n:n]
	byTurn(writes)
	body := make([]byte, 0, size+len(writes)*fsm.MaxGroupHeader)
	for _, w := range writes {
		body = w.group.Append(body, w.db)
		p.dispatcher.Unqueued(w.pushes)
	}
	p.queue = append(make([]*write, 0, len(p.queue)), p.queue[n:]...)
	if p.bytes -= size; len(p.queue) > 0 {
		signal(p.wake)
	}
	return writes, body
}

// byTurn sorts the writes of clients that were woken by their turns. Other writes keep their
// positions.
func byTurn(writes []*write) {
	var at []int
	var woken []*write
	for i, w := range writes {
		if w.group.Turn > 0 {
			at, woken = append(at, i), append(woken, w)
		}
	}
	slices.SortStableFunc(woken, func(a, b *write) int { return cmp.Compare(a.group.Turn, b.group.Turn) })
	for i, w := range woken {
		writes[at[i]] = w
	}
}

// deliver sends a batch until its outcome is known or its time is up. After an error other
// than errNotProposed the batch may be in the log, and no reply may say that it failed. From
// then on it waits for HoldSent, and ends with ErrUnknown.
func (p *proposer) deliver(ctx context.Context, writes []*write, body []byte) {
	p.seq++
	b := &fsm.Batch{Origin: p.origin, Seq: p.seq, Body: body}
	p.batches.Add(1)
	defer p.stalled.Store(false)
	began, hold, giveUp := time.Now(), p.timing.Hold, server.ErrNoLeader
	for tries := 0; ; tries++ {
		if tries > 0 {
			p.resent.Add(1)
			p.stalled.Store(true)
		}
		index, result, err := p.try(ctx, b, began.Add(hold))
		switch {
		case err == nil && result.Outcome == fsm.Deferred:
			began = time.Now() // the leader works, and will have room
			continue
		// The state has no replies to this batch any more.
		case err == nil && (result.Outcome == fsm.Superseded || len(result.Replies) == 0):
			finish(writes, written{err: server.ErrUnknown})
			return
		case err == nil:
			p.expect(writes)
			p.again(answer(writes, result.Replies, index))
			return
		// A full disk does not pass soon, so the client is told at once.
		case errors.Is(err, errFull):
			finish(writes, written{err: server.ErrFull})
			return
		case !errors.Is(err, errNotProposed):
			hold, giveUp = p.timing.HoldSent, server.ErrUnknown
		}
		if ctx.Err() == nil && time.Since(began) >= hold && giveUp == server.ErrUnknown && p.leaderWorks(ctx) {
			began = time.Now() // the entry is long, or many are ahead of it
			continue
		}
		if ctx.Err() != nil || time.Since(began) >= hold {
			finish(writes, written{err: giveUp})
			return
		}
	}
}

// leaderWorks reports whether there is a leader that applies entries, so that an answer will
// come.
func (p *proposer) leaderWorks(ctx context.Context) bool {
	to, _ := p.leaders.Current()
	return to != (lead.Leader{}) && p.works(ctx, to)
}

// try sends the batch once, to the current leader or one that there is before the deadline.
// It stops waiting when the leader changes. An error says whether the batch may be in the
// log; see sendFunc.
func (p *proposer) try(ctx context.Context, b *fsm.Batch, deadline time.Time) (uint64, fsm.Result, error) {
	ctx, cancel := context.WithDeadline(ctx, deadline)
	defer cancel()
	if now, _ := p.leaders.Current(); now == (lead.Leader{}) {
		p.stalled.Store(true)
	}
	to, reign, err := p.leaders.Wait(ctx)
	if err != nil {
		return 0, fsm.Result{}, errNotProposed
	}
	defer context.AfterFunc(reign, cancel)()
	index, result, err := p.send(ctx, to, b)
	if err != nil {
		lead.Retry(ctx) // it may have stepped down a moment ago, or be about to
	}
	return index, result, err
}

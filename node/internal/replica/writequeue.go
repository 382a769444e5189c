package replica

import (
	"slices"
	"time"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/node/internal/backend"
	"github.com/trivetdb/trivet/node/internal/task"
)

// piggybackDelay is how long a group that Rides waits for a batch to share.
const piggybackDelay = 10 * time.Millisecond

// A writeQueue holds the writes that are not in a batch yet. Sessions add to it concurrently, and
// whoever has the proposer's turn takes batches from it.
type writeQueue struct {
	hold     time.Duration              // before a write may be refused
	hopeless func(since time.Time) bool // whether to refuse it then

	nonEmpty chan struct{} // there is a write
	complete chan struct{} // linger need not wait any more

	shortFirst bool // in the next batch; guarded by the proposer's turn

	mu         task.HotMutex // guards what follows
	writes     []*write
	piggybacks []*write // these do not begin a batch until they are due
	due        bool
	bytes      int // of writes and piggybacks
	closed     bool
	timeout    *time.Timer // calls refuseOverdue; nil while nothing waits
	expected   expectation
}

func newWriteQueue(hold time.Duration, hopeless func(time.Time) bool) *writeQueue {
	return &writeQueue{hold: hold, hopeless: hopeless, nonEmpty: make(chan struct{}, 1), complete: make(chan struct{}, 1)}
}

// add queues a write. If its batch has nothing to wait for, add reports true, and the caller must send it or signal nonEmpty.
func (q *writeQueue) add(w *write) (alone bool) {
	q.mu.Lock()
	if q.closed {
		q.mu.Unlock()
		q.refuse(w)
		return false
	}
	q.bytes += w.size
	q.startTimeout()
	if w.group.Rides {
		if q.piggybacks = append(q.piggybacks, w); len(q.piggybacks) == 1 {
			time.AfterFunc(piggybackDelay, q.flushPiggybacks)
		}
		q.mu.Unlock()
		return false
	}
	q.writes = append(q.writes, w)
	q.expected.writers = max(0, q.expected.writers-1)
	first, complete := len(q.writes) == 1, q.isComplete()
	q.mu.Unlock()
	if alone = first && complete && w.size < maxEntry; first && !alone {
		task.Signal(q.nonEmpty)
	}
	if complete {
		task.Signal(q.complete)
	}
	return alone
}

// flushPiggybacks begins a batch for the piggybacks, if they still wait.
func (q *writeQueue) flushPiggybacks() {
	q.mu.Lock()
	q.due = len(q.piggybacks) > 0
	q.mu.Unlock()
	task.Signal(q.nonEmpty)
}

// nextBatch removes the writes of the next batch, and encodes them. It takes at least one, however
// large.
func (q *writeQueue) nextBatch() ([]*write, *fsm.Frame) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if len(q.piggybacks) > 0 && (q.due || len(q.writes) > 0) {
		q.writes, q.piggybacks, q.due = append(q.piggybacks, q.writes...), nil, false
	}
	n, size := 0, 0
	for ; n < len(q.writes) && (size == 0 || size+q.writes[n].size <= maxEntry); n++ {
		size += q.writes[n].size
	}
	if n == 0 {
		q.shortFirst = false
		return nil, nil
	}
	batch := q.writes[:n:n]
	if q.shortFirst {
		slices.SortStableFunc(batch, func(a, b *write) int { return a.rank() - b.rank() })
		q.shortFirst = false
	}
	body := fsm.NewFrame(size + len(batch)*fsm.MaxGroupHeader)
	for _, w := range batch {
		body.Add(w.group, w.db)
	}
	q.writes = append(make([]*write, 0, len(q.writes)), q.writes[n:]...)
	if q.bytes -= size; len(q.writes) > 0 {
		task.Signal(q.nonEmpty)
	}
	return batch, body
}

// rank is 0 for a write of a few commands, and 1 for a long pipeline or transaction.
func (w *write) rank() int {
	const long = 32
	return min(w.group.Len()/long, 1)
}

// applied is told how many commands of a batch its entry had room for. If a long write has filled the entry, others
// like it may wait, and the short ones pass them. If a short one has, they do not, so long ones cannot starve.
func (q *writeQueue) applied(batch []*write, commands int) {
	for _, w := range batch[:len(batch)-1] {
		if commands -= w.group.Len(); commands <= 0 {
			q.shortFirst = w.rank() > 0
			return
		}
	}
}

// requeue puts writes that an entry had no room for at the head of the queue, except that a pipeline which
// has had its turn goes to the end.
func (q *writeQueue) requeue(writes []*write) {
	if len(writes) == 0 {
		return
	}
	q.mu.Lock()
	for _, w := range writes {
		w.size = w.group.Size()
		q.bytes += w.size
	}
	q.startTimeout()
	if len(writes[0].got) > 0 {
		q.writes = slices.Concat(writes[1:], q.writes, writes[:1])
	} else {
		q.writes = append(writes, q.writes...)
	}
	q.mu.Unlock()
	task.Signal(q.nonEmpty)
}

// startTimeout makes sure that refuseOverdue will see a write that is queued now. One timer serves
// all writes. The caller holds mu.
func (q *writeQueue) startTimeout() {
	if q.timeout == nil {
		q.timeout = time.AfterFunc(q.hold, q.refuseOverdue)
	}
}

// refuseOverdue refuses writes that have waited too long while no batch gets through.
func (q *writeQueue) refuseOverdue() {
	q.mu.Lock()
	defer q.mu.Unlock()
	next := q.hold
	refused := func(w *write) bool {
		waited := time.Since(w.queued)
		if waited < q.hold || len(w.got) > 0 || !q.hopeless(w.queued) {
			next = min(next, q.hold-waited%q.hold)
			return false
		}
		q.bytes -= w.size
		q.refuse(w)
		return true
	}
	q.writes, q.piggybacks = slices.DeleteFunc(q.writes, refused), slices.DeleteFunc(q.piggybacks, refused)
	if len(q.writes)+len(q.piggybacks) == 0 {
		q.timeout = nil
		return
	}
	q.timeout.Reset(max(next, q.hold/100)) // not once for each of thousands
}

// refuse ends a write whose remaining commands were never sent.
func (q *writeQueue) refuse(w *write) {
	abort([]*write{w}, backend.ErrNoLeader)
}

// close refuses all writes, now and from now on.
func (q *writeQueue) close() {
	q.mu.Lock()
	defer q.mu.Unlock()
	for _, w := range slices.Concat(q.piggybacks, q.writes) {
		q.refuse(w)
	}
	q.writes, q.piggybacks, q.bytes, q.closed = nil, nil, 0, true
}

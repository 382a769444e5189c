package node

import (
	"slices"
	"time"

	"github.com/trivetdb/trivet/node/server"
	"github.com/trivetdb/trivet/resp"
)

// How the proposer gives writes their replies.

// answer gives each write its part of the batch's replies. It returns the writes that lack
// some: the entry had no room for all of their commands. The state applies a prefix of a
// batch, in order, so the rest can go into the next one. Index is the entry's.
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

// again puts writes that an entry had no room for at the head of the queue. Their pushes are
// gone from the dispatcher since nextBatch, and are not announced twice.
func (p *proposer) again(writes []*write) {
	if len(writes) == 0 {
		return
	}
	p.mu.Lock()
	for _, w := range writes {
		w.size, w.pushes = w.group.Size(), nil
		p.bytes += w.size
	}
	p.watch()
	p.queue = append(writes, p.queue...)
	p.mu.Unlock()
	signal(p.wake)
}

// finish ends writes without replies. The outcome of a write that was applied in part is
// unknown: to refuse it would say that nothing was.
func finish(writes []*write, r written) {
	for _, w := range writes {
		if len(w.got) > 0 {
			w.done <- written{err: server.ErrUnknown}
			continue
		}
		w.done <- r
	}
}

// watch sees to it that refuseLate is called for a write that is queued now. One timer does for
// all. The caller holds mu.
func (p *proposer) watch() {
	if p.overdue == nil {
		p.overdue = time.AfterFunc(p.timing.Hold, p.refuseLate)
	}
}

// refuseLate refuses writes that have waited too long in the queue while no batch gets through.
// They surely have no effect.
func (p *proposer) refuseLate() {
	p.mu.Lock()
	defer p.mu.Unlock()
	hold := p.timing.Hold
	next := hold
	refused := func(w *write) bool {
		waited := time.Since(w.queued)
		if waited < hold || len(w.got) > 0 || !p.stalled.Load() || !p.timing.late(p.leaders, w.queued) {
			next = min(next, hold-waited%hold)
			return false
		}
		p.bytes -= w.size
		p.dispatcher.Unqueued(w.pushes)
		w.done <- written{err: server.ErrNoLeader}
		return true
	}
	p.queue, p.riders = slices.DeleteFunc(p.queue, refused), slices.DeleteFunc(p.riders, refused)
	if len(p.queue)+len(p.riders) == 0 {
		p.overdue = nil
		return
	}
	p.overdue.Reset(max(next, hold/100)) // not for each of thousands
}

// refuse answers all writes in the queue when the node stops.
func (p *proposer) refuse() {
	p.stalled.Store(true)
	p.depart()
	for {
		writes, _ := p.nextBatch()
		if len(writes) == 0 {
			return
		}
		finish(writes, written{err: server.ErrNoLeader})
	}
}

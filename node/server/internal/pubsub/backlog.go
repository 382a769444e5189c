package pubsub

import (
	"context"
	"sync"
	"sync/atomic"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/cost"
	"github.com/trivetdb/trivet/resp"
)

// Work is counted in steps of package cost.
const (
	// maxAtOnce is the work on one log entry's messages while Apply waits: 1 or 2 ms.
	maxAtOnce = 100_000
	// maxMatching is the work of comparing one channel with all patterns. Past it the
	// client with the longest patterns is disconnected.
	maxMatching = cost.Limit / 10
	pushSteps   = 20 // for each subscriber that gets a message

	maxBacklog   = 32 << 20 // bytes of undelivered messages
	messageBytes = 64       // what a message takes besides its texts
)

// A backlog holds messages that were published but not delivered yet, in order. It is
// empty unless there are very many of them, or of patterns. Its lock is taken before the
// hub's.
type backlog struct {
	newest atomic.Uint64 // number of the newest message

	mu      sync.Mutex
	waiting []fsm.Message
	bytes   int
	busy    bool          // a goroutine delivers them
	idle    chan struct{} // is closed when that has ended
	gap     bool          // some were dropped: the subscribers of that time must get no more
}

// Deliver gives messages to their subscribers, in order. It neither waits for them nor
// for a lock that is held for long. It reports false once when messages were dropped for
// lack of room; then nothing is delivered until Clear.
func (h *Hub) Deliver(messages []fsm.Message) bool {
	if h.active.Load() == 0 {
		return true
	}
	b := &h.backlog
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.gap {
		return true
	}
	if !b.busy && h.mu.TryRLock() {
		work := cost.New(maxAtOnce)
		for len(messages) > 0 && h.deliver(messages[0], b.newest.Load()+1, &work) {
			b.newest.Add(1)
			messages = messages[1:]
		}
		h.mu.RUnlock()
	}
	for _, m := range messages {
		b.bytes += messageBytes + len(m.Channel) + len(m.Text)
		if b.bytes > maxBacklog && len(b.waiting) > 0 {
			b.reset()
			b.gap = true
			return false
		}
		b.newest.Add(1)
		b.waiting = append(b.waiting, m)
	}
	if len(messages) > 0 && !b.busy {
		b.busy, b.idle = true, make(chan struct{})
		go h.deliverBacklog()
	}
	return true
}

// AwaitDelivered waits until the backlog is empty, or ctx ends.
func (h *Hub) AwaitDelivered(ctx context.Context) {
	h.backlog.mu.Lock()
	idle := h.backlog.idle
	h.backlog.mu.Unlock()
	if idle != nil {
		select {
		case <-idle:
		case <-ctx.Done():
		}
	}
}

// reset needs the lock.
func (b *backlog) reset() { b.waiting, b.bytes, b.gap = nil, 0, false }

// deliverBacklog runs until the backlog is empty. Meanwhile Deliver only adds to it, which
// keeps the order.
func (h *Hub) deliverBacklog() {
	for h.deliverNext() {
	}
}

// deliverNext delivers the first message of the backlog, and reports whether there was
// one.
func (h *Hub) deliverNext() bool {
	b := &h.backlog
	b.mu.Lock()
	if len(b.waiting) == 0 {
		b.reset()
		b.busy = false
		close(b.idle)
		b.mu.Unlock()
		return false
	}
	m, number := b.waiting[0], b.newest.Load()-uint64(len(b.waiting))+1
	b.waiting[0] = fsm.Message{}
	b.waiting = b.waiting[1:]
	b.bytes -= messageBytes + len(m.Channel) + len(m.Text)
	b.mu.Unlock()
	for work := cost.Unlimited(); ; {
		h.mu.RLock()
		done := h.deliver(m, number, &work)
		h.mu.RUnlock()
		if done {
			return true
		}
		h.endCostliest()
	}
}

// deliver sends a message to all who were subscribed when it was published. It sends it
// to nobody, and reports false, if that takes more work than the meter allows. It needs
// the hub's lock.
func (h *Hub) deliver(m fsm.Message, number uint64, work *cost.Meter) bool {
	k, kind := Channel, "message"
	var patterns []string
	if m.Shard {
		k, kind = ShardChannel, "smessage"
	} else {
		var ok bool
		if patterns, ok = h.matching(m.Channel, work); !ok {
			return false
		}
	}
	n := h.names[k].get(m.Channel).len()
	for _, pattern := range patterns {
		n += h.names[Pattern].get(pattern).len()
	}
	if !work.Spend(n * pushSteps) {
		return false
	}
	h.send(k, m.Channel, m.Channel, number, resp.Str(kind), resp.Str(m.Channel), resp.Str(m.Text))
	for _, pattern := range patterns {
		h.send(Pattern, pattern, m.Channel, number, resp.Str("pmessage"), resp.Str(pattern), resp.Str(m.Channel), resp.Str(m.Text))
	}
	return true
}

// send pushes a message to the subscribers of a name, except for those who came after it was
// published. It needs the lock.
func (h *Hub) send(k Kind, name, channel string, number uint64, elems ...resp.Value) {
	for s, since := range h.names[k].get(name).each {
		if since < number && (h.Withholds == nil || !h.Withholds(s, channel)) {
			s.Push(resp.Value{Kind: resp.Push, Elems: elems})
		}
	}
}

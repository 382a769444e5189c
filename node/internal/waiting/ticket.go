package waiting

import (
	"math"

	"github.com/trivetdb/trivet/fsm"
)

// A ticket is a waiter's place in the queues of its keys. Since decides who is first, and
// survives a change of the leader: the waiter's node reports it again.
//
// A ticket is either asleep in all of its queues, or trying in the one that it was woken for.
type ticket struct {
	id     uint64
	of     *peer
	since  int64  // microseconds by the clock of the leader that heard of it first
	order  uint64 // among those of the same time
	kind   fsm.WaitKind
	group  string // with fsm.WaitGroup, as is want
	want   int64
	to     *key   // where it moves its element; nil for nowhere
	links  []link // one for each key
	woken  *link  // of the queue that it was woken for; nil for none
	wakeup uint64 // the number of that wakeup
}

// before reports whether t arrived before u.
func (t *ticket) before(u *ticket) bool {
	return t.since < u.since || t.since == u.since && t.order < u.order
}

// sleep puts the ticket among the sleepers of its queues. It returns how many positions it has
// tried.
func (t *ticket) sleep() (tried int) {
	for i := range t.links {
		k := &t.links[i]
		tried += k.queue.sleepers(t.kind).insert(k)
	}
	return tried
}

// rise undoes sleep.
func (t *ticket) rise() {
	for i := range t.links {
		k := &t.links[i]
		k.queue.sleepers(t.kind).remove(k)
	}
}

// startTrying records a wakeup for the queue of a link. The ticket must not be asleep.
func (t *ticket) startTrying(k *link, wakeup uint64) {
	t.woken, t.wakeup = k, wakeup
	k.insertAfter(k.queue.trying.last())
	k.queue.claimed += t.takes()
}

// stopTrying undoes startTrying, and returns the queue.
func (t *ticket) stopTrying() *queue {
	k := t.woken
	t.woken = nil
	k.unlink()
	k.queue.claimed -= t.takes()
	return k.queue
}

// takes returns how much a woken ticket counts for: one element, or as many entries of a stream as
// its COUNT says. COUNT 0 means all.
func (t *ticket) takes() int64 {
	switch {
	case t.kind != fsm.WaitGroup:
		return 1
	case t.want == 0:
		return math.MaxInt32
	}
	return min(t.want, math.MaxInt32)
}

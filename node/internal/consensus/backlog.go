package consensus

import "sync/atomic"

// maxAhead is how many committed entries may wait for the state machine before Raft is told of no
// more. Raft's queue for it has room for 128 or more.
const maxAhead = 64

// A backlog keeps a follower's main loop free while the state machine is in a long entry. That loop
// blocks once the queue to the state machine is full, and the node then neither stores entries nor
// votes. So the commit index is withheld from Raft, which is always safe, until the queue has drained.
type backlog struct {
	applying atomic.Uint64 // index of the entry that is being applied; 0 for none
	resumeAt atomic.Uint64 // index after which to call resume; 0 if nothing is withheld
	resume   func()        // must not block
}

// full reports whether to withhold commits after the index given, which Raft has been told of.
func (b *backlog) full(given uint64) bool {
	at := b.applying.Load()
	if at == 0 || given < at+maxAhead {
		return false
	}
	b.resumeAt.Store(given - maxAhead/2)
	return true
}

func (b *backlog) begin(index uint64) { b.applying.Store(index) }

// end may miss a concurrent call of full. The leader's next message then brings the commit index.
func (b *backlog) end(index uint64) {
	b.applying.Store(0)
	if at := b.resumeAt.Load(); at != 0 && index >= at && b.resumeAt.CompareAndSwap(at, 0) {
		b.resume()
	}
}

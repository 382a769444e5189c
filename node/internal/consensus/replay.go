package consensus

import (
	"sync"

	"github.com/hashicorp/raft"
)

// maxReplayBytes limits the entries that wait for the state machine behind the first maxAhead.
const maxReplayBytes = 8 << 20

// A replayQueue limits Raft's queue for the state machine by bytes. That queue takes 2,048 entries of any size, so a
// node that starts would read its whole log into memory, beside its data. Raft's main loop waits here as it does
// when the queue is full.
type replayQueue struct {
	mu      sync.Mutex
	shorter sync.Cond
	next    uint64 // the index that Raft reads next for the state machine
	entries []queuedEntry
	total   int // bytes of all entries ever
	closed  bool
}

type queuedEntry struct {
	index uint64
	total int // replayQueue.total before it
}

func newReplayQueue() *replayQueue {
	q := &replayQueue{}
	q.shorter.L = &q.mu
	return q
}

// read follows each read of an entry, and waits while the queue is too long. Raft is about to queue the entries after
// given, up to committed. It also reads entries for followers, which may wait too, but only for what is committed.
func (q *replayQueue) read(e *raft.Log, given, committed uint64) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if e.Index != max(q.next, given+1) || e.Index > committed {
		return
	}
	if q.next = e.Index + 1; e.Type != raft.LogCommand {
		return
	}
	q.entries = append(q.entries, queuedEntry{e.Index, q.total})
	q.total += len(e.Data)
	for !q.closed && len(q.entries) > maxAhead && q.total-q.entries[maxAhead].total > maxReplayBytes {
		q.shorter.Wait()
	}
}

// applied removes the entries up to an index.
func (q *replayQueue) applied(index uint64) {
	q.mu.Lock()
	defer q.mu.Unlock()
	for len(q.entries) > 0 && q.entries[0].index <= index {
		q.entries = q.entries[1:]
	}
	q.shorter.Broadcast()
}

// close ends all waiting, since Raft applies nothing once it shuts down.
func (q *replayQueue) close() {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.closed = true
	q.shorter.Broadcast()
}

// A replayedLog tells a function of each entry that Raft reads.
type replayedLog struct {
	*truncationGuard
	read func(*raft.Log)
}

// GetLog implements raft.LogStore.
func (l replayedLog) GetLog(index uint64, e *raft.Log) error {
	err := l.truncationGuard.GetLog(index, e)
	if err == nil {
		l.read(e)
	}
	return err
}

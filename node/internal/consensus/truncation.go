package consensus

import (
	"fmt"
	"sync/atomic"

	"github.com/hashicorp/raft"
)

// A truncationGuard is the log as Raft sees it. A follower deletes the entries that conflict with its leader's,
// and then stores the leader's. If that fails, Raft goes on believing that the log ends where it did, and refuses
// all entries. The guard has the node restarted, and the new process reads where the log ends.
type truncationGuard struct {
	raft.LogStore
	abort func(error)

	// cut is the first entry that was deleted from the end, until one is stored again. Raft deletes from the
	// front on another goroutine.
	cut atomic.Uint64
}

// IsMonotonic implements raft.MonotonicLogStore.
func (l *truncationGuard) IsMonotonic() bool {
	log, ok := l.LogStore.(raft.MonotonicLogStore)
	return ok && log.IsMonotonic()
}

// DeleteRange implements raft.LogStore.
func (l *truncationGuard) DeleteRange(low, high uint64) error {
	if last, err := l.LastIndex(); err == nil && high >= last {
		l.cut.Store(low)
	}
	return l.LogStore.DeleteRange(low, high)
}

// StoreLog implements raft.LogStore.
func (l *truncationGuard) StoreLog(e *raft.Log) error { return l.StoreLogs([]*raft.Log{e}) }

// StoreLogs implements raft.LogStore. If a snapshot has emptied the log, the entries begin behind the cut.
func (l *truncationGuard) StoreLogs(entries []*raft.Log) error {
	cut := l.cut.Swap(0)
	err := l.LogStore.StoreLogs(entries)
	if err != nil && entries[0].Index == cut {
		l.abort(fmt.Errorf("cannot replace the log's entries from %d on: %w", cut, err))
	}
	return err
}

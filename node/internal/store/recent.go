package store

import (
	"slices"
	"sync"

	"github.com/hashicorp/raft"
)

// recentBytes bounds the entries that are kept in memory, by entrySize. The newest always is.
const recentBytes = 4 << 20

// recent has the newest entries of the log, which raft reads again at once, to send and to apply
// them. Raft's own LogCache counts entries, not bytes, and forgets all at each cut of the log.
type recent struct {
	mu      sync.Mutex
	entries []raft.Log // without gaps
	bytes   int
}

// maxRecent bounds their number: the garbage collector has to look at each.
const maxRecent = 256

// get copies the entry at an index to e, and reports whether it has that.
func (r *recent) get(index uint64, e *raft.Log) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if len(r.entries) == 0 || index-r.entries[0].Index >= uint64(len(r.entries)) {
		return false
	}
	*e = r.entries[index-r.entries[0].Index]
	return true
}

// add takes an entry that was stored. It is copied, but for its bytes: the leader's is part of
// what holds all replies to it.
func (r *recent) add(e raft.Log) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if n := len(r.entries); n > 0 && r.entries[n-1].Index+1 != e.Index {
		r.entries, r.bytes = nil, 0
	}
	r.entries, r.bytes = append(r.entries, e), r.bytes+entrySize(&e)
	for len(r.entries) > maxRecent || len(r.entries) > 1 && r.bytes > recentBytes {
		r.bytes -= entrySize(&r.entries[0])
		r.entries[0], r.entries = raft.Log{}, r.entries[1:]
	}
}

// remove forgets the entries from low to high, which are at one end of the log.
func (r *recent) remove(low, high uint64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.entries = slices.DeleteFunc(r.entries, func(e raft.Log) bool {
		gone := low <= e.Index && e.Index <= high
		if gone {
			r.bytes -= entrySize(&e)
		}
		return gone
	})
}

package store

import (
	"fmt"
	"math"
	"slices"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
)

// An unsynced is a write of log entries that the leader has not synced yet. A leader may
// send entries to the followers while its own disk still syncs them (section 10.2.1 of
// Ongaro's dissertation on Raft). Raft counts them as stored on the leader at once. So
// whoever asks raft what is committed must hold back what is not synced: see Durable and
// Committable.
//
// At most one StoreLogs call is unsynced at a time: after a crash raft-wal can repair only
// the last write.
type unsynced struct {
	first, last uint64
	term        uint64 // of the last
	log         *checkedLog
	due         *deferredSync
	once        syncOnce
	synced      atomic.Bool
	failed      atomic.Bool
	start       time.Time
}

// storeUnsynced stores a leader's entries, and syncs them in the background. An error of the
// sync comes out of the next write, and of Durable.
func (l *checkedLog) storeUnsynced(sealed []*raft.Log) error {
	start := time.Now()
	due, err := l.wal.storeUnsynced(sealed)
	if err != nil {
		return err
	}
	last := sealed[len(sealed)-1]
	u := &unsynced{first: sealed[0].Index, last: last.Index, term: last.Term, log: l, due: due, start: start}
	l.unsynced.Store(u)
	l.syncer.begin(u)
	return nil
}

// sync waits until the write is synced. All calls return the same error.
func (u *unsynced) sync() error {
	return u.once.do(func() error {
		if err := u.due.wait(); err != nil {
			err = u.log.broken.note(fmt.Errorf("sync the log: %w", err))
			u.failed.Store(true)
			u.log.noteFault(err)
			return err
		}
		u.log.stored(u.last, u.start)
		u.synced.Store(true)
		if tell := u.log.synced.Load(); tell != nil {
			(*tell)(u.term, u.last)
		}
		return nil
	})
}

// awaitSync waits until everything that was stored is durable.
func (l *checkedLog) awaitSync() error { return l.durable(math.MaxUint64) }

// durable waits until the entry at index is durable, if it is stored.
func (l *checkedLog) durable(index uint64) error {
	if u := l.unsynced.Load(); u != nil && index >= u.first {
		return u.sync()
	}
	return nil
}

// leading reports whether raft leads and the entries are all commands. An entry that changes
// the members takes effect before it is applied, and so has to be durable at once.
func (l *checkedLog) leading(entries []*raft.Log) bool {
	leads := l.leads.Load()
	if leads == nil || l.wal == nil || !(*leads)() {
		return false
	}
	return !slices.ContainsFunc(entries, func(e *raft.Log) bool { return e.Type != raft.LogCommand })
}

// A raftLog is the log as raft sees it, behind a cache.
type raftLog struct{ *checkedLog }

// GetLog implements raft.LogStore. A follower that finds an entry in its log tells the
// leader that it has it. It may have stored that entry when it led itself, so it has to wait
// for the sync.
func (l *raftLog) GetLog(index uint64, e *raft.Log) error {
	if leads := l.leads.Load(); leads != nil && !(*leads)() {
		if err := l.durable(index); err != nil {
			return err
		}
	}
	if l.recent.get(index, e) {
		return nil
	}
	return l.checkedLog.GetLog(index, e)
}

// DeferSyncs lets raft's log return before commands are synced, while leads reports that
// this node leads. The caller must not apply an entry before Durable has returned for it,
// nor tell followers of a higher commit index than Committable returns. It has no effect on
// a log in bolt.
func (d *Dir) DeferSyncs(leads func() bool) { d.log.leads.Store(&leads) }

// OnDeferredSync has f called with the last entry of each deferred sync that has succeeded. F must not wait.
func (d *Dir) OnDeferredSync(f func(term, index uint64)) { d.log.synced.Store(&f) }

// Durable waits until the entry at index is durable. After an error nothing that follows in
// the log will be.
func (d *Dir) Durable(index uint64) error { return d.log.durable(index) }

// Committable returns how much of the log up to index followers may be told is committed, as
// far as this node's disk is concerned.
func (d *Dir) Committable(index uint64) uint64 {
	if u := d.log.unsynced.Load(); u != nil && index >= u.first && !u.synced.Load() {
		return u.first - 1
	}
	return index
}

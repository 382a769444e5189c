package store

import (
	"errors"
	"fmt"
	"runtime/debug"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/hashicorp/raft"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/node/internal/host"
)

// A checkedLog is raft's log in one of the stores. Each entry has a checksum, and there are
// no gaps. Raft writes from one goroutine, but cuts the front of the log from another one
// after a snapshot, and reads from many.
type checkedLog struct {
	at      dirPath
	entries raft.LogStore
	onSync  func(time.Duration)
	sizes   sizes
	recent  recent
	tail    *tail
	bytes   atomic.Int64 // stored since they were last reset
	broken  *brokenDisk
	began   atomic.Int64          // when the current write began, Unix nanoseconds; 0 for none
	fault   atomic.Pointer[error] // of the last change; see Dir.Fault

	wal      *walLog                                  // nil where the log is in bolt
	leads    atomic.Pointer[func() bool]              // nil for never; see Dir.DeferSyncs
	synced   atomic.Pointer[func(term, index uint64)] // may be nil; see Dir.OnDeferredSync
	unsynced atomic.Pointer[unsynced]                 // the last write that was not synced at once; nil for none
	syncer   syncer

	observer host.Observer // may be nil

	kept atomic.Uint64 // the first entry that snapshots leave, or 0; see Dir.KeepLog
}

// A brokenDisk remembers that a write to the disk has failed. After a failed fsync the
// kernel counts the lost pages as written, so a later success proves nothing. The node must
// be restarted, which writes the end of the log again.
type brokenDisk struct{ err atomic.Pointer[error] }

// check returns the error that broke the disk, if any.
func (b *brokenDisk) check() error {
	if p := b.err.Load(); p != nil {
		return fmt.Errorf("the disk failed before, restart the node: %w", *p)
	}
	return nil
}

// note remembers the error of a write if it breaks the disk, and returns it.
func (b *brokenDisk) note(err error) error {
	if errors.Is(err, syscall.EIO) || errors.Is(err, ErrDamaged) {
		b.err.CompareAndSwap(nil, &err)
	}
	return err
}

// IsMonotonic implements raft.MonotonicLogStore. It has raft delete the whole log when a
// snapshot from the leader replaces it. Otherwise there would be a gap, which looks like
// damage.
func (l *checkedLog) IsMonotonic() bool { return true }

// FirstIndex implements raft.LogStore.
func (l *checkedLog) FirstIndex() (index uint64, err error) {
	defer l.at.guard(debug.SetPanicOnFault(true), &err)
	return l.entries.FirstIndex()
}

// LastIndex implements raft.LogStore.
func (l *checkedLog) LastIndex() (index uint64, err error) {
	defer l.at.guard(debug.SetPanicOnFault(true), &err)
	return l.entries.LastIndex()
}

// GetLog implements raft.LogStore. What it returns is what was stored. A difference is
// damage, and ends the node: raft would replicate it.
func (l *checkedLog) GetLog(index uint64, e *raft.Log) (err error) {
	defer l.at.guard(debug.SetPanicOnFault(true), &err)
	err = l.entries.GetLog(index, e)
	if errors.Is(err, raft.ErrLogNotFound) {
		return err // raft asks for entries that do not exist, and compares the error
	}
	if err == nil && e.Index != index {
		err = fmt.Errorf("holds entry %d", e.Index)
	}
	if err == nil {
		err = unsealEntry(e)
	}
	if err == nil && e.Type == raft.LogCommand && len(e.Data) > 0 {
		err = fsm.CheckEntry(e.Data)
	}
	if err != nil {
		return l.at.damagedf("log entry %d: %w", index, err)
	}
	return nil
}

// noteFault remembers the error of the last change of the log.
func (l *checkedLog) noteFault(err error) {
	if last := l.fault.Load(); err != nil || last != nil && *last != nil {
		l.fault.Store(new(err))
	}
}

// busy returns for how long the log has waited for the disk.
func (l *checkedLog) busy() (d time.Duration) {
	if began := l.began.Load(); began != 0 {
		d = time.Since(time.Unix(0, began))
	}
	if u := l.unsynced.Load(); u != nil && !u.synced.Load() && !u.failed.Load() {
		d = max(d, time.Since(u.start))
	}
	return d
}

// StoreLog implements raft.LogStore.
func (l *checkedLog) StoreLog(e *raft.Log) error { return l.StoreLogs([]*raft.Log{e}) }

// StoreLogs implements raft.LogStore. The entries are durable when it returns, except on a
// leader: see Dir.DeferSyncs. After an error raft tries again or steps down, but brokenDisk
// lets no later write succeed once the disk has failed.
func (l *checkedLog) StoreLogs(entries []*raft.Log) (err error) {
	if len(entries) == 0 {
		return nil
	}
	l.began.Store(time.Now().UnixNano())
	defer func() {
		l.began.Store(0)
		l.noteFault(err)
	}()
	if err := l.broken.check(); err != nil {
		return err
	}
	// Only the last write may be unsynced; see unsynced.
	if err := l.awaitSync(); err != nil {
		return err
	}
	if !l.sizes.follows(entries[0].Index) {
		return fmt.Errorf("log entry %d would leave a gap", entries[0].Index)
	}
	sealed := make([]*raft.Log, len(entries))
	for i, e := range entries {
		if e.Index != entries[0].Index+uint64(i) {
			return fmt.Errorf("log entry %d after %d would leave a gap", e.Index, entries[i-1].Index)
		}
		sealed[i] = sealEntry(e)
	}
	if l.observer != nil {
		l.observeAppend(entries)
	}
	if err := l.store(sealed); err != nil {
		return l.broken.note(err)
	}
	for _, e := range entries {
		l.recent.add(*e)
		l.sizes.add(e.Index, entrySize(e))
		l.bytes.Add(int64(entrySize(e)))
	}
	return nil
}

// store writes the entries. Where this node leads, the sync goes on in the background.
func (l *checkedLog) store(sealed []*raft.Log) (err error) {
	defer l.at.guard(debug.SetPanicOnFault(true), &err)
	if l.leading(sealed) {
		return l.storeUnsynced(sealed)
	}
	start := time.Now()
	if err := l.entries.StoreLogs(sealed); err != nil {
		return err
	}
	l.stored(sealed[len(sealed)-1].Index, start)
	return nil
}

// stored notes that the log is durable up to index.
func (l *checkedLog) stored(index uint64, start time.Time) {
	if l.onSync != nil {
		l.onSync(time.Since(start))
	}
	if l.observer != nil {
		l.observer.Synced(index)
	}
	l.tail.raise(index)
}

// DeleteRange implements raft.LogStore. The recorded tail goes down before the entries go.
// After a crash in between, the log reaches further than recorded, which is no damage. The
// other order would look like lost entries.
func (l *checkedLog) DeleteRange(low, high uint64) (err error) {
	defer func() { l.noteFault(err) }()
	l.recent.remove(low, high)
	if err := l.broken.check(); err != nil {
		return err
	}
	if err := l.awaitSync(); err != nil {
		return err
	}
	if l.observer != nil {
		l.observer.Deleting(low, high)
	}
	if high >= l.sizes.last() {
		if err := l.tail.lower(low - 1); err != nil {
			return l.broken.note(fmt.Errorf("write %s: %w", tailName, err))
		}
	}
	if err := l.remove(low, high); err != nil {
		return l.broken.note(err)
	}
	l.sizes.remove(low, high)
	return nil
}

func (l *checkedLog) remove(low, high uint64) (err error) {
	defer l.at.guard(debug.SetPanicOnFault(true), &err)
	return l.entries.DeleteRange(low, high)
}

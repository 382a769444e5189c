package replica

import (
	"context"
	"errors"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/trivetdb/trivet/fsm/value"
	"github.com/trivetdb/trivet/node/internal/cold"
	"github.com/trivetdb/trivet/node/internal/consensus"
	"github.com/trivetdb/trivet/node/internal/pressure"
	"github.com/trivetdb/trivet/node/internal/store"
	"github.com/trivetdb/trivet/node/internal/task"
)

const (
	// A node that waits for disk space looks for it every spacePoll, and says so every spaceReminder.
	spacePoll     = 200 * time.Millisecond
	spaceReminder = time.Minute
)

// A reclaimer turns garbage in the segments into free disk space. A snapshot finds the garbage, compaction copies
// what is in use out of sparse segments, and the next snapshot lets them go. That normally happens in the
// background, at the snapshotter's request. If it falls behind, entries wait and the reclaimer does it all.
type reclaimer struct {
	machine *machine
	budget  *diskBudget
	dir     *store.Dir
	log     *slog.Logger
	views   *pressure.Views // may be nil
	full    func() bool     // Config.DiskFull

	last       atomic.Pointer[survey]     // of the newest snapshot
	stragglers atomic.Pointer[stragglers] // nil until Raft runs
	compacting task.Mutex                 // is never held while waiting for Raft

	// After a round that has freed nothing, the next waits for this time or this load. Only makeRoom uses them.
	retryAt   time.Time
	retryLoad int64

	entry    atomic.Uint64 // index of the last entry that has passed makeRoom
	rewrites atomic.Int64  // what cold.Store.Written comes to if that entry rewrites all cold data once
	urgent   atomic.Bool   // an entry waits for a round
	reminded atomic.Int64  // Unix nanoseconds
}

// A survey is what a snapshot has found of the segments.
type survey struct {
	usage   cold.Usage // nil if the snapshot was loaded, not taken
	balance int64      // see machine.coldBalance
	size    int64      // see diskBudget.snapshotSize
	twice   bool       // the snapshot is canonical, and has the cold data a second time

	judged    atomic.Bool // compaction has looked at it while there was space
	compacted atomic.Bool // a snapshot would free the segments that were copied since
}

func newReclaimer(m *machine, b *diskBudget, views *pressure.Views, full func() bool) *reclaimer {
	r := &reclaimer{machine: m, budget: b, dir: b.dir, log: m.log, views: views, full: full, compacting: task.NewMutex()}
	r.last.Store(&survey{usage: cold.Usage{}})
	return r
}

// due reports whether a snapshot would free enough space. Taking jobs adds little to the log, so its length does
// not tell.
func (r *reclaimer) due() bool {
	f, last, least, size := r.machine.footprint(), r.last.Load(), r.budget.least, r.budget.snapshotSize()
	garbage := r.machine.coldBalance(f) - last.balance
	switch {
	case last.size-size >= max(least/2, size): // most of the last snapshot is gone
		return true
	case !r.budget.images(): // this snapshot would write all data
		return garbage >= max(least, size)
	case last.twice, last.compacted.Load(): // if twice, each start would evict it all again
		return true
	case r.full():
		garbage += max(last.size-size, 0)
		return last.usage == nil && f.Cold > 0 || garbage >= max(min(max(least/8, size/2), r.budget.room.Load()/4), least/64)
	case r.budget.littleCold():
		if r.dir.Cold().DiskBytes() > 0 { // they may be blocks of keys that are gone
			garbage += max(last.size-size, 0)
		}
		return garbage >= max(least/8, size/2)
	}
	return garbage >= max(least, 2*r.budget.lastSnapshotCost())
}

// compact copies the records of sparse segments, as the last snapshot has found them, and reports whether there
// were any. Short says that the disk is short of space, so that less waste is tolerated.
func (r *reclaimer) compact(short bool) bool {
	r.compacting.Lock()
	defer r.compacting.Unlock()
	last := r.last.Load()
	if len(last.usage) == 0 || last.compacted.Load() {
		return last.compacted.Load()
	}
	room, paced := cold.Ample, pacedFor
	if short && r.viewsKeepMuch() { // the copies would only take more space
		return false
	} else if short {
		room, paced = r.budget.room.Load(), 0
	} else if last.judged.Swap(true) {
		return false
	}
	// Half of the space is left to the log and to entries. A round that ends early takes space and frees none.
	sparse, bytes := r.dir.Cold().Sparse(last.usage, min(r.budget.round(), r.budget.afterSnapshot()/2, r.budget.forCopies()), room)
	if len(sparse) == 0 {
		return false
	}
	r.budget.copies(bytes)
	r.budget.measure() // so that the log leaves space for the copies
	defer r.dir.Ballast().Lend()()
	r.machine.evictor.pass(false, func(segment *value.Segment) bool { return sparse[segment] }, paced, r.budget.mayCopy)
	r.last.Load().compacted.Store(true)
	return true
}

// snapshot has take save a snapshot, with the ballast's space, and deletes what that lets go of.
func (r *reclaimer) snapshot(take func() error) error {
	defer r.dir.Ballast().Lend()()
	if r.budget.images() {
		r.machine.evictor.beforeSnapshot()
	}
	before := r.dir.NewestSnapshot().Size
	err := take()
	shrunk := before-r.dir.NewestSnapshot().Size > r.budget.least/4
	if err == nil && (shrunk || r.full() || r.budget.room.Load() < 0) {
		_ = r.dir.DropSnapshots() // package health tries again, and logs a failure
	}
	r.collect()
	r.budget.copies(0)
	r.budget.measure()
	return err
}

func (r *reclaimer) collect() {
	if err := r.dir.Cold().Collect(); err != nil {
		r.log.Error("cannot delete unused cold data; check the disk", "err", err)
	}
}

// tend deletes the segments that views and transfers have let go of, and notices space that has come back.
func (r *reclaimer) tend(context.Context) {
	segments := r.dir.Cold()
	segments.EndTransfer(r.machine.applied.load())
	r.collect()
	if segments.Stalled() {
		_ = segments.Write() // the store reports all errors but a full disk
	}
	if r.budget.measure(); r.full() {
		r.cancelView()
	}
}

// cancelView cancels a digest, backup or full sync if such views keep much of the space that is left.
func (r *reclaimer) cancelView() bool {
	return r.views != nil && r.viewsKeepMuch() && r.views.CancelNext(pressure.Disk)
}

func (r *reclaimer) viewsKeepMuch() bool {
	return r.dir.Cold().Retained() > max(r.budget.room.Load()/4, 0)
}

// makeRoom holds the entry at an index back while the load is above the ceiling, and reclaims space. Checkpoint takes a snapshot.
func (r *reclaimer) makeRoom(index uint64, checkpoint func() error) {
	m, segments := r.machine, r.dir.Cold()
	r.entry.Store(index)
	if segments.DiskBytes() == 0 {
		return
	}
	for !r.budget.fits() && !m.stopping() {
		room := r.budget.measure()
		if room < 0 && (!time.Now().Before(r.retryAt) || r.budget.load() > r.retryLoad) {
			if r.retryAt = (time.Time{}); !r.reclaim(checkpoint) {
				r.retryAt, r.retryLoad = time.Now().Add(noSpacePause), r.budget.load()+r.budget.slack()/2
			}
			continue
		}
		// The entries to come may delete data, so they go on for as long as the memory can take theirs.
		if f := m.footprint(); room >= 0 || f.Resident+segments.Pending() <= max(m.memory/2, f.Pinned+m.memory/8) {
			break
		}
		r.await(index, r.dir.Reserved()-room)
	}
	r.rewrites.Store(segments.Written() + m.footprint().Cold)
}

// reclaim takes one round of snapshots and compaction, and reports whether that has lowered the load.
func (r *reclaimer) reclaim(checkpoint func() error) bool {
	m, before := r.machine, r.budget.load()
	m.activity.begin()
	defer m.activity.end()
	r.urgent.Store(true)
	defer r.urgent.Store(false)
	m.abandonSnapshot()
	for r.dir.Snapshotting() && r.sleep() {
	}
	_ = r.dir.DropSnapshots() // as in snapshot
	err := r.snapshot(checkpoint)
	for r.cancelView() && r.sleep() {
		r.collect()
	}
	if err == nil && r.budget.measure() < 0 && r.compact(true) {
		err = r.snapshot(checkpoint)
	}
	if err != nil && !m.stopping() && !errors.Is(err, consensus.ErrNothingNew) {
		r.log.Error("cannot take a snapshot to free disk space; if this persists, enlarge the volume", "err", err)
	}
	return r.budget.load() < before-r.budget.slack()/64
}

// awaitWrite is called while so many bytes of records find no space, and memory can take no more. That happens in
// the middle of an entry, when nothing can be reclaimed. The entry gets the reserve, and then waits.
func (r *reclaimer) awaitWrite(pending int64) error {
	m, ballast := r.machine, r.dir.Ballast()
	if held, _ := ballast.Space(); held == 0 {
		var index uint64
		if m.activity.busy() {
			m.inProgress.Long()
			index, pending = r.entry.Load(), pending+max(r.rewrites.Load()-r.dir.Cold().Written(), 0)
		}
		r.await(index, pending+r.dir.Reserved())
	}
	if m.stopping() {
		return errStopping
	}
	ballast.Drop()
	return nil
}

// await waits a moment for so many more bytes of disk space. Index is that of the entry that needs them, or 0.
func (r *reclaimer) await(index uint64, bytes int64) {
	if now := time.Now().UnixNano(); now-r.reminded.Load() >= int64(spaceReminder) {
		r.reminded.Store(now)
		r.log.Error("the disk is too full to apply the log: enlarge the volume or free space on it, and this node goes on by itself; "+
			"if all nodes wait at this index, you can instead start ALL of them with --skip-entry", "index", index, "more_mb", bytes>>20+1)
	}
	r.sleep()
}

// sleep reports false if the node stops.
func (r *reclaimer) sleep() bool {
	select {
	case <-time.After(spacePoll):
		return true
	case <-r.machine.stop:
		return false
	}
}

package replica

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"github.com/trivetdb/trivet/node/internal/consensus"
	"github.com/trivetdb/trivet/node/internal/store"
	"github.com/trivetdb/trivet/node/internal/task"
)

// After a snapshot fails, the next is tried after failedPause. If the disk has no space for one it
// is noSpacePause, since each try takes that space from others.
const (
	failedPause  = time.Second
	noSpacePause = 10 * time.Second
)

// A snapshot that somebody has asked for waits so many pauses for a change of the members to be applied.
const (
	earlyTries = 50
	earlyPause = 100 * time.Millisecond
)

// Entries make a snapshot due once they have taken leastReplay, and a second more for each
// replayPerSecond bytes of data.
const (
	leastReplay     = 10 * time.Second
	replayPerSecond = 50 << 20
)

// Packed keys load far quicker than their log replays. So a node that has rested for restFactor times as long as
// its last snapshot took takes the next after a shortShare of the usual log.
const restFactor, shortShare = 2, 8

// Snapshot takes a snapshot now, unless nothing has been applied.
func (r *Replica) Snapshot() error { return r.snapshots.save(r.snapshots.threshold()) }

// Compact is Snapshot, and keeps as little log as it can. Followers that lack an entry then get
// the snapshot.
func (r *Replica) Compact() error { return r.snapshots.save(0) }

// A snapshotter decides when to take a snapshot, and how much log to keep behind it.
type snapshotter struct {
	take      func(trailing uint64) error // consensus.Group.Snapshot
	needed    func() (uint64, bool)       // consensus.Group.OldestNeeded
	machine   *machine
	dir       *store.Dir
	log       *slog.Logger
	events    Events
	budget    *diskBudget
	reclaimer *reclaimer
	diskFull  func() bool

	// turn is held from the decision to take a snapshot until its end. Raft would queue a second one,
	// although the first cuts the log that made it due.
	turn task.Mutex

	failed time.Time // when one last failed; only takeIfDue uses it
	drain  drain     // likewise
	rested time.Time // see restFactor; guarded by turn
}

// A drain notices when the data shrink faster than the log grows. A snapshot would then write jobs that are about
// to go, and a later one needs less time and less disk space.
type drain struct{ data, log int64 }

// observe takes in the bytes of both, and reports whether that was so since the last call.
func (d *drain) observe(data, log int64) bool {
	draining := d.data-data > max(log-d.log, 0)
	*d = drain{data, log}
	return draining
}

// takeIfDue takes a snapshot once the log is longer than is worth replaying. If the disk has no
// space for more log, one is due at once, and no log is kept for followers.
func (s *snapshotter) takeIfDue(ctx context.Context) {
	if s.dir.StateDamage() != nil || s.turn.LockContext(ctx) != nil {
		return
	}
	defer s.turn.Unlock()
	full := s.diskFull() && s.dir.Cuttable()
	s.reclaimer.compact(s.diskFull())
	draining := s.drain.observe(s.machine.bytes.Load(), s.dir.LogBytes())
	if draining && s.machine.footprint().Cold == 0 && !s.diskFull() && !s.slowToReplay() {
		return
	}
	due := s.slowToReplay() || s.reclaimer.due() || s.affordable() || s.dir.SnapshotUnreadable()
	if s.dir.LogBytes() < s.budget.least && !full && !due {
		return
	}
	if since := time.Since(s.failed); since < failedPause || since < noSpacePause && s.budget.afterSnapshot() < 0 {
		return
	}
	threshold := s.threshold()
	if full {
		threshold = 0
	}
	if s.dir.LogBytes() < threshold && !due {
		return
	}
	if s.run(threshold) != nil {
		s.failed = time.Now()
	}
}

// slowToReplay reports whether the entries since the last snapshot have taken more time than
// another snapshot would. Each start would apply them again, however short the log is.
func (s *snapshotter) slowToReplay() bool {
	worth := leastReplay + time.Duration(s.budget.snapshotSize()/replayPerSecond)*time.Second
	return time.Duration(s.machine.applyTime.Load()) >= worth && s.budget.afterSnapshot() >= 0
}

// affordable reports whether a snapshot would shorten a restart at little cost; see restFactor.
func (s *snapshotter) affordable() bool {
	return s.machine.evictor.stored.Load() > 0 && time.Now().After(s.rested) &&
		s.dir.ReplayBytes() >= max(s.budget.least, s.threshold()/shortShare) && s.budget.afterSnapshot() >= 0
}

// threshold returns how many bytes of log make a snapshot due: SnapshotBytes, or the size of a
// snapshot if that is more, so that a large state is not rewritten for a short log. The log must
// leave space for the next snapshot.
func (s *snapshotter) threshold() int64 {
	size := min(s.budget.lastSnapshotCost(), s.budget.snapshotSize())
	if s.machine.footprint().Cold > 0 && s.budget.images() {
		size *= 2 // cold data are written twice already, to the log and to a segment
	}
	if left := s.budget.afterSnapshot(); left > 0 {
		size = min(size, left/2)
	}
	return max(s.budget.least, size)
}

func (s *snapshotter) save(threshold int64) error {
	s.turn.Lock()
	defer s.turn.Unlock()
	err := s.run(threshold)
	for tries := 1; errors.Is(err, consensus.ErrTooEarly) && tries < earlyTries; tries++ {
		time.Sleep(earlyPause)
		err = s.run(threshold)
	}
	if errors.Is(err, consensus.ErrNothingNew) {
		return nil
	}
	return err
}

// run takes a snapshot. It leaves a quarter of the threshold in the log, so that followers that
// are a little behind need no snapshot.
func (s *snapshotter) run(threshold int64) error {
	began, bytes := time.Now(), s.dir.LogBytes()
	err := s.reclaimer.snapshot(func() error {
		s.keepLog(threshold)
		return s.take(s.dir.TrailingLogs(s.machine.applied.load(), threshold/4))
	})
	switch {
	case err == nil:
		s.dir.ResetLogBytes()
		s.rested = time.Now().Add(restFactor * time.Since(began))
		s.machine.applyTime.Store(0)
		s.events.Snapshotted(true)
		s.log.Info("took a snapshot", "log_bytes", bytes, "took", time.Since(began))
	case errors.Is(err, consensus.ErrNothingNew), s.machine.stopping():
		s.machine.applyTime.Store(0)
	case errors.Is(err, consensus.ErrTooEarly):
	default:
		s.events.Snapshotted(false)
		s.log.Error("cannot take a snapshot; the log grows until one succeeds, so check the disk if this persists", "err", err)
	}
	return err
}

// keepLog has the leader's next snapshot leave the entries that a member needs, up to a quarter of the data
// and of the free space. With segments snapshots are frequent, and each would otherwise send a member that
// is absent, or is receiving one, back to the start.
func (s *snapshotter) keepLog(threshold int64) {
	from, leads := s.needed()
	var bytes int64
	if leads && threshold > 0 && s.dir.Cold().DiskBytes() > 0 {
		bytes = min(s.machine.bytes.Load(), s.budget.afterSnapshot()) / 4
	}
	s.dir.KeepLog(from, s.machine.applied.load(), bytes)
}

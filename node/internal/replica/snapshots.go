package replica

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"time"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/node/internal/consensus"
	"github.com/trivetdb/trivet/node/memory"
	"github.com/trivetdb/trivet/node/store"
)

// After a snapshot fails, the next is tried after failedPause. If the disk has no space for one it
// is noSpacePause, since each try takes that space from others.
const (
	failedPause  = time.Second
	noSpacePause = 10 * time.Second
)

// Long entries make a snapshot due once they have taken leastReplay, and a second more for each
// replayPerSecond bytes of data.
const (
	leastReplay     = 10 * time.Second
	replayPerSecond = 50 << 20
)

// Snapshot takes a snapshot now, unless nothing has been applied.
func (r *Replica) Snapshot() error { return r.snapshots.save(r.snapshots.threshold()) }

// Compact is Snapshot, and keeps as little log as it can. Followers that lack an entry then get
// the snapshot.
func (r *Replica) Compact() error { return r.snapshots.save(0) }

// A snapshotter decides when to take a snapshot, and how much log to keep behind it.
type snapshotter struct {
	take      func(trailing uint64) error // consensus.Group.Snapshot
	machine   *machine
	dir       *store.Dir
	log       *slog.Logger
	events    Events
	least     int64 // Config.SnapshotBytes
	diskFull  func() bool
	freeSpace func() int64
	failed    time.Time // when one last failed; only takeIfDue uses it
}

// takeIfDue takes a snapshot once the log is longer than is worth replaying. If the disk has no
// space for more log, one is due at once, and no log is kept for followers.
func (s *snapshotter) takeIfDue(context.Context) {
	full := s.diskFull() && s.dir.Cuttable()
	slow := s.slowToReplay()
	if s.dir.LogBytes() < s.least && !full && !slow {
		return
	}
	if since := time.Since(s.failed); since < failedPause || since < noSpacePause && s.spaceAfter() < 0 {
		return
	}
	threshold := s.threshold()
	if full {
		threshold = 0
	}
	if (s.dir.LogBytes() >= threshold || slow) && s.run(threshold) != nil {
		s.failed = time.Now()
	}
}

// slowToReplay reports whether the long entries since the last snapshot have taken more time than
// another snapshot would. Each start would apply them again, however short the log is.
func (s *snapshotter) slowToReplay() bool {
	worth := leastReplay + time.Duration(s.machine.bytes.Load()/replayPerSecond)*time.Second
	return time.Duration(s.machine.longTime.Load()) >= worth && s.spaceAfter() >= 0
}

// threshold returns how many bytes of log make a snapshot due: SnapshotBytes, or the size of a
// snapshot if that is more, so that a large state is not rewritten for a short log. The log must
// leave space for the next snapshot.
func (s *snapshotter) threshold() int64 {
	size := min(s.dir.NewestSnapshot().Size, s.machine.bytes.Load())
	if left := s.spaceAfter(); left > 0 {
		size = min(size, left/2)
	}
	return max(s.least, size)
}

// spaceAfter returns how many bytes would be free after a snapshot. It may be negative.
func (s *snapshotter) spaceAfter() int64 { return s.freeSpace() - s.machine.bytes.Load() }

func (s *snapshotter) save(threshold int64) error {
	if err := s.run(threshold); !errors.Is(err, consensus.ErrNothingNew) {
		return err
	}
	return nil
}

// run takes a snapshot. It leaves a quarter of the threshold in the log, so that followers that
// are a little behind need no snapshot.
func (s *snapshotter) run(threshold int64) error {
	began, bytes := time.Now(), s.dir.LogBytes()
	err := s.take(s.dir.TrailingLogs(s.machine.applied.load(), threshold/4))
	switch {
	case err == nil:
		s.dir.ResetLogBytes()
		s.machine.longTime.Store(0)
		s.events.Snapshotted(true)
		s.log.Info("took a snapshot", "log_bytes", bytes, "took", time.Since(began))
	case errors.Is(err, consensus.ErrNothingNew), s.stopping():
		s.machine.longTime.Store(0)
	default:
		s.events.Snapshotted(false)
		s.log.Error("cannot take a snapshot", "err", err)
	}
	return err
}

func (s *snapshotter) stopping() bool {
	select {
	case <-s.machine.stop:
		return true
	default:
		return false
	}
}

// Snapshot implements consensus.StateMachine.
func (m *machine) Snapshot() (consensus.Snapshot, error) {
	frozen, changes, err := m.freeze()
	if err != nil {
		return nil, err
	}
	return &snapshot{m, frozen, changes}, nil
}

// A snapshot implements consensus.Snapshot.
type snapshot struct {
	of      *machine
	frozen  *fsm.Frozen
	changes uint64
}

// Write may take minutes.
func (s *snapshot) Write(w io.Writer) error {
	return s.frozen.Encode(&throttledWriter{to: w, stop: s.of.stop, began: time.Now()})
}

func (s *snapshot) Saved() { s.of.saved.Store(s.changes) }

// Release frees the garbage that the frozen view has kept alive, which an idle node would not.
func (s *snapshot) Release() {
	s.frozen = nil
	memory.CollectAfterSnapshot()
}

const (
	// throttleBytes is how much of a snapshot is written between two pauses.
	throttleBytes = 1 << 20
	// A pause is throttleFactor times as long as the writing before it, so that a snapshot takes a
	// quarter of a core, and less on a busy machine.
	throttleFactor = 3
	maxThrottle    = 100 * time.Millisecond // for a pause
)

var errStopping = errors.New("the node stops")

// A throttledWriter leaves CPU and disk to clients while a snapshot is written. It gives up when
// the node stops.
type throttledWriter struct {
	to    io.Writer
	stop  <-chan struct{}
	bytes int // since the last pause
	began time.Time
}

// Write implements io.Writer.
func (w *throttledWriter) Write(b []byte) (int, error) {
	n, err := w.to.Write(b)
	if w.bytes += n; w.bytes < throttleBytes || err != nil {
		return n, err
	}
	pause := time.NewTimer(min(throttleFactor*time.Since(w.began), maxThrottle))
	defer pause.Stop()
	select {
	case <-pause.C:
	case <-w.stop:
		return n, errStopping
	}
	w.bytes, w.began = 0, time.Now()
	return n, nil
}

package replica

import (
	"errors"
	"io"
	"sync"
	"sync/atomic"
	"time"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/node/internal/cold"
	"github.com/trivetdb/trivet/node/internal/consensus"
	"github.com/trivetdb/trivet/node/internal/pressure"
	"github.com/trivetdb/trivet/node/memory"
)

// Snapshot implements consensus.StateMachine.
func (m *machine) Snapshot() (consensus.Snapshot, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.broken {
		return nil, errBroken
	}
	s := &snapshot{of: m, frozen: m.state.Freeze(), changes: m.state.Changes(), image: fsm.FeatureColdSnapshots.On(m.state.Level()), usage: cold.Usage{}}
	if m.cold != nil {
		s.unpin = m.cold.Pin()
		s.mark, s.survey = m.cold.Seal(), m.survey()
	}
	m.newest, s.index = s, s.frozen.Index()
	// During a replay, Raft writes it only after the last entry. So its memory counts from now on.
	s.watched.Add(1)
	defer s.watched.Done()
	s.unwatch = m.views.Snapshot(s.abandon)
	return s, nil
}

// survey begins the survey of a snapshot of the present state. The caller holds mu.
func (m *machine) survey() *survey {
	s := &survey{balance: m.coldBalance(m.state.Footprint())}
	if m.reclaimer != nil {
		s.size = m.reclaimer.budget.snapshotSize()
	}
	return s
}

// surveyed passes on the survey of a snapshot that is durable.
func (m *machine) surveyed(s *survey) {
	if m.reclaimer != nil {
		m.reclaimer.last.Store(s)
	}
}

// abandonSnapshot releases a snapshot that Raft has not begun to write. Raft may not get to that before the next
// entry is applied, and the view would keep the segments whose space that entry waits for.
func (m *machine) abandonSnapshot() {
	if m.newest != nil {
		m.newest.abandon()
	}
}

// abandon makes the snapshot hurry if it is being written.
func (s *snapshot) abandon() {
	s.awaited.Store(true)
	if s.watched.Wait(); !s.taken.Swap(true) {
		s.release()
	}
}

// A snapshot implements consensus.Snapshot.
type snapshot struct {
	of      *machine
	frozen  *fsm.Frozen
	index   uint64
	changes uint64
	taken   atomic.Bool    // by Raft, or by abandon
	awaited atomic.Bool    // by an entry
	unwatch func()         // tells pressure.Views that the view is gone
	watched sync.WaitGroup // until that is set
	written bool           // Raft has taken it

	image  bool   // it may refer to segments, which older versions do not know
	unpin  func() // its segments, which it needs for longer than the view; may be nil
	mark   cold.Mark
	usage  cold.Usage
	survey *survey
}

// Write may take minutes.
func (s *snapshot) Write(to io.Writer) error {
	if s.written = !s.taken.Swap(true); !s.written {
		return errAbandoned
	}
	// Entries may wait for the view from here on, when Raft's main loop is not needed any more.
	defer s.unwatch()
	defer s.frozen.Release()
	w := &throttledWriter{to: to, of: s.of, awaited: &s.awaited, began: time.Now()}
	if s.frozen.SumStubs(s.usage.Add); len(s.usage) == 0 && !s.frozen.Packed() || !s.image {
		return s.frozen.Encode(w)
	}
	segments := s.usage.Segments()
	if len(segments) > 0 { // otherwise their directory may not exist
		if err := s.of.cold.Sync(); err != nil {
			return err
		}
	}
	if _, err := to.Write(s.of.cold.Manifest(segments).Append(nil)); err != nil {
		return err
	}
	w.began = time.Now()
	return s.frozen.EncodeImage(w, segments)
}

func (s *snapshot) Saved() {
	m := s.of
	if m.saved.Store(s.changes); m.cold != nil {
		m.cold.Retain(s.mark, s.usage.Segments())
		s.survey.usage, s.survey.twice = s.usage, !s.image && len(s.usage) > 0
		m.surveyed(s.survey)
	}
	if r := m.reclaimer; r != nil && r.full() && len(s.usage) > 0 && r.stragglers.Load() != nil {
		r.stragglers.Load().await(s.index, r.urgent.Load)
	}
}

// Release frees the garbage that the frozen view has kept alive, which an idle node would not.
func (s *snapshot) Release() {
	if s.written || !s.taken.Swap(true) {
		s.release()
	}
}

func (s *snapshot) release() {
	s.frozen.Release()
	s.unwatch()
	if s.frozen = nil; s.unpin != nil {
		s.unpin()
	}
	memory.ExpectGarbage()
}

// coldBalance returns the bytes that were written to segments less those that are cold. It grows by what
// becomes garbage there, roughly.
func (m *machine) coldBalance(f fsm.Footprint) int64 { return m.cold.Written() - f.Cold }

const (
	// throttleBytes is how much of a snapshot is written between two pauses.
	throttleBytes = 1 << 20
	// A pause is throttleFactor times as long as the writing before it, so that a snapshot takes a
	// quarter of a core, and less on a busy machine.
	throttleFactor = 3
	maxThrottle    = 100 * time.Millisecond // for a pause
)

var (
	errStopping  = errors.New("the node is stopping")
	errAbandoned = errors.New("the snapshot was cancelled to free memory or disk space, and will be retried")
)

// A throttledWriter leaves CPU and disk to clients while a snapshot is written, unless memory or disk space is short.
// It gives up when the node stops.
type throttledWriter struct {
	to      io.Writer
	of      *machine
	awaited *atomic.Bool
	bytes   int // since the last pause
	began   time.Time
}

// Write implements io.Writer.
func (w *throttledWriter) Write(b []byte) (int, error) {
	w.of.views.Pace(len(b))
	w.of.activity.reportIO(len(b))
	n, err := w.to.Write(b)
	if w.bytes += n; w.bytes < throttleBytes || err != nil {
		return n, err
	}
	rest := min(throttleFactor*time.Since(w.began), maxThrottle)
	if w.awaited.Load() || w.of.views.Gauge.Level() >= pressure.Tight || w.of.reclaimer != nil && w.of.reclaimer.full() {
		rest = 0
	}
	pause := time.NewTimer(rest)
	defer pause.Stop()
	select {
	case <-pause.C:
	case <-w.of.stop:
		return n, errStopping
	}
	w.bytes, w.began = 0, time.Now()
	return n, nil
}

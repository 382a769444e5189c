package replica

import (
	"errors"
	"io"
	"time"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/node/internal/cold"
	"github.com/trivetdb/trivet/node/internal/consensus"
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
		s.mark, s.balance = m.cold.Seal(), m.coldBalance(m.state.Footprint())
	}
	return s, nil
}

// A snapshot implements consensus.Snapshot.
type snapshot struct {
	of      *machine
	frozen  *fsm.Frozen
	changes uint64

	image   bool   // it may refer to segments, which older versions do not know
	unpin   func() // its segments, which it needs for longer than the view; may be nil
	mark    cold.Mark
	usage   cold.Usage
	balance int64 // see machine.coldBalance
}

// Write may take minutes.
func (s *snapshot) Write(to io.Writer) error {
	// Entries may wait for the view from here on, when Raft's main loop is not needed any more.
	defer s.of.views.Snapshot()()
	defer s.frozen.Release()
	w := &throttledWriter{to: to, of: s.of, began: time.Now()}
	if s.frozen.EachStub(s.usage.Add); len(s.usage) == 0 || !s.image {
		return s.frozen.Encode(w)
	}
	segments := s.usage.Segments()
	if err := s.of.cold.Sync(); err != nil {
		return err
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
		m.coldBase.Store(s.balance)
		m.coldTwice.Store(!s.image && len(s.usage) > 0)
		m.coldUsage.Store(&s.usage)
	}
}

// Release frees the garbage that the frozen view has kept alive, which an idle node would not.
func (s *snapshot) Release() {
	s.frozen.Release()
	if s.frozen = nil; s.unpin != nil {
		s.unpin()
	}
	memory.CollectAfterSnapshot()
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

var errStopping = errors.New("the node stops")

// A throttledWriter leaves CPU and disk to clients while a snapshot is written, unless memory is short. It gives up when
// the node stops.
type throttledWriter struct {
	to    io.Writer
	of    *machine
	bytes int // since the last pause
	began time.Time
}

// Write implements io.Writer.
func (w *throttledWriter) Write(b []byte) (int, error) {
	w.of.activity.reportIO(len(b))
	n, err := w.to.Write(b)
	if w.bytes += n; w.bytes < throttleBytes || err != nil {
		return n, err
	}
	rest := min(throttleFactor*time.Since(w.began), maxThrottle)
	if w.of.governor.short.Load() {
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

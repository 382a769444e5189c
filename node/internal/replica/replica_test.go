package replica

import (
	"context"
	"errors"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/node/internal/backend"
	"github.com/trivetdb/trivet/node/internal/clock"
	"github.com/trivetdb/trivet/node/internal/consensus"
	"github.com/trivetdb/trivet/node/internal/consensus/testbed"
	"github.com/trivetdb/trivet/node/internal/peer"
	"github.com/trivetdb/trivet/node/internal/sim/virtual"
	"github.com/trivetdb/trivet/resp"
	"github.com/trivetdb/trivet/test/random"
)

// A solo is a Replica that is the only voter of its group, on virtual time.
type solo struct {
	quarantined atomic.Bool
	*Replica
	t      *testing.T
	failed atomic.Int32 // snapshots
}

type soloEvents struct {
	noEvents
	s *solo
}

func (soloEvents) Proposed(int, int)   {}
func (soloEvents) Returned(resp.Value) {}

func (e soloEvents) Snapshotted(ok bool) {
	if !ok {
		e.s.failed.Add(1)
	}
}

func startSolo(t *testing.T, m *virtual.Machine, snapshotBytes int64) *solo {
	bed, s := testbed.Start(t, m), &solo{t: t}
	r, err := Open(Config{
		Consensus: consensus.Config{
			Addr: bed.Addr, Dir: bed.Dir, Mux: bed.Mux, Call: bed.Call, Router: bed.Router, Peers: peer.NewDirectory(bed.ID, bed.Call), Log: bed.Log,
			HeartbeatTimeout: 300 * time.Millisecond, ElectionTimeout: 300 * time.Millisecond, ReadIndexTimeout: time.Second, DeadAfter: time.Hour, MinVoters: 3,
			HasClients: func() bool { return true }, Quarantined: s.quarantined.Load, Restart: func(why error, _ func() error) { t.Error(why) },
		},
		Tasks: bed.Tasks, Clock: clock.New(time.Now, bed.Log), Events: soloEvents{noEvents{func(err error) { t.Error(err) }}, s},
		Timing: timing, SnapshotBytes: snapshotBytes, DiskFull: func() bool { return false }, KeyLayouts: "{}",
	})
	if err != nil {
		t.Fatal(err)
	}
	s.Replica = r
	t.Cleanup(func() { bed.Stop(r.Close) })
	r.Start()
	if err := r.group.Bootstrap([]peer.Member{consensus.NewMember(bed.ID, bed.Addr, true)}); err != nil {
		t.Fatal(err)
	}
	s.must("SET", "k", m.Name)
	return s
}

func (s *solo) must(words ...string) {
	s.t.Helper()
	if replies, _, err := s.Write(context.Background(), 0, command(words...)); err != nil || replies[0].IsError() {
		s.t.Fatal(replies, err)
	}
}

func inWorld(t *testing.T, f func(*testing.T, *virtual.World)) {
	t.Parallel()
	virtual.Test(t, random.New(t), f)
}

// TestTwoReplicas runs two groups in one process. They share nothing.
func TestTwoReplicas(t *testing.T) {
	inWorld(t, func(t *testing.T, w *virtual.World) {
		for name, s := range map[string]*solo{"a": startSolo(t, w.Machine("a"), 1<<20), "b": startSolo(t, w.Machine("b"), 1<<20)} {
			v, err := s.Read(t.Context(), fsm.Request{Command: fsm.Lookup("GET"), Args: bytesOf([]string{"GET", "k"})}, true)
			if err != nil || v.Str != name {
				t.Errorf("%s: got %q, %v", name, v.Str, err)
			}
		}
	})
}

// Limits and eviction would lack the layouts for a moment if they came after the level.
func TestLayoutsComeWithLevel(t *testing.T) {
	inWorld(t, func(t *testing.T, w *virtual.World) {
		s := startSolo(t, w.Machine("a"), 1<<20)
		for _, level := range []uint64{fsm.FeatureKeyLayouts.Level() - 1, fsm.FeatureKeyLayouts.Level()} {
			if err := s.RaiseLevel(t.Context(), level); err != nil {
				t.Fatal(err)
			}
			s.View(func(state *fsm.State) {
				if _, set := state.Settings().Get(fsm.KeyLayouts); state.Level() != level || set != fsm.FeatureKeyLayouts.On(level) {
					t.Errorf("after a raise to %d, the level is %d, and the layouts are set: %v", level, state.Level(), set)
				}
			})
		}
	})
}

// A hookedClock calls a function after each ReadTime.
type hookedClock struct {
	readClock
	after func()
}

func (c hookedClock) ReadTime() int64 {
	defer c.after()
	return c.readClock.ReadTime()
}

// TestReadPointCoversItsTime commits an entry just after the leader has read its clock. The entry's
// time may be the same, so the index has to cover it.
func TestReadPointCoversItsTime(t *testing.T) {
	inWorld(t, func(t *testing.T, w *virtual.World) {
		s := startSolo(t, w.Machine("a"), 1<<20)
		points := *s.reader.points
		points.sync = hookedClock{s.sync, func() { s.must("SET", "k", "v") }}
		if at, err := points.issue(t.Context(), consensus.Requester{}); err != nil || at.index != s.group.LastIndex() {
			t.Errorf("index %d of %d, %v", at.index, s.group.LastIndex(), err)
		}
	})
}

// TestSnapshotRetry has a snapshot fail. It is tried again after a short pause if the disk has space
// for it, before clients have filled the disk with log, and after a long one otherwise.
func TestSnapshotRetry(t *testing.T) {
	inWorld(t, func(t *testing.T, w *virtual.World) {
		m := w.Machine("a")
		s := startSolo(t, m, 1<<20)
		const free = 1 << 30
		snapshots := *s.snapshots // for the replica's own none is due
		snapshots.budget = newDiskBudget(s.machine, s.dir, 10_000)
		snapshots.take = func(uint64) error { return errors.New("I/O error") }
		s.must("SET", "k", strings.Repeat("x", 20_000))
		for _, step := range []struct {
			free   int64
			wait   time.Duration
			failed int32
		}{{free, 0, 1}, {free, failedPause / 2, 1}, {free, failedPause / 2, 2}, {100, failedPause, 2}, {100, noSpacePause, 3}} {
			s.dir.Ballast().Drop()
			m.FillDisk(step.free)
			time.Sleep(step.wait)
			if snapshots.takeIfDue(t.Context()); s.failed.Load() != step.failed {
				t.Fatalf("%+v: %d have failed", step, s.failed.Load())
			}
		}
		snapshots.take = s.snapshots.take
		m.UnfillDisk()
		time.Sleep(noSpacePause)
		if snapshots.takeIfDue(t.Context()); s.dir.NewestSnapshot().Index == 0 {
			t.Error("no snapshot was taken")
		}
	})
}

// TestSnapshotThreshold has a large snapshot, and then little data. A short log is worth a snapshot
// again, since the next start would have to load the large one.
func TestSnapshotThreshold(t *testing.T) {
	inWorld(t, func(t *testing.T, w *virtual.World) {
		s := startSolo(t, w.Machine("a"), 10_000)
		s.must("SET", "large", strings.Repeat("x", 300_000))
		testbed.Until(t, "a snapshot", func() bool { return s.dir.NewestSnapshot().Size > 300_000 })
		if got := s.snapshots.threshold(); got < 300_000 {
			t.Errorf("a state of 300 KB is saved for a log of %d bytes", got)
		}
		s.must("DEL", "large")
		if got := s.snapshots.threshold(); got != 10_000 {
			t.Errorf("an empty state is saved for a log of %d bytes", got)
		}
	})
}

// TestQuarantine has a leader whose state has diverged apply no batch, since its replies could be wrong.
func TestQuarantine(t *testing.T) {
	inWorld(t, func(t *testing.T, w *virtual.World) {
		s := startSolo(t, w.Machine("a"), 1<<30)
		s.quarantined.Store(true)
		if _, _, err := s.Write(t.Context(), 0, command("SET", "k", "v")); !errors.Is(err, backend.ErrNoLeader) {
			t.Errorf("got %v", err)
		}
	})
}

// TestNoSnapshotQueuesBehindSave has the log pass its threshold during a slow SAVE, which cuts it.
func TestNoSnapshotQueuesBehindSave(t *testing.T) {
	inWorld(t, func(t *testing.T, w *virtual.World) {
		s := startSolo(t, w.Machine("a"), 1<<20)
		snapshots := *s.snapshots // for the replica's own none is due
		snapshots.budget = newDiskBudget(s.machine, s.dir, 10_000)
		var taken atomic.Int32
		snapshots.take = func(uint64) error {
			taken.Add(1)
			time.Sleep(time.Minute)
			return nil
		}
		saved := make(chan error)
		go func() { saved <- snapshots.save(0) }()
		testbed.Until(t, "SAVE has begun", func() bool { return taken.Load() == 1 })
		s.must("SET", "k", strings.Repeat("x", 20_000))
		snapshots.takeIfDue(t.Context())
		if err := <-saved; err != nil || taken.Load() != 1 {
			t.Errorf("%d snapshots were taken, want 1; SAVE returned %v", taken.Load(), err)
		}
	})
}

// A snapshot that has to wait for a change of the members has not failed, and SAVE waits for it.
func TestSnapshotTooEarly(t *testing.T) {
	inWorld(t, func(t *testing.T, w *virtual.World) {
		s := startSolo(t, w.Machine("a"), 1<<20)
		refusals := 3
		s.snapshots.turn.Lock()
		s.snapshots.take = func(trailing uint64) error {
			if refusals--; refusals >= 0 {
				return consensus.ErrTooEarly
			}
			return s.group.Snapshot(trailing)
		}
		s.snapshots.turn.Unlock()
		if err := s.Snapshot(); err != nil || s.failed.Load() > 0 || s.dir.SnapshotIndex() == 0 {
			t.Errorf("%v, after %d failures", err, s.failed.Load())
		}
	})
}

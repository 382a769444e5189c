package replica

import (
	"errors"
	"io"
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/node/internal/pressure"
)

// A fixedHeap has the sizes that a test gives it, in MiB.
type fixedHeap struct {
	live, used  int64
	collections uint64
}

func (h *fixedHeap) Live() (int64, uint64) { return h.live << 20, h.collections }
func (h *fixedHeap) Used() int64           { return h.used << 20 }
func (h *fixedHeap) Collect()              { h.collections++ }

// While Raft replays its log, it takes the view for a snapshot and writes that only at the end.
func TestWaitingSnapshotGivesWay(t *testing.T) {
	for name, c := range map[string]struct {
		live, used int64
		want       error
	}{
		"ample memory":    {200, 260, nil},
		"large heap":      {400, 430, errAbandoned},
		"fragmented heap": {280, 470, errAbandoned},
	} {
		h := &fixedHeap{100, 150, 1}
		m := newMachine(machineConfig{
			events: noEvents{func(err error) { t.Error(err) }},
			views:  &pressure.Views{Gauge: pressure.Gauge{Heap: h, Memory: 512 << 20, Ceiling: 512 << 20}},
		})
		s, err := m.Snapshot()
		if err != nil {
			t.Fatal(err)
		}
		for range 3 {
			h.Collect()
			m.governor.beforeEntry(1)
			h.live, h.used = c.live, c.used
		}
		if err := s.Write(io.Discard); !errors.Is(err, c.want) {
			t.Errorf("%s: the snapshot ends with %v", name, err)
		}
		s.Release()
	}
}

// The heap is small but fragmented, so only the waiting entry can tell the snapshot to hurry.
func TestAwaitedSnapshotDoesNotPause(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := &fixedHeap{100, 470, 1}
		m := newMachine(machineConfig{
			events: noEvents{func(err error) { t.Error(err) }},
			views:  &pressure.Views{Gauge: pressure.Gauge{Heap: h, Memory: 512 << 20}},
		})
		for i := uint64(1); i < 30; i++ {
			set := command("SET", strconv.FormatUint(i, 10), manyParts).Append(nil, 0)
			if _, err := m.state.Apply(i, fsm.Entry{Time: 1, Batches: []fsm.Batch{{Origin: fsm.Origin{ID: 1}, Seq: i, Body: set}}}); err != nil {
				t.Fatal(err)
			}
		}
		for _, awaited := range []bool{false, true} {
			s, err := m.Snapshot()
			if err != nil {
				t.Fatal(err)
			}
			if awaited {
				time.AfterFunc(time.Microsecond, m.abandonSnapshot)
			}
			var disk slowDisk
			began := time.Now()
			err = s.Write(&disk)
			if paused := time.Since(began) - disk.busy; err != nil || (paused == 0) != awaited {
				t.Errorf("awaited %t: paused for %v, and ended with %v", awaited, paused, err)
			}
			s.Release()
		}
	})
}

type slowDisk struct{ busy time.Duration }

func (d *slowDisk) Write(b []byte) (int, error) {
	time.Sleep(time.Millisecond)
	d.busy += time.Millisecond
	return len(b), nil
}

package replica

import (
	"errors"
	"io"
	"testing"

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

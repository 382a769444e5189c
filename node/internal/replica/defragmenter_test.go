package replica

import (
	"testing"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/node/internal/pressure"
)

type anyHeap struct{ pressure.Heap }

func TestDefragmentsOnlyNewGapsInATightHeap(t *testing.T) {
	t.Parallel()
	var d defragmenter
	state := fsm.NewState()
	for i, c := range []struct {
		live, gaps int64 // MiB
		passes     bool
	}{
		{20, 200, false},  // there is room for them
		{300, 40, false},  // of garbage
		{250, 120, true},  // they have grown
		{250, 130, false}, // the pass has not helped
		{250, 10, false},
		{250, 80, true},
	} {
		g := pressure.Gauge{Heap: anyHeap{}, Memory: 512 << 20, Gaps: func() int64 { return c.gaps << 20 }}
		if d.observe(g, c.live<<20) != c.passes || d.step(state, true) {
			t.Errorf("collection %d: %+v", i, c)
		}
		for d.due.Load() {
			d.step(state, false)
		}
	}
}

package fsm

import (
	"testing"

	"github.com/trivetdb/trivet/fsm/cost"
)

// Libraries remove jobs near one end of a long queue, many in one script. From LevelBacklog on,
// that costs as little as in a short queue. Older levels charge for the whole list.
func TestLremChargesWhatItScans(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		level          uint64
		count, element string
		fits           bool
	}{
		{LevelBacklog, "1", "member:9", true},
		{LevelBacklog, "-1", "member:3990", true},
		{LevelBacklog, "1", "member:3990", false},
		{LevelBacklog, "-1", "member:9", false},
		{LevelBacklog, "2", "member:9", false},
		{LevelBacklog, "0", "member:9", false},
		{LevelAnswers, "1", "member:9", false},
	} {
		st := crowded()
		st.store.Level = c.level
		v := boundedBy(st, cost.New(fewSteps), "LREM", "list", c.count, c.element)
		if removed := !v.IsError() && v.Int == 1; removed != c.fits {
			t.Errorf("level %d: LREM list %s %s answers %v", c.level, c.count, c.element, v)
		}
	}
}

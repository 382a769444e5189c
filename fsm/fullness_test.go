package fsm_test

import (
	"strconv"
	"strings"
	"testing"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/internal/fsmtest"
)

// The Fullness has to predict the reply to each producer's command, on the way to a limit and back.
func TestFullnessPredictsRefusals(t *testing.T) {
	for _, c := range []struct {
		setting, value string
		want           fsm.Fullness
	}{
		{"maxmemory", "100000", fsm.Fullness{MaxMemory: true}},
		{fsm.NodeMemory, "200000", fsm.Fullness{Pinned: true}},
		{fsm.DiskFull, "yes", fsm.Fullness{Disk: true}},
	} {
		m := fsmtest.New(t).Set(c.setting, c.value)
		key := func(i int) string { return strconv.Itoa(i) + strings.Repeat("k", 500) }
		refused := 0
		for i := range 600 {
			before := m.State.Fullness()
			var want fsm.Fullness
			if m.Do(1, "LPUSH", key(i), "job").IsError() {
				want = c.want
				refused++
				m.Do(1, "DEL", key(refused))
			}
			if before != want {
				t.Fatalf("%s, push %d: got %+v, want %+v", c.setting, i, before, want)
			}
		}
		if refused == 0 {
			t.Errorf("%s has refused nothing", c.setting)
		}
	}
}

//go:build long

package script_test

import (
	"strings"
	"testing"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/internal/fsmtest"
)

// Below the level of the bounds scripts run as they did.
func TestScriptsBelowTheBounds(t *testing.T) {
	t.Parallel()
	m := fsmtest.New(t)
	m.State, m.Checks = fsm.NewState(), false
	m.Do(1, "EVAL", "return 1", "0")
	if m.State.Bytes() != 0 {
		t.Errorf("%d bytes are counted", m.State.Bytes())
	}
	if v := m.Do(1, "EVAL", "local n = 0 for i = 1, 9000000 do n = n + i % 7 end return n", "0"); v.IsError() { // 27 million instructions
		t.Errorf("got %v", v)
	}
	fsmtest.StoreOf(m.State).Level = fsm.NewestLevel
	if v := m.Do(1, "EVAL", "local n = 0 for i = 1, 9000000 do n = n + i % 7 end return n", "0"); !strings.Contains(v.Str, "budget") {
		t.Errorf("got %v", v)
	}
}

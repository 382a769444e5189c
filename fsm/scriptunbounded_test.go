//go:build long

package fsm

import (
	"strings"
	"testing"
)

// Below the level of the bounds scripts run as they did.
func TestScriptsBelowTheBounds(t *testing.T) {
	t.Parallel()
	m := newMachine(t)
	m.st, m.check = NewState(), false
	m.do(1, "EVAL", "return 1", "0")
	if m.st.Bytes() != 0 {
		t.Errorf("%d bytes are counted", m.st.Bytes())
	}
	if v := m.do(1, "EVAL", "local n = 0 for i = 1, 9000000 do n = n + i % 7 end return n", "0"); v.IsError() { // 27 million instructions
		t.Errorf("got %v", v)
	}
	m.st.store.Level = NewestLevel
	if v := m.do(1, "EVAL", "local n = 0 for i = 1, 9000000 do n = n + i % 7 end return n", "0"); !strings.Contains(v.Str, "budget") {
		t.Errorf("got %v", v)
	}
}

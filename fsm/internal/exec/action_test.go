package exec_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/internal/fsmtest"
	"github.com/trivetdb/trivet/fsm/spec"
)

// actions returns what the state has recorded, one action a line.
func actions(m *fsmtest.Machine) string {
	var lines []string
	for _, a := range m.State.TakeActions() {
		line := fmt.Sprintf("%s[%s] %d", a.Name, a.Target, a.Keys)
		if a.Script {
			line += " script"
		}
		lines = append(lines, line)
	}
	return strings.Join(lines, "\n")
}

func TestActions(t *testing.T) {
	m := fsmtest.New(t)
	for _, step := range [][2]string{
		{"FLUSHALL", "FLUSHALL[] 2"},
		{"FLUSHALL NOW", ""},
		{"FLUSHDB ASYNC", "FLUSHDB[db0] 2"},
		{"FLUSH", "FLUSHDB[db0] 2"},
		{"CLASSIC|FLUSH", "FLUSHDB[db0] 2"},
		{"SIMPLEDB|FLUSH", "FLUSHDB[db0] 2"},
		{"SIMPLEDB|FLUSHALL", "FLUSHDB[db0] 2"},
		{"SIMPLEDB|FLUSH_SCHEDULE", "FLUSH_SCHEDULE[] 0"},
		{"FUNCTION|FLUSH FLUSH", "FUNCTION FLUSH[] 0"},
		{"EVAL redis.call('FLUSHDB');redis.call('SELECT',1);redis.call('FLUSHDB');error('x') 0", "FLUSHDB[db0] 2 script\nFLUSHDB[db1] 0 script"},
		{"SWAPDB 0 3", "SWAPDB[db0 db3] 0"},
		{"SWAPDB 3 3", ""},
		{"SWAPDB 0 99", ""},
		{"ACL|SETUSER SETUSER joe on >pw", "ACL SETUSER[joe] 0"},
		{"ACL|SETUSER SETUSER joe on >pw", ""},
		{"ACL|DELUSER DELUSER nobody joe", "ACL DELUSER[joe] 0"},
		{"ACL|DELUSER DELUSER joe", ""},
		{"ACL|SETUSER SETUSER >pw on", "ACL SETUSER[(redacted)] 0"},
		{"ACL|SETUSER SETUSER joe>pw on", "ACL SETUSER[(redacted)] 0"},
		{"ACL|SETUSER SETUSER #" + strings.Repeat("0a", 32), "ACL SETUSER[(redacted)] 0"},
		{"ACL|SETUSER SETUSER #ops", "ACL SETUSER[#ops] 0"},
		{"ACL|DELUSER DELUSER >pw #ops", "ACL DELUSER[#ops (redacted)] 0"},
		{"SETTINGS|SET timeout 5 maxclients 9", "CONFIG SET[maxclients=9 timeout=5] 0"},
		{"SETTINGS|SET timeout 5 maxclients default", "CONFIG SET[maxclients=default] 0"},
		{"SETTINGS|SET timeout 5", ""},
		{"SETTINGS|SET " + fsm.NodeMemory + " 1000000000", ""},
	} {
		m.Do(1, "MSET", "a", "1", "b", "2")
		m.Do(1, strings.Fields(step[0])...)
		if got := actions(m); got != step[1] {
			t.Errorf("%s: got %q, want %q", step[0], got, step[1])
		}
	}
}

// Rolling an entry back replays the entries before it, whose actions must not be recorded again.
func TestActionsThatAreRolledBack(t *testing.T) {
	m := fsmtest.New(t).LeastWorkLimit()
	m.Checks = false // it would end the stretch
	actions(m)
	m.Do(1, "SET", "a", "1")
	m.Do(1, "FLUSHDB")
	m.Do(1, "SET", "a", "1")
	const endless = "while true do end"
	if v := m.Do(1, "EVAL", "redis.call('FLUSHALL') "+endless, "0"); !fsm.AtLimit(v) {
		t.Fatal(v)
	}
	if v := m.Transaction([]string{"FLUSHALL"}, []string{"EVAL", endless, "0"})[0]; !fsm.AtLimit(v) {
		t.Fatal(v)
	}
	if got := actions(m); got != "FLUSHDB[db0] 1" || m.State.Len(0) != 1 {
		t.Errorf("%d keys are left after %q", m.State.Len(0), got)
	}
}

func TestEveryFlushIsAnAction(t *testing.T) {
	harmless := []string{"SCRIPT|FLUSH", "SIMPLEDB|LFLUSH"} // a cache, and one key
	for _, c := range fsm.Commands() {
		changes := c.Flags&spec.Admin != 0 && c.Flags&spec.Internal == 0 || strings.Contains(c.Name, "FLUSH")
		if changes && c.Handler.Describe == nil && !slices.Contains(harmless, c.Name) {
			t.Errorf("%s has no Describe", c.Name)
		}
	}

}

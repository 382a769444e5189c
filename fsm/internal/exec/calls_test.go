package exec_test

import (
	"strings"
	"testing"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/internal/exec"
	"github.com/trivetdb/trivet/fsm/internal/fsmtest"
)

// TestCalls counts what scripts of one origin call, also where their entry begins again.
func TestCalls(t *testing.T) {
	m := fsmtest.New(t)
	m.State.Count(fsmtest.Origin)
	run := func(script string) {
		m.Do(1000, "EVAL", script, "0")
	}
	run("redis.call('SET', 'a', '1'); redis.pcall('LPUSH', 'a', 'x'); return redis.pcall('GET')")
	c := m.State.TakeCalls()
	if n := *c.Commands[fsm.Lookup("SET")]; n != (exec.CallCount{Run: 1}) {
		t.Errorf("SET: %+v", n)
	}
	if n := *c.Commands[fsm.Lookup("LPUSH")]; n != (exec.CallCount{Run: 1, Failed: 1}) {
		t.Errorf("LPUSH: %+v", n)
	}
	if n := *c.Commands[fsm.Lookup("GET")]; n != (exec.CallCount{Rejected: 1}) || c.Errors["WRONGTYPE"] != 1 || c.Errors["ERR"] != 0 {
		t.Errorf("GET: %+v, errors %v", n, c.Errors)
	}
	m.State.Count(fsm.Origin{ID: fsmtest.Origin.ID, Life: fsmtest.Origin.Life + 1})
	run("return redis.call('GET', 'a')")
	if c := m.State.TakeCalls(); c.Commands != nil {
		t.Errorf("of another life: %v", c.Commands)
	}
	m.State.Count(fsmtest.Origin)
	run("return redis.call('INCR', 'a')")
	m.State.TakeCalls()
	run("redis.call('SET', 'b', '" + strings.Repeat("x", 1000) + "'); while true do redis.call('INCR', 'a') end") // ends at a bound, and the entry begins again
	run("return redis.call('GET', 'a')")
	if c := m.State.TakeCalls(); c.Commands[fsm.Lookup("INCR")] != nil || *c.Commands[fsm.Lookup("GET")] != (exec.CallCount{Run: 1}) {
		t.Errorf("calls that have no effect: %v", c.Commands)
	}
	var calls fsm.Calls
	m.State.Read(fsm.Request{Command: fsm.Lookup("EVAL_RO"), Args: [][]byte{nil, []byte("return redis.call('GET', 'a')"), []byte("0")}, Calls: &calls})
	if n := calls.Commands[fsm.Lookup("GET")]; n == nil || *n != (exec.CallCount{Run: 1}) {
		t.Errorf("of a read: %v", calls.Commands)
	}
}

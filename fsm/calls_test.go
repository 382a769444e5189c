package fsm

import (
	"strings"
	"testing"
)

// TestCalls counts what scripts of one origin call, also where their entry begins again.
func TestCalls(t *testing.T) {
	m := newMachine(t)
	m.st.Count(testOrigin)
	run := func(script string) {
		m.do(1000, "EVAL", script, "0")
	}
	run("redis.call('SET', 'a', '1'); redis.pcall('LPUSH', 'a', 'x'); return redis.pcall('GET')")
	c := m.st.TakeCalls()
	if n := *c.Commands[Lookup("SET")]; n != (CallCount{Run: 1}) {
		t.Errorf("SET: %+v", n)
	}
	if n := *c.Commands[Lookup("LPUSH")]; n != (CallCount{Run: 1, Failed: 1}) {
		t.Errorf("LPUSH: %+v", n)
	}
	if n := *c.Commands[Lookup("GET")]; n != (CallCount{Rejected: 1}) || c.Errors["WRONGTYPE"] != 1 || c.Errors["ERR"] != 0 {
		t.Errorf("GET: %+v, errors %v", n, c.Errors)
	}
	m.st.Count(Origin{ID: testOrigin.ID, Life: testOrigin.Life + 1})
	run("return redis.call('GET', 'a')")
	if c := m.st.TakeCalls(); c.Commands != nil {
		t.Errorf("of another life: %v", c.Commands)
	}
	m.st.Count(testOrigin)
	run("return redis.call('INCR', 'a')")
	m.st.TakeCalls()
	run("redis.call('SET', 'b', '" + strings.Repeat("x", 1000) + "'); while true do redis.call('INCR', 'a') end") // ends at a bound, and the entry begins again
	run("return redis.call('GET', 'a')")
	if c := m.st.TakeCalls(); c.Commands[Lookup("INCR")] != nil || *c.Commands[Lookup("GET")] != (CallCount{Run: 1}) {
		t.Errorf("calls that have no effect: %v", c.Commands)
	}
	var calls Calls
	m.st.Read(Request{Command: Lookup("EVAL_RO"), Args: [][]byte{nil, []byte("return redis.call('GET', 'a')"), []byte("0")}, Calls: &calls})
	if n := calls.Commands[Lookup("GET")]; n == nil || *n != (CallCount{Run: 1}) {
		t.Errorf("of a read: %v", calls.Commands)
	}
}

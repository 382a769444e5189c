package exec_test

import (
	"bytes"
	"testing"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/internal/fsmtest"
)

func TestLookups(t *testing.T) {
	s := fsm.NewStateAt(fsm.NewestLevel)
	fsmtest.Applied(t, s, 1, "SET a 1", "SET b 2")
	for line, want := range map[string]fsm.Lookups{
		"GET a": {Hits: 1, Misses: 0}, "GET c": {Hits: 0, Misses: 1}, "MGET a b c": {Hits: 2, Misses: 1}, "EXISTS a a c": {Hits: 2, Misses: 1}, "DBSIZE": {},
	} {
		var got fsm.Lookups
		args := bytes.Fields([]byte(line))
		s.Read(fsm.Request{Command: fsm.Lookup(string(args[0])), Args: args, DB: 2, Lookups: &got})
		if got != want {
			t.Errorf("%s: %+v, want %+v", line, got, want)
		}
	}
}

func TestFirst(t *testing.T) {
	var g fsm.Group
	if got := g.First(); len(got) != 1 || got[0] != nil {
		t.Errorf("of an empty group: %q", got)
	}
	g.Add(fsm.Lookup("SET"), [][]byte{[]byte("set"), []byte("a"), {}}, []bool{false, false, true})
	g.Add(fsm.Lookup("GET"), [][]byte{nil, []byte("b")}, nil)
	if got := g.First(); len(got) != 3 || got[0] != nil || string(got[1]) != "a" || string(got[2]) != "" {
		t.Errorf("got %q", got)
	}
}

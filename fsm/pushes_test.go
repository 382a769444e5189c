package fsm_test

import (
	"slices"
	"testing"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/internal/fsmtest"
)

func TestPushes(t *testing.T) {
	a, b := &fsm.Group{}, &fsm.Group{}
	a.Add(fsm.Lookup("LPUSH"), fsmtest.Bulks("lpush", "k", "1", "2"), nil)
	a.Add(fsm.Lookup("RPUSH"), fsmtest.Bulks("RPUSH", "k", "3"), nil)
	a.Add(fsm.Lookup("SET"), fsmtest.Bulks("SET", "LPUSH", "k"), nil)
	a.Add(fsm.Lookup("LPUSH"), fsmtest.Bulks("LPUSH", "other", ""), nil)
	b.Add(fsm.Lookup("LPUSHX"), fsmtest.Bulks("LPUSHX", "k", "1"), nil)
	b.Add(fsm.Lookup("RPUSH"), fsmtest.Bulks("RPUSH", "k", "1"), nil)
	want := []fsm.Push{{3, "k", 3}, {3, "other", 1}, {15, "k", 1}}
	body := b.Append(a.Append(nil, 3), 15)
	if got := fsm.Pushes(body); !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
	if got := a.Pushes(3); !slices.Equal(got, want[:2]) {
		t.Errorf("the first group: got %v, want %v", got, want[:2])
	}
	for n := range body { // a damaged batch is refused elsewhere
		fsm.Pushes(body[:n])
	}
}

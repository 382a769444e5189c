package tracking

import (
	"slices"
	"strings"
	"testing"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/resp"
)

// A listener notes what a client is told.
type listener struct {
	Client
	told []string // "*" for all keys
}

func (l *listener) invalidate(keys resp.Value) {
	if keys.Kind == resp.Null {
		l.told = append(l.told, "*")
	}
	for _, k := range keys.Elems {
		l.told = append(l.told, k.Str)
	}
}

func TestTable(t *testing.T) {
	var table Table
	var reader, broadcast listener
	check := func(what string, l *listener, want ...string) {
		t.Helper()
		if slices.Sort(l.told); !slices.Equal(l.told, want) {
			t.Errorf("%s: told of %q, want %q", what, l.told, want)
		}
		l.told = nil
	}
	table.Start(&reader.Client, Options{}, reader.invalidate)
	table.Start(&broadcast.Client, Options{Broadcast: true, Prefixes: []string{"user:"}}, broadcast.invalidate)
	table.Read(&reader.Client, []string{"a", "b", "user:1"})
	if keys, pairs, prefixes := table.Sizes(); keys != 3 || pairs != 3 || prefixes != 1 || table.Active() != 2 {
		t.Errorf("%d keys, %d pairs, %d prefixes", keys, pairs, prefixes)
	}
	table.Changed([]fsm.Signal{{Key: "a"}, {Key: "a"}, {Key: "c"}, {Key: "user:1"}, {Key: "user:2"}})
	check("keys that were read", &reader, "a", "user:1")
	check("keys with the prefix", &broadcast, "user:1", "user:2")
	table.Changed([]fsm.Signal{{Key: "a"}})
	check("a key that was not read again", &reader)
	table.Changed([]fsm.Signal{{All: true}})
	check("after a flush", &reader, "*")
	check("after a flush", &broadcast, "*")
	table.Read(&reader.Client, []string{"a"})
	table.Stop(&reader.Client)
	table.Stop(&broadcast.Client)
	if keys, _, _ := table.Sizes(); keys != 0 || table.Active() != 0 || table.bytes != 0 {
		t.Errorf("%d keys and %d bytes are left", keys, table.bytes)
	}
}

func TestTableIsBounded(t *testing.T) {
	var table Table
	var l listener
	table.Start(&l.Client, Options{}, l.invalidate)
	for i := range 80 {
		table.Read(&l.Client, []string{strings.Repeat("x", 1<<20-i)})
	}
	if !slices.Equal(l.told, []string{"*"}) || table.bytes > maxBytes {
		t.Errorf("told of %q, with %d bytes", l.told, table.bytes)
	}
}

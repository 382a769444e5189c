package str_test

import (
	"testing"

	"github.com/trivetdb/trivet/fsm/internal/commands/syntax"
	"github.com/trivetdb/trivet/fsm/internal/fsmtest"
	"github.com/trivetdb/trivet/fsm/num"
	"github.com/trivetdb/trivet/resp"
)

// What changes a part of a large string costs what it changes, also right after a
// freeze.
func TestLongStringChangesCostLittle(t *testing.T) {
	m := fsmtest.New(t)
	m.Checks = false
	m.Big("SETRANGE", "k", num.Format(int64(syntax.MaxString-99)), "x")
	commands := [][]string{
		{"SETBIT", "k", "77777777", "1"}, {"SETBIT", "k", "77777777", "0"}, {"APPEND", "k", "x"},
		{"SETRANGE", "k", "33333333", "some text"}, {"BITFIELD", "k", "INCRBY", "u8", "#44444444", "7"},
	}
	for _, prepare := range []struct {
		what string
		f    func()
	}{
		{"as it is", func() {}},
		{"after a freeze", func() { m.State.Freeze() }},
		{"plain", func() { fsmtest.FlattenStrings(m.State) }},
	} {
		for _, words := range commands {
			prepare.f()
			var v resp.Value
			if n := fsmtest.Allocated(func() { v = m.Big(words...) }); n > 128<<10 || v.IsError() {
				t.Errorf("%s, %s: takes %d bytes: %v", words[0], prepare.what, n, v)
			}
		}
	}
	if n := fsmtest.Allocated(func() { m.Big("SETBIT", "new", "500000000", "1") }); n > 128<<10 {
		t.Errorf("a new bitmap takes %d bytes", n)
	}
}

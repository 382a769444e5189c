package simpledb_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/trivetdb/trivet/fsm/internal/fsmtest"
	"github.com/trivetdb/trivet/resp"
)

func TestSimpleDB(t *testing.T) {
	for name, steps := range fsmtest.SimpleSteps {
		t.Run(name, func(t *testing.T) {
			for _, restores := range []bool{false, true} {
				m := fsmtest.New(t)
				for _, step := range steps {
					got := m.Simple(1000, step.Name, step.Args...)
					if n, ok := strings.CutPrefix(step.Want, "set of "); ok {
						got = fmt.Sprint(strings.Count(got, ",") + 1)
						step.Want = n
					}
					if got != step.Want {
						t.Errorf("%s %v: got %s, want %s", step.Name, step.Args, got, step.Want)
					}
					if restores {
						m.State = fsmtest.Restored(t, m.State)
					}
				}
			}
		})
	}
}

// Clients of Redis may let fields of a hash expire that simpledb's clients use.
func TestSimpleDBFieldsExpire(t *testing.T) {
	m := fsmtest.New(t)
	m.Do(1000, "HSET", "h", "a", "1", "b", "x", "c", "2")
	m.Do(1000, "HEXPIRE", "h", "5", "FIELDS", "2", "a", "b")
	for _, step := range []struct {
		at         int64
		want, name string
		args       []any
	}{
		{2000, "{'a': 1, 'b': 'x', 'c': 2}", "GET", []any{"h"}},
		{2000, "2", "HINCRBY", []any{"h", "a"}},
		{2000, "1", "HSET", []any{"h", "b", "stays"}},
		{7000, "{'b': 'stays', 'c': 2}", "HGETALL", []any{"h"}},
		{7000, "1", "HINCRBY", []any{"h", "a"}},
		{7000, "1", "HDEL", []any{"h", "b"}},
		{7000, "['c', 'a']", "HKEYS", []any{"h"}},
	} {
		if got := m.Simple(step.at, step.name, step.args...); got != step.want {
			t.Errorf("%s %v: got %s, want %s", step.name, step.args, got, step.want)
		}
	}
}

func TestSimpleLRangeWithThreeIndexes(t *testing.T) {
	m := fsmtest.New(t)
	m.Simple(0, "RPUSH", "q", "a")
	if got := m.Simple(0, "LRANGE", "q", 0, 1, 2); got != fsmtest.Repr(resp.Err("Unhandled server error")) {
		t.Errorf("got %s", got)
	}
}

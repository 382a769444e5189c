package exec_test

import (
	"slices"
	"testing"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/internal/fsmtest"
)

// Flows say how each command changed a queue, also the commands of a script. What was rolled
// back did not change it.
func TestFlows(t *testing.T) {
	s := fsmtest.New(t)
	s.State.Flow(true)
	for _, c := range []struct {
		args []string
		want []fsm.Flow
	}{
		{[]string{"RPUSH", "q", "a", "b", "c"}, []fsm.Flow{{DB: 0, Key: "q", Change: 3, Length: 3}}},
		{[]string{"LMOVE", "q", "running", "LEFT", "RIGHT"}, []fsm.Flow{{DB: 0, Key: "q", Change: -1, Length: 2, Head: fsm.Left}, {DB: 0, Key: "running", Change: 1, Length: 1}}},
		{[]string{"LMOVE", "q", "q", "LEFT", "RIGHT"}, nil},
		{[]string{"LREM", "running", "0", "a"}, []fsm.Flow{{DB: 0, Key: "running", Change: -1, Length: 0}}},
		{[]string{"ZADD", "z", "1", "a", "2", "b"}, []fsm.Flow{{DB: 0, Key: "z", Change: 2, Length: 2}}},
		{[]string{"ZADD", "z", "3", "a"}, nil},
		{[]string{"XADD", "s", "1-1", "f", "v"}, []fsm.Flow{{DB: 0, Key: "s", Change: 1, Length: 1}}},
		{[]string{"SET", "x", "1"}, nil},
		{[]string{"HSET", "h", "f", "v"}, nil},
		{[]string{"EVAL", "redis.call('LPOP', 'q') redis.call('RPUSH', 'q', 1, 2)", "0"}, []fsm.Flow{{DB: 0, Key: "q", Change: -1, Length: 1, Head: fsm.Left}, {DB: 0, Key: "q", Change: 2, Length: 3}}},
		{[]string{"EVAL", "redis.call('LPOP', 'q') while true do redis.call('TYPE', 'q') end", "0"}, nil},
	} {
		s.Do(1000, c.args...)
		if got := s.State.TakeFlows(); !slices.Equal(got, c.want) {
			t.Errorf("%v: %+v, want %+v", c.args, got, c.want)
		}
	}
}

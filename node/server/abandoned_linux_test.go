package server

import (
	"fmt"
	"testing"

	"github.com/trivetdb/trivet/fsm"
)

// A scheduler that times out would otherwise take the same jobs again at once, for ever.
func TestAbandonedScriptCountsAsOverrun(t *testing.T) {
	f := start(t, Options{})
	w := dial(t, f.redis)
	for i := range 20 {
		w.ask(fmt.Sprintf(`EVAL "return redis.call('ZADD', 'z', 0, %d .. string.rep('j', 1e6))" 0`, i), ":1\r\n")
	}
	hold := make(chan struct{})
	f.node.set(func() { f.node.hold = hold })
	w.send(`EVAL "return redis.call('ZPOPMIN', KEYS[1], 20)" 1 z` + "\r\n")
	eventually(t, "it is under way", func() bool { return f.lua.logged.Load() == 1 })
	w.Close()
	hold <- struct{}{} // this backend resets the throttle at the next write
	defer close(hold)
	eventually(t, "the throttle knows of it", func() bool { return !f.throttle.Idle() })

	for _, setting := range []string{fsm.Archived, "work-memory"} {
		state := fsm.NewStateAt(fsm.NewestLevel)
		var g fsm.Group
		g.Add(fsm.Lookup("SETTINGS|SET"), [][]byte{nil, []byte(setting), []byte("1000000000")}, nil)
		if _, err := state.Apply(1, fsm.Entry{Batches: []fsm.Batch{{Origin: fsm.Origin{ID: 1, Life: 1}, Seq: 1, Body: g.Append(nil, 0)}}}); err != nil {
			t.Fatal(err)
		}
		if f.Configure(state.Settings()); f.throttle.Idle() != (setting == "work-memory") {
			t.Errorf("after a change of %s, the throttle is idle: %v", setting, f.throttle.Idle())
		}
	}
}

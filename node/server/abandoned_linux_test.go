package server

import (
	"fmt"
	"testing"
)

// A scheduler that times out would otherwise take the same jobs again at once, for ever.
func TestAbandonedScriptCountsAsOverrun(t *testing.T) {
	f := start(t, Options{})
	w := dial(t, f.redis)
	for i := range 20 {
		w.value(fmt.Sprintf(`EVAL "redis.call('ZADD', 'z', 0, %d .. string.rep('j', 1e6))" 0`, i))
	}
	hold := make(chan struct{})
	f.node.set(func() { f.node.hold = hold })
	w.send(`EVAL "return redis.call('ZPOPMIN', KEYS[1], 20)" 1 z` + "\r\n")
	w.Close()
	close(hold)
	eventually(t, "the throttle knows of it", func() bool { return !f.throttle.Idle() })
}

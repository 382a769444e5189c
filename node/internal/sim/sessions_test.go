package sim

import (
	"context"
	"strconv"
)

// sessions are counters with one client each, which reads locally. Each increment must count
// exactly once, and a connection must read its own writes.
type sessions struct{}

func (sessions) work(ctx context.Context, c *client) {
	c.local = true
	key := "counter-" + c.name
	var last, open int64 // the last reply; increments with an unknown outcome that are not in it
	for c.think(ctx) {
		reply, result := c.do(command{"INCR", key})
		if result == unknown {
			open++
		}
		if result != done {
			continue
		}
		extra := reply.Int - last - 1
		if extra < 0 || extra > open {
			c.trace.violate("a write does not count exactly once: %s is %d after %d, with %d unknown increments", key, reply.Int, last, open)
		}
		last, open = reply.Int, open-extra
		if reply, result = c.do(command{"GET", key}); result != done {
			continue
		}
		if n, _ := strconv.ParseInt(reply.Str, 10, 64); n < last || n > last+open {
			c.trace.violate("a connection does not read its own write: %s is %d at %s after an INCR to %d", key, n, c.node, last)
		}
	}
}

func (sessions) check(*client) {}

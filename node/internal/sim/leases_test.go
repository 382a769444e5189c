package sim

import (
	"context"
	"strconv"
	"time"
)

// leases are keys that expire. A key that was seen gone never comes back. As long as no clock
// has been wrong, no key expires early, and all have expired in the end. A key may expire late,
// since readers are told the time of an entry for as long as that is not committed.
type leases struct{ wrong *wrongClocks }

// expirySlack allows for the cluster's time being in whole milliseconds.
const expirySlack = 2 * time.Millisecond

const (
	longestLease = 2 * time.Second
	// expireWithin allows for a SET that was still on its way when its client stopped.
	expireWithin = 5 * longestLease
)

func (ls leases) work(ctx context.Context, c *client) {
	for c.think(ctx) {
		key, ttl := "lease-"+c.unique(), between(c.rand, 200*time.Millisecond, longestLease).Round(time.Millisecond)
		earliest := time.Now().Add(ttl - expirySlack)
		if _, result := c.do(command{"SET", key, "held", "PX", strconv.FormatInt(ttl.Milliseconds(), 10)}); result != done {
			continue
		}
		latest := time.Now().Add(ttl)
		for gone := false; time.Since(latest) < 200*time.Millisecond && c.think(ctx); {
			reply, result := c.do(command{"GET", key})
			switch {
			case result != done:
				continue
			case gone && !isNil(reply):
				c.trace.violate("an expired key comes back: %s at %s", key, c.node)
			case ls.wrong.count() > 0:
			case isNil(reply) && time.Now().Before(earliest):
				c.trace.violate("a key expires early: %s at %s, by %v", key, c.node, time.Until(earliest))
			}
			gone = isNil(reply)
		}
	}
}

func (ls leases) check(c *client) {
	if ls.wrong.count() > 0 {
		return
	}
	for end := time.Now().Add(expireWithin); ; time.Sleep(200 * time.Millisecond) {
		reply, _ := c.insist("KEYS", "lease-*")
		if len(reply.Elems) == 0 {
			return
		}
		if time.Now().After(end) {
			c.trace.violate("keys do not expire: %s", show(reply))
			return
		}
	}
}

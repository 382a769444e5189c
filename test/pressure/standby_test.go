//go:build pressure && linux

package pressure

import (
	"fmt"
	"testing"
)

// TestStandbyResyncs has a standby take a full sync from a primary whose headroom is used up, and then another
// over that data.
func TestStandbyResyncs(t *testing.T) {
	primary := newLab(t, machine{})
	var keys int64
	if !primary.phase("load", func() {
		c := primary.connect()
		fillHeadroom(primary, c)
		keys = c.must("DBSIZE").Int
	}) {
		return
	}
	// fillHeadroom leaves a user that cannot log in, so a standby without a password must be told whether to take it.
	standby := newLab(t, machine{roomy: true, flags: []string{"--standby-of", primary.entry.Redis, "--standby-users", "yes"}})
	follows := func(job string) func() {
		return func() {
			standby.until("the standby lacks data", 2*patience, func() error {
				got, err := standby.ask(standby.entry, "GETRANGE", "job:0", 0, 1)
				if size, _ := standby.ask(standby.entry, "DBSIZE"); got != job || size != keys {
					return fmt.Errorf("%v of %d keys, and a job begins with %q: %w", size, keys, got, err)
				}
				return nil
			})
		}
	}
	if !primary.phase("first sync", func() { standby.phase("first sync", follows("0x")) }) || t.Failed() {
		return
	}
	for _, n := range standby.Nodes {
		n.Kill()
	}
	primary.phase("second sync", func() {
		primary.connect().fill(scaled(200_000), 114, `redis.call('SET', 'job:' .. i, i .. 'y' .. pad:sub(2))`) // more than the backlog
		standby.crash()
		standby.phase("second sync", follows("0y"))
	})
}

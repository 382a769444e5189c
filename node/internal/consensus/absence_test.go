package consensus

import (
	"testing"
	"time"
)

func TestRestartedMemberCatchesUpAtOnce(t *testing.T) {
	run(t, 3, func(t *testing.T, c *cluster) {
		leader := c.leader()
		away := c.others(leader)[0]
		for _, down := range []time.Duration{time.Second, 3 * time.Second, 6 * time.Second, 25 * time.Second, 3 * time.Minute} {
			away.kill()
			leader.write("missed")
			time.Sleep(down)
			away.start()
			began := time.Now()
			until(t, "the member has the whole log", func() bool { return away.LastIndex() == leader.LastIndex() })
			if took := time.Since(began); took > time.Second {
				t.Errorf("after %v away, it got its entries in %v", down, took)
			}
		}
	})
}

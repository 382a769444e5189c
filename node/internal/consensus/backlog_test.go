package consensus

import (
	"strconv"
	"testing"
	"time"
)

// TestBusyFollowerStoresAndVotes holds both followers in one entry, while many more arrive than
// Raft's queue to the state machine has room for.
func TestBusyFollowerStoresAndVotes(t *testing.T) {
	run(t, 3, func(t *testing.T, c *cluster) {
		leader, gate := c.leader(), make(chan struct{})
		followers := c.others(leader)
		for _, n := range followers {
			n.journal.gate.Store(&gate)
		}
		release := time.AfterFunc(time.Minute, func() { close(gate) })
		for i := range 300 {
			leader.write(strconv.Itoa(i))
		}
		leader.kill()
		c.leaderOf(followers...)
		if !release.Stop() {
			t.Fatal("the cluster has waited for the followers' entry")
		}
		close(gate)
		if got := len(c.agree()); got != 301 {
			t.Errorf("%d entries", got)
		}
	})
}

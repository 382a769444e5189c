package consensus

import (
	"testing"
	"time"
)

// TestPausedLeaderStays pauses the leader for as long as it may.
func TestPausedLeaderStays(t *testing.T) {
	run(t, 3, func(t *testing.T, c *cluster) {
		leader := c.leader()
		term, changes := leader.Term(), c.others(leader)[0].leaders.Changes()
		for range 10 {
			leader.machine.Pause(pauseGrace)
			time.Sleep(pauseGrace + heartbeat)
			leader.write("after a pause")
		}
		if !leader.leadsIn(term) || c.others(leader)[0].leaders.Changes() != changes {
			t.Errorf("the term went from %d to %d, or a follower lost its leader", term, leader.Term())
		}
	})
}

// TestSilentLeaderIsReplaced checks that only a leader whose port is open gets the grace period.
func TestSilentLeaderIsReplaced(t *testing.T) {
	for name, fault := range map[string]struct {
		inject      func(*node)
		least, most time.Duration
	}{
		"machine lost":   {func(n *node) { n.bed.Process.LosePower() }, heartbeat / 2, 3 * heartbeat},
		"process frozen": {func(n *node) { n.machine.Pause(5 * time.Second) }, pauseGrace, pauseGrace + 3*heartbeat},
	} {
		t.Run(name, func(t *testing.T) {
			run(t, 3, func(t *testing.T, c *cluster) {
				old := c.leader()
				others, began := c.others(old), time.Now()
				fault.inject(old)
				until(t, "both give up on it", func() bool {
					for _, n := range others {
						if known, _ := n.leaders.Current(); string(known.ID) == old.id {
							return false
						}
					}
					return true
				})
				if took := time.Since(began); took < fault.least || took > fault.most+10*time.Millisecond {
					t.Errorf("after %v, want %v to %v", took, fault.least, fault.most)
				}
				c.leaderOf(others...)
				t.Logf("a new leader after %v", time.Since(began))
			})
		})
	}
}

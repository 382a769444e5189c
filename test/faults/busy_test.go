//go:build faults

package faults

import (
	"syscall"
	"testing"
	"time"

	"github.com/trivetdb/trivet/test/cluster"
)

// TestBusyMachine has each node in turn wait two seconds for a CPU, which is not the death of the leader. Nodes that
// do not see that elect again and again. The nodes are suspended, because how long they would wait beside busy
// processes depends on the kernel, and on what else runs.
func TestBusyMachine(t *testing.T) {
	bin := cluster.Build(t, "-tags", "failpoint")
	raised := busyElections(t, bin, "")
	fixed := busyElections(t, bin, "fixed-timeouts")
	if raised > 0 || fixed < 3 {
		t.Errorf("%d elections with timeouts that are raised, %d with fixed ones", raised, fixed)
	}
}

// busyElections returns how many elections a cluster holds in five rounds of pauses, after it has met two.
func busyElections(t *testing.T, bin, failpoint string) int {
	t.Setenv("TRIVET_FAILPOINT", failpoint)
	c := cluster.Of(t, bin, "--on-follower", "forward")
	for range 3 {
		c.Add("--bootstrap-expect", "3").Start()
	}
	c.Settled()
	var acked, unknown int
	pause := func(rounds int) (term int) {
		for i := range rounds * len(c.Nodes) {
			paused, other := c.Nodes[i%len(c.Nodes)], c.Nodes[(i+1)%len(c.Nodes)]
			conn := other.Client()
			paused.Suspend()
			resumed := make(chan struct{})
			time.AfterFunc(2*time.Second, func() { paused.Signal(syscall.SIGCONT); close(resumed) })
			switch err := conn.Incr(t.Context(), "n").Err(); {
			case err == nil:
				acked++
			case !notApplied(err):
				unknown++
			}
			<-resumed
			conn.Close()
		}
		return int(termOf(t, c.Settled()))
	}
	before := pause(2)
	elections := pause(5) - before
	t.Logf("failpoint %q: %d elections; %d writes acknowledged, %d of unknown outcome", failpoint, elections, acked, unknown)
	conn := c.Settled().Client()
	defer conn.Close()
	if n, err := conn.Get(t.Context(), "n").Int(); err != nil || n < acked || n > acked+unknown {
		t.Errorf("the counter is %d: %v", n, err)
	}
	for _, n := range c.Nodes {
		n.Kill()
	}
	return elections
}

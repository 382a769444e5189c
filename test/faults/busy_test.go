//go:build faults

package faults

import (
	"runtime"
	"testing"
	"time"

	"github.com/trivetdb/trivet/test/cluster"
)

// TestBusyMachine runs busy processes beside three nodes. A process waits long for its turn then, which is not the
// death of the leader. Nodes that do not see that elect again and again. How many processes that takes depends on
// the kernel and on what else runs, so their number is doubled until it happens.
func TestBusyMachine(t *testing.T) {
	bin := cluster.Build(t, "-tags", "failpoint")
	for each := 20; each <= 1280; each *= 2 {
		processes := each * runtime.NumCPU()
		fixed := busyElections(t, bin, "fixed-timeouts", processes)
		if fixed < 3 {
			continue
		}
		if raised := busyElections(t, bin, "", processes); raised > 3 || fixed <= 2*raised {
			t.Errorf("%d elections with timeouts that are raised, %d with fixed ones", raised, fixed)
		}
		return
	}
	t.Error("no load made nodes with fixed timeouts elect, so this test has shown nothing")
}

// busyElections writes to a cluster on a busy machine for half a minute, and returns how many elections there were.
func busyElections(t *testing.T, bin, failpoint string, processes int) int {
	t.Setenv("TRIVET_FAILPOINT", failpoint)
	c := cluster.Of(t, bin, "--on-follower", "forward")
	for range 3 {
		c.Add("--bootstrap-expect", "3").Start()
	}
	before := c.Settled()
	term := termOf(t, before)
	conn := c.Others(before)[0].Client()
	defer conn.Close()
	if err := conn.Set(t.Context(), "n", 0, 0).Err(); err != nil {
		t.Fatal(err)
	}

	free := cluster.Busy(t, processes)
	var acked, refused, unknown int
	var longest time.Duration
	for began := time.Now(); time.Since(began) < 30*time.Second; {
		sent := time.Now()
		err := conn.Incr(t.Context(), "n").Err()
		longest = max(longest, time.Since(sent))
		switch {
		case err == nil:
			acked++
		case notApplied(err):
			refused++
		default:
			unknown++
		}
	}
	free()
	elections := int(termOf(t, c.Settled()) - term)
	t.Logf("failpoint %q, %d processes: %d elections; %d writes acknowledged, %d refused, %d of unknown outcome, the longest took %v",
		failpoint, processes, elections, acked, refused, unknown, longest.Round(time.Millisecond))
	if n, err := conn.Get(t.Context(), "n").Int(); err != nil || n < acked || n > acked+unknown {
		t.Errorf("the counter is %d: %v", n, err)
	}
	for _, n := range c.Nodes {
		n.Kill()
	}
	return elections
}

package node

import (
	"strings"
	"testing"
	"time"

	"github.com/trivetdb/trivet/node/internal/consensus"
	"github.com/trivetdb/trivet/test/random"
)

// TestHandoverEnds asks a leader twice to hand over to a node that has not heard it
// for long, and then takes the leadership from it: when it leads again, it writes.
// With raft's own LeadershipTransfer it refuses every write from then on, in about
// every second round.
func TestHandoverEnds(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T) {
		c := startCluster(t, 3, nil)
		for range random.Size(1, 4) {
			leader := c.settled()
			deaf, third := c.others(leader)[0], c.others(leader)[1]
			c.net.Partition(leader.host, deaf.host)
			for end := time.Now().Add(4 * time.Second); time.Now().Before(end); time.Sleep(50 * time.Millisecond) {
				leader.must("INCR", "k") // the leader's pauses between its tries get long
			}
			for range 2 {
				if err := leader.Transfer(t.Context(), deaf.host); err == nil {
					t.Fatal("a node that the leader does not reach was made the leader")
				}
			}
			c.isolate(leader)
			until(t, "another leader", func() bool { return third.Leads() || deaf.Leads() })
			c.net.HealAll()
			c.lead(leader)
			leader.must("INCR", "k")
		}
		c.sameState()
	})
}

// TestHandover hands over to each node in turn under load, also to one that lacks
// much of the log: no write is refused, and a node that cannot lead is named.
func TestHandover(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T) {
		c := startCluster(t, 3, nil)
		stop := make(chan struct{})
		all, wait := increment(c.members, 2, stop)
		for range 3 {
			for _, m := range c.members {
				leader := c.settled()
				if m == leader {
					continue
				}
				c.isolate(m)
				time.Sleep(100 * time.Millisecond) // it lacks entries when it is asked
				c.net.HealAll()
				c.lead(m)
			}
		}
		close(stop)
		wait.Wait()
		acked := 0
		for _, in := range all {
			acked += len(in.replies)
			if len(in.strange)+len(in.failures) > 0 {
				t.Errorf("a client on %s saw %v %v", in.on.host, in.strange, in.failures)
			}
		}
		c.sameState()
		if value, err := c.settled().client().Get(t.Context(), "n").Int(); err != nil || value != acked {
			t.Errorf("the counter is %d, %v, after %d increments acknowledged", value, err, acked)
		}

		leader := c.settled()
		other := c.others(leader)[0]
		other.kill()
		if err := leader.Transfer(t.Context(), other.host); err == nil || !strings.Contains(err.Error(), "does not answer") {
			t.Errorf("a handover to a node that is down: %v", err)
		}
	})
}

// TestHandoverAfterRestart hands over to a node that was restarted since the leader last asked it to
// lead, or for its vote. The first try succeeds.
func TestHandoverAfterRestart(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T) {
		c := startCluster(t, 3, nil)
		c.raised()
		leader := c.settled()
		other := c.others(leader)[0]
		c.lead(other)
		c.lead(leader)
		other.stop()
		other.start()
		c.sameState()
		c.lead(other)
	})
}

// TestHandoverWaitsForEntry asks for a handover while an entry is in flight. On a slow disk one
// always is, and for longer than a heartbeat timeout. The handover waits for it until the disk
// counts as sick.
func TestHandoverWaitsForEntry(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T) {
		c := startCluster(t, 3, nil)
		leader := c.settled()
		defer leader.stopProposing()()
		began := time.Now()
		if err := leader.Transfer(t.Context(), ""); err == nil || !strings.Contains(err.Error(), "takes too long") {
			t.Errorf("the handover: %v", err)
		}
		took(t, "giving up", began, consensus.DiskTimeout, consensus.DiskTimeout+instant)
	})
}

// TestChangesWaitForSlowMembers has an operator's requests outlast a member that is silent for a few
// seconds. One that is down is not waited for.
func TestChangesWaitForSlowMembers(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T) {
		c := startCluster(t, 3, func(conf *Config) { conf.HeartbeatTimeout = 5 * time.Second })
		stall := func(m *member) {
			c.isolate(m)
			time.AfterFunc(2*time.Second, c.net.HealAll)
		}
		first := c.settled()
		second, third := c.others(first)[0], c.others(first)[1]
		stall(second)
		if err := first.Transfer(t.Context(), second.host); err != nil || c.settled() != second {
			t.Fatalf("transfer: %v", err)
		}
		third.kill()
		began := time.Now()
		if err := second.Transfer(t.Context(), third.host); err == nil {
			t.Error("a node that is down was made the leader")
		}
		took(t, "the refusal", began, 0, instant)
		stall(first)
		if err := second.Remove(t.Context(), third.host, true); err != nil {
			t.Errorf("removal: %v", err)
		}
	})
}

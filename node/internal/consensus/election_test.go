package consensus

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"
)

// TestCampaignDelays has two voters see the leader crash, with everything that they may know of each
// other. They never campaign at about the same time.
func TestCampaignDelays(t *testing.T) {
	seen := func(r rival, silent bool) []rival {
		if silent {
			r = rival{id: r.id, silent: true}
		}
		return []rival{r}
	}
	for _, index := range []uint64{9, 10, 11} {
		a, b := rival{id: "a", lastTerm: 3, lastIndex: 10}, rival{id: "b", lastTerm: 3, lastIndex: index}
		for _, silent := range [][2]bool{{false, false}, {false, true}, {true, false}, {true, true}} {
			waitA, waitB := campaignDelay(a, seen(b, silent[1])), campaignDelay(b, seen(a, silent[0]))
			if (waitA-waitB).Abs() < unknownDelay || min(waitA, waitB) > rivalDelay || silent == [2]bool{} && (waitA == 0) != (index <= 10) {
				t.Errorf("a at 10, b at %d, silent %v: a waits %v and b %v", index, silent, waitA, waitB)
			}
		}
	}
	if wait := campaignDelay(rival{id: "b"}, nil); wait != 0 {
		t.Errorf("without rivals: %v", wait)
	}
}

// TestCrashedLeaderIsReplacedAtOnce guards that Raft campaigns on an injected TimeoutNow, and that
// voters who have a leader vote then.
func TestCrashedLeaderIsReplacedAtOnce(t *testing.T) {
	run(t, 3, func(t *testing.T, c *cluster) {
		for range 3 {
			old := c.leader()
			term, began := old.Term(), time.Now()
			old.kill()
			next := c.leader()
			if took := time.Since(began); took > RivalTimeout || next.Term() != term+1 {
				t.Errorf("a new leader after %v and %d terms", took, next.Term()-term)
			}
			old.start()
			c.agree()
		}
	}, patient)
}

// TestRefusedByFirewall refuses one follower's calls to a living leader. It must not depose that
// leader, and must still take over quickly when the leader does crash.
func TestRefusedByFirewall(t *testing.T) {
	run(t, 3, func(t *testing.T, c *cluster) {
		leader := c.leader()
		term, walled := leader.Term(), c.others(leader)[0]
		walled.refuses.Store(&leader.bed.Addr)
		c.world.Net.Reset(walled.name(), leader.name())
		time.Sleep(5 * time.Second)
		if !leader.leadsIn(term) {
			t.Fatalf("the term went from %d to %d", term, leader.Term())
		}
		began := time.Now()
		leader.kill()
		if c.leader(); time.Since(began) > 3*RivalTimeout {
			t.Errorf("a new leader after %v", time.Since(began))
		}
	}, patient)
}

// TestCandidateForgetsLeader has a candidate hear from a leader of its term, and never again.
func TestCandidateForgetsLeader(t *testing.T) {
	run(t, 3, func(t *testing.T, c *cluster) {
		leader := c.leader()
		n := c.others(leader)[0]
		c.isolate(n)
		n.Campaign()
		time.Sleep(10 * time.Millisecond)
		synctest.Wait() // no time may pass from here, or the workaround could act first
		n.deliver(&raft.AppendEntriesRequest{RPCHeader: leader.header(), Term: n.Term()})
		synctest.Wait()
		if _, id := n.raft.LeaderWithID(); string(id) != leader.id || n.raft.State() != raft.Candidate {
			t.Fatalf("a %v with the leader %q: Raft may no longer need the workaround", n.raft.State(), id)
		}
		time.Sleep(2 * time.Second)
		if _, id := n.raft.LeaderWithID(); id != "" {
			t.Errorf("it still has the leader %s", id)
		}
		c.world.Net.HealAll()
		c.agree()
	}, patient)
}

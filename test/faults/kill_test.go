// Package faults kills, stops and replaces the nodes of a real cluster under
// load and checks every write that was acknowledged.
package faults

import (
	"context"
	"os"
	"syscall"
	"testing"
	"time"

	"github.com/trivetdb/trivet/test/cluster"
	"github.com/trivetdb/trivet/test/random"
)

// rounds is how often a fault is repeated.
var rounds = random.Size(2, 10)

// TestKillLeader kills the leader again and again under load. Clients of survivors
// see no error, unless the election outlasts leaderWait.
func TestKillLeader(t *testing.T) {
	together(t)
	c := cluster.Start(t, 3, "--on-follower", "forward")
	l := startLoad(t, c.Nodes, 4)
	for range rounds {
		l.work(c, 500*time.Millisecond)
		leader := c.Settled()
		l.mayFail(leader, true)
		leader.Kill()
		l.untilAck(c.Others(leader)...)
		leader.Start()
		c.Settled()
		l.back(leader)
	}
	l.finish(c)
}

// TestStopLeader stops the leader with SIGTERM under load. Even its own
// clients see no write of unknown outcome.
func TestStopLeader(t *testing.T) {
	together(t)
	c := cluster.Start(t, 3, "--on-follower", "forward")
	l := startLoad(t, c.Nodes, 4)
	for range rounds {
		l.work(c, 300*time.Millisecond)
		leader := c.Settled()
		l.mayFail(leader, true)
		leader.Signal(syscall.SIGTERM)
		l.untilAck(c.Others(leader)...)
		if status := leader.Stop(); status != 0 {
			t.Errorf("exit status %d", status)
		}
		leader.Start()
		c.Settled()
		l.back(leader)
	}
	l.finish(c)
}

// TestKillAll kills all nodes at once and starts them again, each time with the
// log in the other store.
func TestKillAll(t *testing.T) {
	together(t)
	c := cluster.Start(t, 3, "--on-follower", "forward")
	l := startLoad(t, c.Nodes, 4)
	for _, store := range []string{"bolt", "wal", "bolt"} {
		l.work(c, time.Second)
		for _, n := range c.Nodes {
			l.mayFail(n, true)
		}
		for _, n := range c.Nodes {
			n.Signal(syscall.SIGKILL)
		}
		for _, n := range c.Nodes {
			n.Kill()
			n.Start("--log-store", store)
		}
		c.Settled()
		l.back(c.Nodes...)
	}
	l.work(c, 300*time.Millisecond)
	l.finish(c)
}

// TestLostDisk deletes a node's data under load: it comes back as a new member
// in place of the old one, by itself.
func TestLostDisk(t *testing.T) {
	together(t)
	c := cluster.Start(t, 3, "--on-follower", "forward")
	l := startLoad(t, c.Nodes, 2)
	l.work(c, 300*time.Millisecond)
	for _, which := range []func() *cluster.Node{
		func() *cluster.Node { return c.Others(c.Settled())[0] }, // a follower
		c.Settled, // the leader
	} {
		lost := which()
		before := memberID(t, c, lost)
		l.mayFail(lost, true)
		lost.Kill()
		if err := os.RemoveAll(lost.Dir); err != nil {
			t.Fatal(err)
		}
		// The first node has only its own address to join, and waits many seconds until the others find it.
		lost.Start(random.Size([]string{"--join", c.Others(lost)[0].Gossip}, nil)...)
		c.Until("the node is a voter again, as a new member", 2*time.Minute, func(ctx context.Context) bool {
			s, err := c.Others(lost)[0].Status(ctx)
			if err != nil || len(s.Members) != 3 {
				return false
			}
			for _, m := range s.Members {
				if m.Name == lost.Name {
					return m.Voter && m.Alive && m.ID != before
				}
			}
			return false
		})
		c.Settled()
		l.back(lost)
	}
	l.work(c, 300*time.Millisecond)
	l.finish(c)
}

func memberID(t *testing.T, c *cluster.Cluster, n *cluster.Node) string {
	t.Helper()
	s, err := n.Status(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	return s.Node.ID
}

// TestGrowAndShrink goes from three nodes to five and back under load.
func TestGrowAndShrink(t *testing.T) {
	together(t)
	c := cluster.Start(t, 3, "--on-follower", "forward")
	l := startLoad(t, c.Nodes, 2)
	for range 2 {
		c.Add("--bootstrap-expect", "3").Start()
	}
	c.Until("five voters", 2*time.Minute, func(ctx context.Context) bool {
		s, err := c.Nodes[0].Status(ctx)
		voters := 0
		for _, m := range s.Members {
			if m.Voter && m.Alive {
				voters++
			}
		}
		return err == nil && voters == 5
	})
	c.Settled()
	l.untilAck(c.Nodes...)
	l.finish(c) // five are equal
	client := c.Leader().Client()
	if err := client.FlushAll(t.Context()).Err(); err != nil {
		t.Fatal(err)
	}
	client.Close()
	l = startLoad(t, c.Nodes[:3], 2)
	for _, n := range c.Nodes[3:] {
		n.Stop()
		if out, errs, status := cluster.Run(t, "members", "remove", n.Name, "--addr", c.Nodes[0].Redis); status != 0 {
			t.Fatalf("members remove: %s%s", out, errs)
		}
	}
	s, err := c.Leader().Status(t.Context())
	if err != nil || len(s.Members) != 3 {
		t.Fatalf("%d members, %v", len(s.Members), err)
	}
	// With two of three gone the last two must stay.
	l.mayFail(c.Nodes[2], true)
	c.Nodes[2].Kill()
	_, errs, status := cluster.Run(t, "members", "remove", c.Nodes[1].Name, "--addr", c.Nodes[0].Redis)
	if status == 0 {
		t.Error("a member that the quorum needs was removed")
	}
	t.Logf("refused: %s", errs)
	c.Nodes[2].Start()
	c.Settled()
	l.back(c.Nodes[2])
	l.finish(c)
}

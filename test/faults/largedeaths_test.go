//go:build long && servers

package faults

import (
	"context"
	"os"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/trivetdb/trivet/test/cluster"
)

// large returns a value of 40 MB that differs from others.
func large(mark byte) string { return strings.Repeat(string(mark)+"123456789abcdef", 40<<20/16) }

// holds fails the test unless all nodes have one of the values.
func holds(t *testing.T, c *cluster.Cluster, key string, values ...string) {
	t.Helper()
	c.Settled()
	for _, n := range c.Nodes {
		conn := patient(n)
		got, err := conn.Get(t.Context(), key).Result()
		if conn.Close(); err != nil || !slices.Contains(values, got) {
			t.Errorf("%s at %s: %d bytes that begin with %.10q, %v", key, n.Name, len(got), got, err)
		}
	}
}

// killDuringSet sends a value to a node, kills the victim once some parts are in the log, and starts it
// again after the reply, whose error it returns. If the whole value was quicker than the test, it tries again.
func killDuringSet(t *testing.T, c *cluster.Cluster, victim, asked *cluster.Node, value string) error {
	t.Helper()
	const some, most = 20, 100 // log entries, of the 320 that 40 MB take
	conn := patient(asked)
	defer conn.Close()
	applied := func() uint64 {
		s, err := asked.Status(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		return s.Node.Applied
	}
	for end := time.Now().Add(cluster.Patience); time.Now().Before(end); {
		before, done := applied(), make(chan error, 1)
		go func() { done <- conn.Set(t.Context(), "k", value, 0).Err() }()
		var parts uint64
		c.Until("some parts", time.Minute, func(context.Context) bool { parts = applied() - before; return parts >= some })
		if parts <= most {
			victim.Kill()
			defer victim.Start()
			return <-done
		}
		if err := <-done; err != nil {
			t.Fatalf("without a fault: %v", err)
		}
	}
	t.Fatal("the value always came before the fault")
	return nil
}

// TestLargeDeaths kills the leader and the node that was asked while a large value is on
// its way, then all nodes, and has a new node fetch all from the others.
func TestLargeDeaths(t *testing.T) {
	c := cluster.Start(t, 3, "--on-follower", "forward")
	leader := c.Settled()
	asked := c.Others(leader)[0]
	c.Leveled()
	first, second := large('a'), large('b')
	if err := killDuringSet(t, c, leader, asked, first); err != nil {
		t.Errorf("while the leader died: %v", err)
	}
	holds(t, c, "k", first)

	if killDuringSet(t, c, asked, asked, second) == nil {
		t.Error("a node that was killed has answered")
	}
	holds(t, c, "k", first, second)

	for _, n := range c.Nodes[1:] { // the first one has only its log
		conn := patient(n)
		if err := conn.Do(t.Context(), "SAVE").Err(); err != nil {
			t.Error(err)
		}
		conn.Close()
	}
	for _, n := range c.Nodes {
		n.Signal(syscall.SIGKILL)
	}
	for _, n := range c.Nodes {
		n.Kill()
		n.Start()
	}
	holds(t, c, "k", first, second)
	for _, n := range c.Nodes {
		if log, err := os.ReadFile(n.Log); err != nil || strings.Contains(string(log), "the data is damaged") {
			t.Errorf("%s takes what a kill left for damaged: %v", n.Name, err)
		}
	}

	fresh := c.Others(c.Settled())[0]
	fresh.Kill()
	if err := os.RemoveAll(fresh.Dir); err != nil {
		t.Fatal(err)
	}
	fresh.Start()
	holds(t, c, "k", first, second)
	c.SameState()
}

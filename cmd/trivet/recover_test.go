package main

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/trivetdb/trivet/test/cluster"
)

// logged reports whether a node has logged a text.
func logged(n *cluster.Node, text string) bool {
	b, _ := os.ReadFile(n.Log)
	return strings.Contains(string(b), text)
}

// TestRecover loses two nodes of three for good, and goes on with the third.
func TestRecover(t *testing.T) {
	t.Parallel()
	for _, kind := range []string{"bolt", "wal"} {
		t.Run(kind, func(t *testing.T) { testRecover(t, kind) })
	}
}

func testRecover(t *testing.T, kind string) {
	t.Parallel()
	c := cluster.New(t, "--log-store", kind, "--on-follower", "forward", "--bootstrap-expect", "3", "--recover", "n1:first")
	for range 3 {
		c.Add().Start()
	}
	writeKeys(t, c.Settled(), "a", 200)
	c.Settled()
	left, back, lost := c.Nodes[0], c.Nodes[1], c.Nodes[2]
	for _, n := range c.Nodes {
		n.Kill()
	}
	os.RemoveAll(lost.Dir)
	// The token of the first start was noted when there was nothing to recover.
	left.Start()
	c.Until("the old token does nothing", cluster.Patience, func(context.Context) bool {
		return logged(left, "this recovery has already run")
	})
	left.Kill()
	left.Arg("--recover", "n1:second")
	left.Start()
	if got := c.Leader(); got != left {
		t.Fatalf("%s leads", got.Name)
	}
	holds := func(n *cluster.Node) {
		t.Helper()
		conn := n.Client()
		defer conn.Close()
		if got, err := conn.LLen(t.Context(), "alist").Result(); err != nil || got != 200 {
			t.Errorf("%s: %d elements, %v", n.Name, got, err)
		}
	}
	holds(left)
	writeKeys(t, left, "alone", 20)

	back.Start() // with its old disk
	c.Until("the node of the old cluster exits, and says what to do", time.Minute, func(context.Context) bool {
		return !back.Running() && logged(back, "Remove this node's data directory")
	})
	writeKeys(t, left, "undisturbed", 20)
	if s, err := left.Status(t.Context()); err != nil || s.Node.Role != "leader" || len(s.Members) != 1 {
		t.Errorf("%d members, the node is %s, %v", len(s.Members), s.Node.Role, err)
	}
	back.Kill()
	os.RemoveAll(back.Dir)
	back.Start()
	lost.Start()
	c.Settled()
	for i, n := range c.Nodes {
		writeKeys(t, n, fmt.Sprint("three", i), 20)
		holds(n)
	}
	c.Settled()
	c.SameState()

	left.Stop()
	left.Start() // with the same token
	c.Settled()
	if s, err := left.Status(t.Context()); err != nil || len(s.Members) != 3 {
		t.Errorf("%d members, %v", len(s.Members), err)
	}
	writeKeys(t, left, "last", 20)
	c.Settled()
	c.SameState()
}

// A copy of a data directory from when its node was the only voter elects itself. It must not go on beside the real cluster.
func TestCopyOfOnlyVoter(t *testing.T) {
	t.Parallel()
	c := cluster.New(t, "--on-follower", "forward")
	first := c.Add("--bootstrap-expect", "1")
	first.Start()
	c.Settled()
	first.Stop()
	old := t.TempDir() + "/old"
	if out, err := exec.Command("cp", "-a", first.Dir, old).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	first.Start()
	c.Add().Start()
	c.Add().Start()
	writeKeys(t, c.Settled(), "a", 200)
	for range 60 {
		writeKeys(t, first, "b", 1)
	}
	c.Settled()
	for _, n := range c.Nodes {
		n.Kill()
	}
	first.Arg("--data", old)
	first.Arg("--join", c.Nodes[1].Gossip)
	first.Start()
	c.Leader()
	for range 30 { // entries of the same term, at the indexes at which the others joined
		writeKeys(t, first, "alone", 1)
	}
	c.Nodes[1].Start() // has no leader without the third, so it asks the copy to admit it
	c.Until("the copy answers a member", cluster.Patience, func(context.Context) bool {
		return logged(c.Nodes[1], "lacks committed writes") || logged(c.Nodes[1], "has lost committed writes")
	})
	if logged(c.Nodes[1], "has lost committed writes") {
		t.Fatal("a member has given up its data for the copy's")
	}
	c.Nodes[2].Start()
	var kept []string
	c.Until("the copy is replaced", cluster.Patience, func(ctx context.Context) bool {
		s, err := first.Status(ctx)
		kept, _ = filepath.Glob(filepath.Join(old, "dropped-*.backup"))
		return err == nil && len(s.Members) == 3 && len(kept) == 1
	})
	c.Settled()
	c.SameState()
	conn := first.Client()
	defer conn.Close()
	if got, err := conn.LLen(t.Context(), "alist").Result(); err != nil || got != 200 {
		t.Errorf("%d elements, %v", got, err)
	}
	if out, errs, status := cluster.Run(t, "backup", "--verify", kept[0]); status != 0 {
		t.Errorf("what the copy accepted is not kept: %s%s", out, errs)
	}
}

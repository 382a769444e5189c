//go:build servers || faults

package faults

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/trivetdb/trivet/test/cluster"
)

// copyOf returns a copy of a node's data directory.
func copyOf(t *testing.T, n *cluster.Node) string {
	dir := filepath.Join(t.TempDir(), "copy")
	if out, err := exec.Command("cp", "-R", n.Dir, dir).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	return dir
}

// TestCopiedDirectory starts a follower's old data directory, first beside the current one and then in its place.
func TestCopiedDirectory(t *testing.T) {
	c := cluster.Start(t, 3, "--on-follower", "forward")
	current := c.Others(c.Settled())[0]
	current.Stop()
	beside, instead := copyOf(t, current), copyOf(t, current)
	push := func(n *cluster.Node, from, to int64) {
		t.Helper()
		client := n.Client()
		defer client.Close()
		c.Until("it serves", cluster.Patience, func(ctx context.Context) bool { return client.LLen(ctx, "q").Err() == nil })
		for want := from; want <= to; want++ {
			if got, err := client.RPush(t.Context(), "q", want).Result(); got != want {
				t.Fatalf("push number %d returns %d, %v", want, got, err)
			}
		}
	}
	current.Start()
	push(current, 1, 3)
	time.Sleep(2 * time.Second) // processes are told apart by the second in which they start

	old := c.Add("--name", current.Name, "--data", beside, "--join", c.Leader().Gossip)
	old.Start()
	c.Until("the later process ends", cluster.Patience, func(context.Context) bool { return !old.Running() })
	if log, _ := os.ReadFile(old.Log); !strings.Contains(string(log), "on a copy of this data directory") || !current.Running() {
		t.Fatalf("the earlier process runs: %t; the later one says:\n%s", current.Running(), log)
	}

	current.Stop()
	current.Start("--data", instead)
	push(current, 4, 9)
}

// TestCopyOfFrozenNode moves a follower whose machine hangs, and later wakes.
func TestCopyOfFrozenNode(t *testing.T) {
	for _, both := range []bool{true, false} {
		c := cluster.Start(t, 3, "--on-follower", "forward")
		leader := c.Settled()
		frozen := c.Others(leader)[0]
		frozen.Suspend()
		dir := copyOf(t, frozen)
		writes := func(n *cluster.Node) func(context.Context) bool {
			return func(ctx context.Context) bool {
				client := n.Client()
				defer client.Close()
				return client.Incr(ctx, "n").Err() == nil
			}
		}
		moved := c.Add("--name", frozen.Name, "--data", dir, "--join", leader.Gossip)
		moved.Start()
		c.Until("the copy takes writes", cluster.Patience, writes(moved))
		if !both {
			moved.Stop()
		}
		frozen.Signal(syscall.SIGCONT)
		if both {
			c.Until("the outdated process ends", cluster.Patience, func(context.Context) bool { return !frozen.Running() })
			c.Until("the copy still takes writes", cluster.Patience, writes(moved))
		} else {
			c.Until("the woken node takes writes", cluster.Patience, writes(frozen))
		}
	}
}

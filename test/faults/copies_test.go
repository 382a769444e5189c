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

func isRefused(n *cluster.Node) func(context.Context) bool {
	return func(context.Context) bool {
		log, _ := os.ReadFile(n.Log)
		return strings.Contains(string(log), "so this data directory is a copy")
	}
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

	old := c.Add("--name", current.Name, "--data", beside, "--join", c.Leader().Gossip)
	old.Start()
	c.Until("the copy is refused", cluster.Patience, isRefused(old))
	push(current, 4, 6)
	old.Stop()

	current.Stop()
	current.Start("--data", instead)
	push(current, 7, 9)
}

// TestCopyOfFrozenNode copies a follower whose machine hangs. The copy gets its place only once a member's --join names it.
func TestCopyOfFrozenNode(t *testing.T) {
	c := cluster.Start(t, 3)
	leader := c.Settled()
	frozen, other := c.Others(leader)[0], c.Others(leader)[1]
	frozen.Suspend()
	moved := c.Add("--name", frozen.Name, "--data", copyOf(t, frozen), "--join", leader.Gossip)
	writes := func(ctx context.Context) bool {
		client := moved.Client()
		defer client.Close()
		return client.Incr(ctx, "n").Err() == nil
	}
	moved.Start()
	c.Until("the copy is refused", cluster.Patience, isRefused(moved))

	other.Stop()
	other.Start("--join", leader.Gossip+","+moved.Gossip)
	c.Until("the copy takes writes", cluster.Patience, writes)

	frozen.Signal(syscall.SIGCONT)
	for range 100 {
		c.Until("the copy still takes writes", cluster.Patience, writes)
	}
	log, err := os.ReadFile(leader.Log)
	if moves := strings.Count(string(log), "a member has a new address"); err != nil || moves > 1 {
		t.Errorf("the member has moved %d times: %v", moves, err)
	}
}

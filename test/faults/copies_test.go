//go:build servers || faults

package faults

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/trivetdb/trivet/test/cluster"
)

// TestCopiedDirectory starts a follower's old data directory, first beside the current one and then in its place.
func TestCopiedDirectory(t *testing.T) {
	c := cluster.Start(t, 3, "--on-follower", "forward")
	current := c.Others(c.Settled())[0]
	current.Stop()
	beside, instead := filepath.Join(t.TempDir(), "copy"), filepath.Join(t.TempDir(), "copy")
	for _, dir := range []string{beside, instead} {
		if err := os.CopyFS(dir, os.DirFS(current.Dir)); err != nil {
			t.Fatal(err)
		}
	}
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

//go:build servers

package wire

import (
	"context"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/trivetdb/trivet/test/cluster"
)

// A pause lasts as long as other nodes have it too, and ends at a node that has missed CLIENT UNPAUSE.
func TestPauseEndsOnEveryNode(t *testing.T) {
	t.Parallel()
	c := cluster.Start(t, 3, "--on-follower", "forward")
	leader := c.Settled()
	stalled := c.Others(leader)[0]
	op, late := leader.Client(), stalled.Client()
	defer op.Close()
	defer late.Close()
	info := func(ctx context.Context, line string) bool {
		return strings.Contains(late.Info(ctx, "clients").Val(), line)
	}
	c.Until("all nodes are paused", cluster.Patience, func(ctx context.Context) bool {
		op.Do(ctx, "CLIENT", "PAUSE", 3600_000, "WRITE")
		return info(ctx, "unpaused_nodes:0")
	})
	time.Sleep(3 * time.Second)
	if !info(t.Context(), "paused_actions:write") {
		t.Fatal("the pause has ended by itself")
	}

	stalled.Suspend()
	time.Sleep(4 * time.Second) // until the others give up their connections to it
	if err := op.Do(t.Context(), "CLIENT", "UNPAUSE").Err(); err != nil {
		t.Fatal(err)
	}
	time.Sleep(2 * time.Second)
	stalled.Signal(syscall.SIGCONT)
	c.Until("the node ends its pause", cluster.Patience, func(ctx context.Context) bool { return info(ctx, "paused_actions:none") })
}

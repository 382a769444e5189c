//go:build faults

package faults

import (
	"context"
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/trivetdb/trivet/test/cluster"
	"github.com/trivetdb/trivet/test/older"
)

// TestVersionsTooOld tries a rolling upgrade from each release before f45931dc. The node says why it
// cannot take part, and goes back. Then all nodes are upgraded together, and have all writes.
func TestVersionsTooOld(t *testing.T) {
	older.EachStopped(t, func(t *testing.T, before older.Release) {
		old := before.Build(t, "cmd/trivet")
		help, err := exec.Command(old, "serve", "--help").CombinedOutput()
		if err != nil {
			t.Fatalf("serve --help: %v\n%s", err, help)
		}
		knowsSecrets := strings.Contains(string(help), "--peer-secret")
		c := cluster.New(t, "--bootstrap-expect", "3", "--on-follower", "forward")
		for range voters {
			n := c.Add()
			n.Program = old
			if !knowsSecrets {
				n.Drop("--peer-secret")
			}
			n.Start()
		}
		c.Until("the release has raised its level", cluster.Patience, func(ctx context.Context) bool {
			s, err := c.Settled().Status(ctx)
			return err == nil && s.Node.Level == s.Node.NewestLevel
		})
		mustDo(t, c.Leader(), "RPUSH", "jobs", "before")
		first := c.Others(c.Settled())[0]

		first.Stop()
		first.Program = ""
		first.Start()
		c.Until("the upgraded node says why it is alone", cluster.Patience, func(context.Context) bool {
			log, _ := os.ReadFile(first.Log)
			return strings.Contains(string(log), "too old for a rolling upgrade")
		})
		mustDo(t, c.Others(first)[0], "RPUSH", "jobs", "meanwhile")
		first.Stop()
		first.Program = old
		first.Start()
		c.Settled()

		for _, n := range c.Nodes {
			n.Stop()
		}
		for _, n := range c.Nodes {
			n.Program = ""
			n.Start()
		}
		c.Leveled()
		c.SameState()
		if got := mustDo(t, first, "LRANGE", "jobs", 0, -1); got != "[before meanwhile]" {
			t.Errorf("the queue has %s", got)
		}
	})
}

//go:build history

package promises

import (
	"bytes"
	"context"
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/trivetdb/trivet/test/cluster"
)

// output runs a program, which has to succeed, and returns what it prints.
func output(t *testing.T, dir, program string, args ...string) string {
	t.Helper()
	var errs bytes.Buffer
	cmd := exec.CommandContext(t.Context(), program, args...)
	cmd.Dir, cmd.Stderr = dir, &errs
	cmd.Env = append(os.Environ(), "GOFLAGS="+os.Getenv("GOFLAGS")+" -buildvcs=false")
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%s %s: %v\n%s%s", program, strings.Join(args, " "), err, out, &errs)
	}
	return string(out)
}

// startNode starts a cluster of one, and waits until it has the newest level that it knows.
func startNode(t *testing.T, program string, flags ...string) *cluster.Node {
	t.Helper()
	return startThrough(t, nil, program, flags...)
}

// startThrough is startNode with a command that runs the program; see cluster.Node.Through.
func startThrough(t *testing.T, through []string, program string, flags ...string) *cluster.Node {
	t.Helper()
	c := cluster.Of(t, program, flags...)
	n := c.Add("--bootstrap-expect", "1")
	n.Through = through
	n.Drop("--peer-secret") // which the first release does not know
	n.Start()
	c.Until("the node leads at its newest level", cluster.Patience, func(ctx context.Context) bool {
		if !n.Running() {
			t.Fatalf("the node has ended: %s", n.Ended())
		}
		s, err := n.Status(ctx)
		return err == nil && s.Node.Role == "leader" && s.Node.Level == s.Node.NewestLevel
	})
	return n
}

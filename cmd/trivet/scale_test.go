package main

import (
	"context"
	"io"
	"strings"
	"testing"
	"time"

	"github.com/trivetdb/trivet/test/cluster"
)

// TestMembersCheck asks real nodes whether a StatefulSet may be scaled down.
func TestMembersCheck(t *testing.T) {
	t.Parallel()
	c := cluster.New(t)
	for _, name := range []string{"set-0", "set-1", "set-2"} {
		n := c.Add("--bootstrap-expect", "3", "--name", name)
		n.Name = name
		n.Start()
	}
	addr := c.Settled().Redis
	for _, replicas := range []string{"2", "3", "5"} {
		if out := mustCall(t, "members", "check", "set", replicas, "--addr", addr); out != "" {
			t.Errorf("to %s: %q", replicas, out)
		}
	}
	// Waiting cannot help here, so it must not wait for its timeout.
	ctx, cancel := context.WithTimeout(t.Context(), cluster.Patience)
	defer cancel()
	err := run(ctx, []string{"members", "check", "set", "1", "--timeout", "1h", "--addr", addr}, io.Discard)
	const want = "set-1, set-2 would stop at once, and of the 3 voters 1 would be left; a quorum needs 2"
	if err == nil || !strings.Contains(err.Error(), want) || ctx.Err() != nil {
		t.Errorf("to 1: %v (%v), want %q", err, ctx.Err(), want)
	}
	c.Nodes[0].Stop()
	c.Until("set-0 is missed", cluster.Patience, func(context.Context) bool {
		return strings.Contains(mustCall(t, "members", "list", "--addr", c.Nodes[1].Redis), "unreachable")
	})
	failsWith(t, "(set-0 does not)", "members", "check", "set", "2", "--timeout", "2s", "--addr", c.Nodes[1].Redis)
	mustCall(t, "members", "check", "set", "3", "--addr", c.Nodes[1].Redis)

	// It waits for one that is back soon.
	done := make(chan error)
	go func() {
		_, err := call(t, "members", "check", "set", "2", "--timeout", "1m", "--addr", c.Nodes[1].Redis)
		done <- err
	}()
	c.Nodes[0].Start()
	if err := <-done; err != nil {
		t.Errorf("once it is back: %v", err)
	}
	for _, n := range c.Nodes {
		n.Stop()
	}
	_, err = call(t, "members", "check", "set", "3", "--timeout", "1s", "--addr", addr)
	if err == nil || !strings.Contains(err.Error(), "cannot check with the cluster whether") || !strings.Contains(err.Error(), "--no-hooks") || !strings.Contains(err.Error(), "scaleDown.check=false") {
		t.Errorf("without a node: %v", err)
	}
}

// TestMembersCheckOutside does not take a node without a cluster for one that has
// nothing to lose.
func TestMembersCheckOutside(t *testing.T) {
	t.Parallel()
	c := cluster.New(t)
	n := c.Add("--bootstrap-expect", "3", "--name", "set-0")
	n.Start()
	c.Until("it answers", cluster.Patience, func(ctx context.Context) bool { _, err := n.Status(ctx); return err == nil })
	failsWith(t, "is in no cluster", "members", "check", "set", "1", "--timeout", "1s", "--addr", n.Redis)
	for _, args := range [][]string{{"members", "check", "set"}, {"members", "check", "set", "0"}, {"members", "check", "set", "x"}} {
		if _, err := call(t, args...); err == nil {
			t.Errorf("%q was accepted", args)
		}
	}
}

// TestTrim takes out the members of a StatefulSet that was scaled down: not
// before they stop, and not where the quorum would go with them.
func TestTrim(t *testing.T) {
	t.Parallel()
	c := cluster.Start(t, 3) // n1, n2, n3
	addr := c.Settled().Redis
	for _, name := range []string{"set-3", "set-4"} {
		n := c.Add("--bootstrap-expect", "3", "--name", name)
		n.Name = name
		n.Start()
	}
	c.Until("all five vote", time.Minute, func(context.Context) bool {
		return strings.Count(mustCall(t, "members", "list", "--addr", addr), " yes ") == 5
	})
	failsWith(t, "still running, so not removed: set-3, set-4", "members", "trim", "set", "3", "--timeout", "2s", "--addr", addr)
	if out := mustCall(t, "members", "trim", "set", "5", "--addr", addr); out != "" {
		t.Errorf("nothing to do: %q", out)
	}
	c.Nodes[3].Stop()
	c.Nodes[4].Stop()
	out := mustCall(t, "members", "trim", "set", "3", "--timeout", "1m", "--addr", addr)
	if !strings.Contains(out, "removed set-3\n") || !strings.Contains(out, "removed set-4\n") {
		t.Errorf("got %q", out)
	}
	if list := mustCall(t, "members", "list", "--addr", c.Leader().Redis); strings.Contains(list, "set-") || strings.Count(list, " yes ") != 3 {
		t.Errorf("left:\n%s", list)
	}
	// Down to two, which a person would be asked about.
	n := c.Add("--bootstrap-expect", "3", "--name", "set-5")
	n.Name = "set-5"
	n.Start()
	c.Until("it votes", time.Minute, func(context.Context) bool {
		return strings.Count(mustCall(t, "members", "list", "--addr", addr), " yes ") == 4
	})
	c.Nodes = append(c.Nodes[:3], n)
	gone := c.Others(c.Settled())[0]
	gone.Stop()
	left := c.Others(gone)
	addr = left[0].Redis
	mustCall(t, "members", "remove", gone.Name, "--addr", addr)
	n.Stop()
	if out := mustCall(t, "members", "trim", "set", "3", "--timeout", "1m", "--addr", addr); out != "removed set-5\n" {
		t.Errorf("got %q", out)
	}
	if list := mustCall(t, "members", "list", "--addr", addr); strings.Count(list, " yes ") != 2 {
		t.Errorf("left:\n%s", list)
	}
}

func TestTrimArguments(t *testing.T) {
	for _, args := range [][]string{{"members", "trim", "set"}, {"members", "trim", "set", "many"}, {"members", "trim", "set", "0"}} {
		if _, err := call(t, args...); err == nil {
			t.Errorf("%q was accepted", args)
		}
	}
}

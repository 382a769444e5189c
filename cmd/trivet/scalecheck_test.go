package main

import (
	"context"
	"io"
	"strings"
	"testing"

	"github.com/trivetdb/trivet/node/server"
	"github.com/trivetdb/trivet/test/cluster"
)

// TestScaleDanger counts the voters that a quorum needs once all surplus pods have
// stopped at once.
func TestScaleDanger(t *testing.T) {
	for _, c := range []struct {
		members  string // one letter each: Voter, Learner, Dead voter, from set-0 on
		replicas int
		want     string // "" for none, "never", or "now": as long as some do not answer
	}{
		{"VVV", 3, ""}, {"VVV", 5, ""}, {"VVV", 2, ""}, {"VVV", 1, "never"},
		{"VVVVV", 3, ""}, {"VVVVV", 2, "never"}, {"VVVVV", 1, "never"}, {"VV", 1, "never"}, {"V", 1, ""},
		{"VVVVVVVVV", 5, ""}, {"VVVVVVVVV", 3, "never"},
		{"DVVVV", 3, "now"}, {"VVVDD", 3, ""}, {"VVVVD", 3, ""}, {"VDVVL", 4, ""},
		{"VLL", 1, ""}, {"VVLLL", 2, ""},
		{"DDV", 3, ""}, {"VDD", 3, ""}, // nothing goes, so nothing is to be lost
		{"VDD", 1, "never"},
	} {
		var members []server.Member
		for i, kind := range c.members {
			name := "set-" + string(rune('0'+i))
			members = append(members, server.Member{Name: name, Voter: kind != 'L', Alive: kind != 'D'})
		}
		got := ""
		if d := scaleDanger(members, "set", c.replicas); d != nil {
			got = "now"
			if d.always {
				got = "never"
			}
		}
		if got != c.want {
			t.Errorf("%s to %d: %q, want %q", c.members, c.replicas, got, c.want)
		}
	}
	// A member that is none of the set's stays.
	if d := scaleDanger([]server.Member{{Name: "set-0", Voter: true, Alive: true}, {Name: "x", Voter: true, Alive: true}, {Name: "set-1", Voter: true, Alive: true}}, "set", 1); d != nil {
		t.Error(d)
	}
	d := scaleDanger([]server.Member{{Name: "set-0", Voter: true}, {Name: "set-1", Voter: true, Alive: true}, {Name: "set-2", Voter: true, Alive: true}}, "set", 2)
	if want := "set-2 would stop at once, and of the 3 voters 1 would be left that answers (set-0 does not); a quorum takes 2"; d == nil || !strings.Contains(d.Error(), want) {
		t.Errorf("got %v, want %q", d, want)
	}
}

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
	const want = "set-1, set-2 would stop at once, and of the 3 voters 1 would be left; a quorum takes 2"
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
	if err == nil || !strings.Contains(err.Error(), "cannot be asked whether") || !strings.Contains(err.Error(), "--no-hooks") || !strings.Contains(err.Error(), "scaleDown.check=false") {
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

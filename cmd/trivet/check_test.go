package main

import (
	"strconv"
	"strings"
	"testing"

	"github.com/trivetdb/trivet/cmd/trivet/internal/admin"
	"github.com/trivetdb/trivet/test/cluster"
)

// TestCheck writes and reads through all nodes, with forwarding and redirects,
// and tells which address does not work.
func TestCheck(t *testing.T) {
	t.Parallel()
	for _, mode := range []string{"forward", "redirect"} {
		t.Run(mode, func(t *testing.T) { testCheck(t, mode) })
	}
}

func testCheck(t *testing.T, mode string) {
	t.Parallel()
	c := cluster.Steady(t, 3, "--on-follower", mode)
	leader := c.Settled()
	var addrs []string
	for _, n := range c.Nodes {
		addrs = append(addrs, n.Redis)
	}
	table := mustCall(t, "check", "--addr", strings.Join(addrs, ","))
	for _, n := range c.Nodes {
		want := n.Redis + " ok ok " + n.Redis
		if mode == "redirect" {
			want = n.Redis + " ok ok " + leader.Redis
		}
		if got := strings.Join(row(t, table, n.Redis), " "); got != want {
			t.Errorf("%s: %q, want %q", mode, got, want)
		}
	}
	if ttl := leader.Client().TTL(t.Context(), keyOf(t, leader)).Val(); ttl <= 0 || ttl > admin.ProbeTTL {
		t.Errorf("%s: keys live for %v", mode, ttl)
	}
	c.Others(leader)[0].Kill()
	gone := c.Others(leader)[0].Redis
	out, err := call(t, "check", "--addr", strings.Join(addrs, ","))
	if err == nil || !strings.Contains(err.Error(), "write through "+gone) || !strings.Contains(err.Error(), "read through "+gone) {
		t.Errorf("%s: %v", mode, err)
	}
	if f := strings.Join(row(t, out, gone), " "); f != gone+" FAILED FAILED -" {
		t.Errorf("%s: %q", mode, f)
	}
	if f := strings.Join(row(t, out, leader.Redis), " "); f != leader.Redis+" ok ok "+leader.Redis {
		t.Errorf("%s: %q", mode, f)
	}
}

// A full cluster still accepts small keys that expire.
func TestCheckWhenFull(t *testing.T) {
	t.Parallel()
	c := cluster.New(t)
	n := c.Add("--bootstrap-expect", "1")
	n.Through = []string{"env", "GOMEMLIMIT=128MiB"}
	n.Start()
	c.Leveled()
	conn := n.Client()
	defer conn.Close()
	for i := 0; conn.Set(t.Context(), strconv.Itoa(i)+strings.Repeat("k", 60<<10), "", 0).Err() == nil; i++ {
		if i > 10_000 {
			t.Fatal("the memory does not fill up")
		}
	}
	out, err := call(t, "check", "--addr", n.Redis)
	if err == nil || !strings.Contains(err.Error(), "OOM") || !strings.Contains(out, "FAILED") {
		t.Errorf("%s%v", out, err)
	}
	reports(t, c, 1, "pinned data have reached their memory limit", "status")
	leaderShows(t, c, `trivet_producers_refused{reason="pinned-memory"} 1`)
}

// keyOf returns the key of a check.
func keyOf(t *testing.T, n *cluster.Node) string {
	t.Helper()
	conn := n.Client()
	defer conn.Close()
	keys, err := conn.Keys(t.Context(), "trivet:check:*").Result()
	if err != nil || len(keys) != 3 {
		t.Fatalf("keys %q, %v", keys, err)
	}
	return keys[0]
}

package main

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/trivetdb/trivet/node/server"
	"github.com/trivetdb/trivet/test/cluster"
)

// row returns the line of a table that begins with name, in fields.
func row(t *testing.T, table, name string) []string {
	t.Helper()
	for line := range strings.Lines(table) {
		if f := strings.Fields(line); len(f) > 0 && f[0] == name {
			return f
		}
	}
	t.Fatalf("no %s in:\n%s", name, table)
	return nil
}

// whenAllAnswer runs a command that shows the members, until none of them is too slow to be shown. A
// node waits only half a second for the others.
func whenAllAnswer(t *testing.T, c *cluster.Cluster, args ...string) (out string) {
	t.Helper()
	c.With(t).Until("all members answer", cluster.Patience, func(context.Context) bool {
		var err error
		out, err = call(t, args...)
		late := strings.Contains(out, "unreachable") || err != nil && strings.Contains(err.Error(), "does not answer")
		if err != nil && !late {
			t.Fatalf("trivet %s: %v", strings.Join(args, " "), err)
		}
		return !late
	})
	return out
}

// TestCluster shows and changes a real cluster.
func TestCluster(t *testing.T) {
	t.Parallel()
	c := cluster.Steady(t, 3)
	leader := c.Settled()
	ctx := t.Context()
	client := leader.Client()
	defer client.Close()
	if err := client.Set(ctx, "k", "v", 0).Err(); err != nil {
		t.Fatal(err)
	}
	c.Settled()
	t.Run("status", func(t *testing.T) { testStatus(t, c, leader) })
	t.Run("transfer", func(t *testing.T) { testTransfer(t, c) })
	t.Run("members", func(t *testing.T) { testMembers(t, c) })
	t.Run("remove surely", func(t *testing.T) { testRemoveSurely(t, c) })
	t.Run("unreachable", func(t *testing.T) { testUnreachable(t, c) })
}

func testStatus(t *testing.T, c *cluster.Cluster, leader *cluster.Node) {
	newest := row(t, whenAllAnswer(t, c, "status", "--addr", leader.Redis), leader.Name)[6]
	if newest == "0" {
		t.Errorf("the leader knows level %s", newest)
	}
	c.Leveled()
	for _, asked := range c.Nodes {
		var table, list string
		c.Until("no entry is applied between two looks", cluster.Patience, func(context.Context) bool {
			applied := func() uint64 { s, _ := leader.Status(t.Context()); return s.Node.Applied }
			before := applied()
			c.Settled()
			table = whenAllAnswer(t, c, "status", "--addr", asked.Redis, "--wide")
			list = whenAllAnswer(t, c, "members", "list", "--addr", asked.Redis, "--wide")
			return applied() == before
		})
		if got := strings.Join(row(t, table, "NODE"), " "); got != "NODE ROLE VOTER LAG VERSION LEVEL NEWEST TERM APPLIED REDIS CLASSIC HTTP" {
			t.Errorf("head: %s", got)
		}
		for _, n := range c.Nodes {
			role := "follower"
			if n == leader {
				role = "leader"
			}
			f := row(t, table, n.Name)
			if f[1] != role || f[2] != "yes" || f[3] != "0" || f[5] != newest || f[6] != newest || f[9] != n.Redis || f[10] != n.Classic || f[11] != n.HTTP {
				t.Errorf("%s, asked for %s, has %q", asked.Name, n.Name, f)
			}
		}
		if list != table {
			t.Errorf("members list:\n%s\nstatus:\n%s", list, table)
		}
		for line := range strings.Lines(whenAllAnswer(t, c, "status", "--addr", asked.Redis)) {
			if len(line) > 81 {
				t.Errorf("more than 80 columns: %s", line)
			}
		}
		var s server.ClusterStatus
		if err := json.Unmarshal([]byte(whenAllAnswer(t, c, "status", "-o", "json", "--addr", asked.Redis)), &s); err != nil {
			t.Fatal(err)
		}
		var members []server.Member
		if err := json.Unmarshal([]byte(mustCall(t, "members", "list", "-o", "json", "--addr", asked.Redis)), &members); err != nil || len(members) != 3 {
			t.Errorf("members list: %v, %v", members, err)
		}
		contains(t, whenAllAnswer(t, c, "status", "-o", "yaml", "--addr", asked.Redis), "node:\n  name: "+asked.Name+"\n", "\nmembers:\n  - name: ")
		if s.Node.Name != asked.Name || len(s.Members) != 3 || s.Node.Applied == 0 || fmt.Sprint(s.Node.Level) != newest || fmt.Sprint(s.Members[2].NewestLevel) != newest {
			t.Errorf("-o json: %+v", s)
		}
	}
	// The first node that answers is enough.
	whenAllAnswer(t, c, "status", "--addr", "127.0.0.1:1,"+leader.Redis)
}

func testTransfer(t *testing.T, c *cluster.Cluster) {
	for range 2 {
		to := c.Others(c.Settled())[0]
		if out := mustCall(t, "transfer-leader", to.Name, "--addr", c.Others(to)[0].Redis); out != "OK\n" {
			t.Errorf("got %q", out)
		}
		if got := c.Settled(); got != to {
			t.Errorf("%s leads, not %s", got.Name, to.Name)
		}
	}
	before := c.Settled()
	mustCall(t, "transfer-leader", "--addr", c.Others(before)[1].Redis)
	c.Until("another node leads", cluster.Patience, func(context.Context) bool { return c.Settled() != before })
	now := c.Settled()
	mustCall(t, "transfer-leader", now.Name, "--addr", now.Redis) // to itself: nothing to do
	if got := c.Settled(); got != now {
		t.Errorf("%s leads, not %s", got.Name, now.Name)
	}
	_, err := call(t, "transfer-leader", "nobody", "--addr", now.Redis)
	if err == nil || err.Error() != `ERR no member is called "nobody"` {
		t.Errorf("got %v", err)
	}
}

func testMembers(t *testing.T, c *cluster.Cluster) {
	addr := c.Settled().Redis // the leader: a follower learns a little later of each change
	fourth := c.Add("--bootstrap-expect", "3")
	fourth.Start()
	c.Until("n4 is a member", cluster.Patience, func(context.Context) bool {
		return strings.Contains(mustCall(t, "members", "list", "--addr", addr), "\nn4 ")
	})
	t.Logf("n4 joins: %q", row(t, mustCall(t, "members", "list", "--addr", addr), "n4"))
	mustCall(t, "members", "promote", "n4", "--addr", addr)
	if f := row(t, mustCall(t, "members", "list", "--addr", addr), "n4"); f[2] != "yes" {
		t.Errorf("after promote: %q", f)
	}
	c.Settled()
	mustCall(t, "members", "promote", "n4", "--addr", addr) // again: nothing to do
	for _, do := range []string{"promote", "remove"} {
		if _, err := call(t, "members", do, "nobody", "--addr", addr); err == nil ||
			!strings.Contains(err.Error(), `no member is called "nobody"`) {
			t.Errorf("%s: %v", do, err)
		}
	}
	if status := fourth.Stop(); status != 0 {
		t.Errorf("n4 ends with status %d", status)
	}
	if out := mustCall(t, "members", "remove", "n4", "--addr", addr); out != "OK\n" {
		t.Errorf("got %q", out)
	}
	if list := mustCall(t, "members", "list", "--addr", addr); strings.Contains(list, "n4") {
		t.Errorf("n4 is still there:\n%s", list)
	}
}

// testRemoveSurely removes the leader, and one of three voters: only with --yes.
func testRemoveSurely(t *testing.T, c *cluster.Cluster) {
	c.Nodes = c.Nodes[:3]
	leader := c.Settled()
	other := c.Others(leader)[0]
	out, errs, status := cluster.Run(t, "members", "remove", leader.Name, "--addr", other.Redis)
	if status != 1 || !strings.Contains(errs, "not without --yes: "+leader.Name+" is the leader") || !strings.Contains(errs, "; two voters will remain") {
		t.Errorf("exit status %d: %s%s", status, out, errs)
	}
	if list := mustCall(t, "members", "list", "--addr", other.Redis); strings.Count(list, " yes ") != 3 {
		t.Errorf("it was removed:\n%s", list)
	}
	if out := mustCall(t, "members", "remove", leader.Name, "--yes", "--addr", other.Redis); out != "OK\n" {
		t.Errorf("got %q", out)
	}
	if list := mustCall(t, "members", "list", "--addr", other.Redis); strings.Contains(list, leader.Name) {
		t.Errorf("it is still there:\n%s", list)
	}
	c.Until("it says so itself", cluster.Patience, func(context.Context) bool {
		_, errs, status := cluster.Run(t, "status", "--addr", leader.Redis)
		return status == 1 && strings.Contains(errs, leader.Name+" was removed from the cluster")
	})
	leader.Stop()
	leader.Start()
	c.Settled()
}

// testUnreachable stops a follower: it is shown as such, and no other can go.
func testUnreachable(t *testing.T, c *cluster.Cluster) {
	c.Nodes = c.Nodes[:3]
	leader := c.Settled()
	gone, left := c.Others(leader)[0], c.Others(leader)[1]
	gone.Stop()
	c.Until("it is unreachable", cluster.Patience, func(context.Context) bool {
		out, errs, status := cluster.Run(t, "status", "--addr", leader.Redis)
		f := row(t, out, gone.Name)
		return f[1] == "unreachable" && f[2] == "yes" && status == 1 && strings.Contains(errs, gone.Name+" does not answer: start it")
	})
	_, errs, status := cluster.Run(t, "members", "remove", left.Name, "--addr", leader.Redis)
	if status != 1 || !strings.Contains(errs, "too few for a quorum") {
		t.Errorf("exit status %d: %s", status, errs)
	}
}

//go:build servers

package archive

import (
	"context"
	"fmt"
	"maps"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/trivetdb/trivet/test/cluster"
)

// unborn returns a site whose nodes have not started.
func unborn(t testing.TB, nodes int) *site {
	s := &site{cluster.New(t, "--on-follower", "forward"), t, t.TempDir()}
	for range nodes {
		s.Add("--bootstrap-expect", fmt.Sprint(nodes))
	}
	return s
}

// found runs serve --restore for the first node, though without its addresses, as the chart does. It wants an exit
// status, and a match for a regular expression in the output.
func (s *site) found(status int, want string, args ...string) {
	s.t.Helper()
	s.foundAt(s.Nodes[0], status, want, args...)
}

func (s *site) foundAt(n *cluster.Node, status int, want string, args ...string) {
	s.t.Helper()
	out, errs, got := cluster.Run(s.t, append([]string{"serve", "--name", n.Name, "--data", n.Dir, "--bootstrap-expect", "1", "--restore"}, args...)...)
	if got != status || !regexp.MustCompile(want).MatchString(out+errs) {
		s.t.Fatalf("serve --restore %q: want status %d and %s, got %d:\n%s%s", args, status, want, got, out, errs)
	}
}

// begin starts all nodes, the first one last, and waits until they have the same data.
func (s *site) begin() {
	for _, n := range slices.Backward(s.Nodes) {
		n.Start()
	}
	s.Leveled()
	s.SameState()
}

func (s *site) segments() []string {
	all, _ := filepath.Glob(filepath.Join(s.Nodes[0].Dir, "cold", "*"))
	return all
}

// sameKeys compares the keys with those of a backup.
func (s *site) sameKeys(file string) {
	s.t.Helper()
	content, err := os.ReadFile(file)
	if err != nil {
		s.t.Fatal(err)
	}
	now := time.Now()
	if want, got := contents(s.t, string(content), now), contents(s.t, s.output("backup"), now); len(want) == 0 || !maps.Equal(want, got) {
		s.t.Errorf("the cluster's %d keys are not the backup's %d", len(got), len(want))
	}
}

func TestFoundFromBackup(t *testing.T) {
	t.Parallel()
	old := newSite(t, 1)
	old.push(160)
	old.do("HSET job:1 data a", "SETEX result 100000 b", "QUEUE ADD later c DELAY 86400000", "CONFIG SET slowlog-max-len 77", "CONFIG SET protected-mode no")
	file := old.backup()

	s := unborn(t, 3)
	whole, _ := os.ReadFile(file)
	cut := filepath.Join(t.TempDir(), "cut.backup")
	os.WriteFile(cut, whole[:len(whole)-100], 0o600)
	s.found(1, "cut.backup", cut)
	if left := s.segments(); len(left) > 0 {
		t.Errorf("a failed restore has left %q", left)
	}
	s.found(1, "remove --max-level", file, "--max-level", "4")
	s.found(2, "--restore-at", filepath.Dir(file))
	s.found(2, "remove --restore-at", file, "--restore-at", "latest")
	s.found(0, "restored 3 keys", file)
	if len(s.segments()) == 0 {
		t.Error("the jobs are in no segment")
	}
	s.found(1, "in use by a cluster", file)
	s.begin()
	s.found(1, "", file) // the node runs
	s.sameKeys(file)
	s.do("CONFIG GET slowlog-max-len => .*77", "CONFIG GET protected-mode => .*yes", "RPUSH uploads more => 161")

	s.Nodes[0].Kill()
	s.Leader()
	s.Nodes[0].Start()
	s.Settled()
	s.SameState()
	s.do("LLEN uploads => 161")
}

// Started after a restore that has failed, the nodes would be an empty cluster that looks healthy.
func TestUnfinishedFound(t *testing.T) {
	t.Parallel()
	old := newSite(t, 1)
	old.do("RPUSH mail a")
	file, s := old.backup(), unborn(t, 1)
	s.found(1, "missing.backup", filepath.Join(t.TempDir(), "missing.backup"))
	n := s.Nodes[0]
	n.Start()
	s.Until("the node exits", cluster.Patience, func(context.Context) bool { return !n.Running() })
	if log, _ := os.ReadFile(n.Log); !strings.Contains(string(log), "has not finished") {
		t.Errorf("the node says: %s", log)
	}
	s.found(0, "restored 1 keys", file)
	s.begin()
	s.do("RPUSH mail b => 2")
}

// refusesWrites waits until a node refuses a write in such words.
func (s *site) refusesWrites(n *cluster.Node, words string) {
	c := n.Client()
	defer c.Close()
	s.Until(n.Name+" says "+words, cluster.Patience, func(ctx context.Context) bool {
		err := c.RPush(ctx, "mail", "refused").Err()
		if err == nil {
			s.t.Fatalf("%s has taken a write", n.Name)
		}
		return strings.Contains(err.Error(), words)
	})
}

// Nodes that were each restored are separate clusters. None of them may take writes, or get the vote of a new node.
func TestFoundOnSeveralNodes(t *testing.T) {
	t.Parallel()
	old := newSite(t, 1)
	old.do("RPUSH mail a")
	file, s := old.backup(), unborn(t, 3)
	for _, n := range s.Nodes[:2] {
		s.foundAt(n, 0, "restored 1 keys", file)
		n.Start()
	}
	for _, n := range s.Nodes[:2] {
		s.refusesWrites(n, "was restored")
	}
	second, empty := s.Nodes[1], s.Nodes[2]
	empty.Arg("--join", s.Nodes[0].Gossip+","+second.Gossip)
	empty.Start()
	s.Until("the new node says why it waits", cluster.Patience, func(context.Context) bool {
		log, _ := os.ReadFile(empty.Log)
		return strings.Contains(string(log), "are in different clusters")
	})
	second.Kill()
	os.RemoveAll(second.Dir)
	second.Start()
	s.Settled()
	s.do("RPUSH mail b => 2")
}

func TestFoundWaitsForMajority(t *testing.T) {
	t.Parallel()
	old := newSite(t, 1)
	old.do("RPUSH mail a")
	s := unborn(t, 5)
	s.found(0, "restored 1 keys", old.backup())
	s.Nodes[0].Start()
	s.Nodes[1].Start()
	c := s.Nodes[1].Client()
	defer c.Close()
	s.Until("the second node has the data", cluster.Patience, func(ctx context.Context) bool { return c.LLen(ctx, "mail").Val() == 1 })
	s.Until("status fails with the reason", cluster.Patience, func(context.Context) bool {
		out, errs, status := cluster.Run(t, "status", "--addr", s.Nodes[1].Redis)
		return status == 1 && strings.Contains(out+errs, "was restored")
	})
	s.refusesWrites(s.Nodes[1], "LOADING")
	for _, n := range s.Nodes[2:] {
		n.Start()
	}
	s.Settled()
	s.do("RPUSH mail b => 2")
}

func TestFoundTakesUsersOnlyIfAsked(t *testing.T) {
	t.Parallel()
	old := newSite(t, 1)
	old.do("RPUSH mail a", "ACL SETUSER joe on >secret +@all ~*")
	file := old.backup()
	for choice, users := range map[string]string{"take": "default joe", "skip": "default"} {
		s := unborn(t, 1)
		s.found(1, "needs passwords", file)
		s.found(0, "restored 1 keys", file, "--restore-users", choice)
		s.begin()
		s.do("ACL USERS => " + users)
	}
	unborn(t, 1).found(0, "left out.*joe", file, "--password", "a password of its own")
}

// A job that was on its way to a worker returns to its queue.
func TestFoundReturnsJobsInTransit(t *testing.T) {
	t.Parallel()
	old := newSite(t, 1)
	c := old.Nodes[0].Client()
	defer c.Close()
	if err := c.RPush(t.Context(), "mail", strings.Repeat("a", 12<<20)).Err(); err != nil {
		t.Fatal(err)
	}
	worker, err := net.Dial("tcp", old.Nodes[0].Redis) // it never reads
	if err != nil {
		t.Fatal(err)
	}
	defer worker.Close()
	fmt.Fprint(worker, "BRPOP mail 0\r\n")
	old.Until("the job is taken", cluster.Patience, func(ctx context.Context) bool {
		left, err := c.LLen(ctx, "mail").Result()
		return err == nil && left == 0
	})
	s := unborn(t, 1)
	s.found(0, "restored 0 keys", old.backup())
	s.Nodes[0].Start()
	next := s.Nodes[0].Client()
	defer next.Close()
	s.Until("the job is back", cluster.Patience, func(ctx context.Context) bool { return next.LLen(ctx, "mail").Val() == 1 })
}

func TestFoundFromArchive(t *testing.T) {
	t.Parallel()
	old := newSite(t, 1)
	old.push(20)
	kill := old.follow()
	old.archived()
	old.push(20)
	old.do("LTRIM uploads 5 -1", "HSET job:1 data a")
	file := old.backup()
	old.do("FLUSHALL")
	old.archived()
	kill()

	s := unborn(t, 3)
	s.found(1, "cannot restore", old.dir, "--restore-at", "1999-01-01T00:00:00Z")
	s.found(1, `no event "00000000"; "trivet restore" lists`, old.dir, "--restore-at", "before:00000000")
	s.found(0, "restored 2 keys", old.dir, "--restore-at", old.trivet(0, `(before:\w+) +FLUSHALL`, "restore", old.dir)[1])
	s.begin()
	s.sameKeys(file)
	s.do("RPUSH uploads more => 36")
}

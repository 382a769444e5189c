package main

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/trivetdb/trivet/test/cluster"
)

// reports waits until a command, at each running node, has an exit status and says something. With a leading "!", it must not say that.
func reports(t *testing.T, c *cluster.Cluster, status int, text string, args ...string) {
	t.Helper()
	text, absent := strings.CutPrefix(text, "!")
	for _, n := range c.Nodes {
		if !n.Running() {
			continue
		}
		c.Until(fmt.Sprintf("%v at %s exits with %d (%q, absent: %v)", args, n.Name, status, text, absent), cluster.Patience, func(context.Context) bool {
			out, errs, got := cluster.Run(t, append(args, "--addr", n.Redis)...)
			return got == status && strings.Contains(out+errs, text) != absent
		})
	}
}

func leaderShows(t *testing.T, c *cluster.Cluster, sample string) {
	t.Helper()
	c.Until("the leader shows "+sample, cluster.Patience, func(context.Context) bool {
		return strings.Contains(metricsOf(t, c.Leader()), "\n"+sample+"\n")
	})
}

func mustDo(t *testing.T, c *cluster.Cluster, args ...any) {
	t.Helper()
	conn := c.Leader().Client()
	defer conn.Close()
	if err := conn.Do(t.Context(), args...).Err(); err != nil {
		t.Fatal(args, err)
	}
}

// Each limit is reached by pushing until a job is refused, so the commands are compared with what producers see.
func TestRefusedProducersAreReported(t *testing.T) {
	t.Parallel()
	c := cluster.Steady(t, 3)
	leader := c.Settled()
	conn := leader.Client()
	defer conn.Close()
	for _, limit := range []struct{ setting, value, reason, text string }{
		{"maxmemory", "20kb", "max-memory", "has reached maxmemory"},
		{"queue-limits", "mail=3", "queue-limit", `at its limit: "mail"`},
		{"queue-limits", "mail=0/4500", "queue-limit", `at its limit: "mail"`},
	} {
		mustDo(t, c, "CONFIG", "SET", limit.setting, limit.value)
		mustDo(t, c, "LPUSH", "mail", strings.Repeat("x", 1000))
		reports(t, c, 0, "!"+limit.text, "status")
		for pushed := 0; conn.LPush(t.Context(), "mail", strings.Repeat("x", 1000)).Err() == nil; pushed++ {
			if pushed == 100 {
				t.Fatalf("%s %s refuses nothing", limit.setting, limit.value)
			}
		}
		reports(t, c, 1, limit.text, "status")
		reports(t, c, 1, limit.text, "doctor")
		reports(t, c, 0, limit.text, "status", "--safe-to-stop")
		leaderShows(t, c, fmt.Sprintf(`trivet_producers_refused{reason=%q} 1`, limit.reason))
		mustDo(t, c, "DEL", "mail")
		reports(t, c, 0, "!"+limit.text, "status")
		leaderShows(t, c, fmt.Sprintf(`trivet_producers_refused{reason=%q} 0`, limit.reason))
	}
	c.Others(leader)[0].Kill()
	reports(t, c, 1, "does not answer", "status", "--safe-to-stop")
}

func TestFewVotersAreNotSafeToStop(t *testing.T) {
	t.Parallel()
	c := cluster.Steady(t, 3)
	leader := c.Settled()
	reports(t, c, 0, "!stops the cluster", "status", "--safe-to-stop")
	for _, n := range c.Others(leader) {
		mustCall(t, "members", "remove", n.Name, "--yes", "--addr", leader.Redis)
		n.Kill()
		reports(t, c, 1, "stops the cluster", "status", "--safe-to-stop")
		reports(t, c, 0, "!stops the cluster", "status")
	}
}

// Nodes that have lost their disks know nothing of the one that still has the data.
func TestEmptyNodesDoNotHideTheSurvivor(t *testing.T) {
	t.Parallel()
	c := cluster.Steady(t, 3)
	c.Settled()
	empty, survivor := c.Nodes[:2], c.Nodes[2]
	for _, n := range empty {
		n.Kill()
	}
	for _, n := range empty {
		if err := os.RemoveAll(n.Dir); err != nil {
			t.Fatal(err)
		}
		n.Start()
	}
	for _, n := range empty {
		c.Until(n.Name+" says that it has not joined, and advises nothing else", cluster.Patience, func(context.Context) bool {
			out, _, status := cluster.Run(t, "doctor", "--addr", n.Redis+",127.0.0.1:1")
			return status == 1 && strings.Contains(out, n.Name+" has not joined") && !strings.Contains(out, "may fail")
		})
	}
	all := empty[0].Redis + "," + empty[1].Redis + "," + survivor.Redis
	for _, command := range []string{"status", "doctor"} {
		c.Until(command+" names the survivor", cluster.Patience, func(context.Context) bool {
			out, errs, status := cluster.Run(t, command, "--addr", all)
			return status == 1 && strings.Contains(out+errs, "--recover "+survivor.Name)
		})
	}
}

// A node lists only some of the plain lists of a database.
func TestFullQueueAmongManyIsReported(t *testing.T) {
	t.Parallel()
	c := cluster.Steady(t, 3, "--queue-limits", "*=2")
	mustDo(t, c, "EVAL", "for i = 1, 1000 do redis.call('LPUSH', 'q' .. i, 'job') end return 1", 0)
	reports(t, c, 0, "!limit", "status")
	conn := c.Leader().Client()
	defer conn.Close()
	c.Until("a job is refused", cluster.Patience, func(ctx context.Context) bool {
		return redis.HasErrorPrefix(conn.LPush(ctx, "q999", "job").Err(), "QUEUEFULL")
	})
	reports(t, c, 1, `a queue that is at its limit: "q999"`, "status")
	mustDo(t, c, "LTRIM", "q999", 0, 0)
	reports(t, c, 0, "!limit", "status")
}

func TestStaleArchiveIsReported(t *testing.T) {
	t.Parallel()
	c := cluster.Start(t, 3)
	c.Leveled()
	leader := c.Settled()
	const text = "the archive has fallen behind"
	mustDo(t, c, "REPLCONF", "trivet-archived", time.Now().Add(-time.Hour).Unix()) // the last words of an archiver
	reports(t, c, 1, text, "doctor")
	leader.Kill()
	leader.Start()
	c.Settled()
	reports(t, c, 0, text, "status", "--safe-to-stop")
	reports(t, c, 1, text, "status")
	mustCall(t, "backup", "--forget-archive", "--addr", c.Leader().Redis)
	reports(t, c, 0, "!archive", "status")
}

func TestBackupIsRemembered(t *testing.T) {
	t.Parallel()
	c := cluster.Start(t, 3)
	source := c.Others(c.Settled())[0]
	const text = "no backup has been recorded"
	reports(t, c, 0, "!"+text, "doctor") // there is nothing to lose yet
	leaderShows(t, c, "trivet_never_backed_up 0")
	mustDo(t, c, "SET", "key", "value")
	reports(t, c, 0, text, "doctor")
	leaderShows(t, c, "trivet_never_backed_up 1")

	mustCall(t, "backup", "--output", filepath.Join(t.TempDir(), "all.backup"), "--addr", source.Redis)
	allKnow := func(ctx context.Context) bool {
		for _, n := range c.Nodes {
			if s, err := n.Status(ctx); err != nil || s.Node.BackupTime == 0 {
				return false
			}
		}
		return true
	}
	c.Until("all nodes know of the backup", cluster.Patience, allKnow)
	for _, n := range c.Nodes {
		n.Kill()
	}
	if err := os.RemoveAll(source.Dir); err != nil {
		t.Fatal(err)
	}
	for _, n := range c.Nodes {
		n.Start()
	}
	c.Until("the replacement knows of the backup", cluster.Patience, allKnow)
	reports(t, c, 0, "!"+text, "doctor")
	leaderShows(t, c, "trivet_never_backed_up 0")
}

func TestSharedMachineIsReported(t *testing.T) {
	t.Parallel()
	c := cluster.Steady(t, 3)
	c.Settled()
	const text = "share a machine"
	reports(t, c, 0, text, "doctor")
	reports(t, c, 0, "!"+text, "status")
	leaderShows(t, c, "trivet_voters_sharing_machine 3")
	for _, n := range c.Others(c.Settled()) {
		n.Stop()
		n.Start("--machine", "host-of-"+n.Name)
		c.Settled()
	}
	reports(t, c, 0, "!"+text, "doctor")
	leaderShows(t, c, "trivet_voters_sharing_machine 0")
}

func TestQuotasAreReported(t *testing.T) {
	t.Parallel()
	c := cluster.Steady(t, 3)
	c.Settled()
	mustDo(t, c, "CONFIG", "SET", "db-maxmemory", "0=10000 3=1mb")
	mustDo(t, c, "LPUSH", "mail", strings.Repeat("x", 8500))
	reports(t, c, 0, "8.5 KiB in database 0", "status")
	reports(t, c, 0, "database 0 uses 86 % of its quota", "doctor")
	mustDo(t, c, "LPUSH", "mail", strings.Repeat("x", 1400))
	reports(t, c, 1, "database 0 has reached its quota", "status")
	reports(t, c, 1, "101%", "status", "--usage")
	reports(t, c, 0, "database 0 has reached its quota", "status", "--safe-to-stop")
	leaderShows(t, c, `trivet_database_full{db="0"} 1`)
	leaderShows(t, c, `trivet_database_evicts{db="3"} 0`)
}

func TestPauseIsReported(t *testing.T) {
	t.Parallel()
	c := cluster.Steady(t, 3)
	mustDo(t, c, "CLIENT", "PAUSE", "600000", "WRITE")
	reports(t, c, 0, "writes are paused on n1, n2, n3", "status")
	reports(t, c, 0, "writes are paused on n1, n2, n3", "doctor")
	mustDo(t, c, "CLIENT", "UNPAUSE")
	reports(t, c, 0, "!paused", "status")
}

//go:build redis

package redis

import (
	"context"
	"flag"
	"strings"
	"testing"
	"time"

	"github.com/trivetdb/trivet/resp"
	"github.com/trivetdb/trivet/test/cluster"
)

var (
	commands = flag.Int("commands", 20_000, "how many random commands TestSideBySide and TestStateAtRandom run")
	sideSeed = flag.Uint64("side-seed", 1, "the seed of TestSideBySide and TestStateAtRandom")

	only            = flag.String("only", "", "the scenarios of TestSideBySide, such as watch,track (default: all)")
	earlierCommands = flag.Int("earlier", 20, "how many earlier commands on its keys to show with a difference")
)

// TestSideBySide sends the same random commands to Redis and to a follower of three nodes, and
// compares replies, keyspace events, pushed messages and data. Each node restarts once from a
// snapshot, and at the end all three have the same state.
func TestSideBySide(t *testing.T) {
	c := cluster.Start(t, 3, "--on-follower", "forward")
	redis := startRedis(t, noDelay, "enable-debug-command yes")
	s := newSession(t, listen(t, redis))
	parts := len(c.Nodes) + 1
	for part := range parts {
		follower := c.Others(c.Settled())[part%2]
		s.connect(listen(t, dial(t, follower.Redis)))
		s.runUntil(*commands*(part+1)/parts, s.scenario)
		s.ours.(*ear).close()
		if part < len(c.Nodes) {
			restart(t, c, c.Nodes[part])
		}
	}
	c.Settled()
	c.SameState()
	s.report()
}

// TestStateAtRandom is TestSideBySide for the commands that a State answers by itself. Without a
// network and a log it is much faster.
func TestStateAtRandom(t *testing.T) {
	redis := startRedis(t)
	redis.do("HELLO", "3")
	p := newPair(t, listen(t, redis))
	p.ours, p.sends = newTwin(t), inState
	p.runUntil(*commands, func() {
		switch n := p.IntN(10); {
		case n < 1:
			p.transfer()
		case n < 6:
			p.single()
		default:
			p.run(p.draw(1 + p.IntN(100))...)
		}
	})
	p.report()
}

// restart stops a node once it has a snapshot, and starts it again.
func restart(t *testing.T, c *cluster.Cluster, n *cluster.Node) {
	t.Helper()
	conn := dial(t, n.Redis)
	saved := func(context.Context) bool {
		return strings.Contains(conn.do("INFO", "persistence").Str, "rdb_bgsave_in_progress:0")
	}
	c.Until("no snapshot is being saved", 2*time.Minute, saved)
	if v := conn.do("BGSAVE"); v.Kind == resp.Error {
		t.Fatalf("BGSAVE: %s", v.Str)
	}
	c.Until("a snapshot is saved", 2*time.Minute, saved)
	n.Stop()
	n.Start()
}

// Random commands make such a number once in a million.
func TestBeyondADouble(t *testing.T) {
	redis := startRedis(t)
	redis.do("HELLO", "3")
	p := newPair(t, listen(t, redis))
	p.ours = newTwin(t)
	p.run([]string{"SET", "k", "3e310"}, []string{"INCREX", "k", "BYFLOAT", "0"}, []string{"INCREX", "k", "BYFLOAT", "-6e310"})
	if p.report(); p.allowed[saysHuge] != 2 {
		t.Errorf("allowed: %v", p.allowed)
	}
}

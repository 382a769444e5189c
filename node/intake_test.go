package node

import (
	"errors"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/trivetdb/trivet/fsm"
)

// cut takes what a snapshot of now covers out of a node's log, but for one entry.
func cut(t *testing.T, m *member) {
	t.Helper()
	until(t, "a snapshot of "+m.host, func() bool {
		err := m.snapshots.take(4)
		return err == nil || errors.Is(err, raft.ErrNothingNewToSnapshot)
	})
}

// divide cuts a leader off, with entries in its log that nobody else gets, and
// returns the others once one of them leads.
func divide(t *testing.T, c *cluster, leader *member, tail int) (next *member) {
	t.Helper()
	c.isolate(leader)
	var futures []raft.ApplyFuture
	for range tail {
		e := fsm.Entry{Time: time.Now().UnixMilli()}
		futures = append(futures, leader.raft.ApplyLog(raft.Log{Data: e.Append(nil)}, time.Second))
	}
	for _, f := range futures {
		if f.Error() == nil {
			t.Fatal("a leader without followers committed an entry")
		}
	}
	return c.leaderOf(c.others(leader)...)
}

// TestTailBehindSnapshot has a leader lose its place with a tail in its log that
// nobody else has, right behind its newest snapshot, which is newer than those of the
// others: it follows the next leader. Raft refuses all that comes behind an entry
// that only the snapshot covers.
func TestTailBehindSnapshot(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 3, nil)
	leader := c.settled()
	fill(t, leader, 20)
	c.sameState()
	for _, m := range c.members {
		cut(t, m)
	}
	for range 2 { // as many as are kept
		fill(t, leader, 20)
		cut(t, leader)
	}
	fill(t, leader, 20)
	next := divide(t, c, leader, 3)
	cut(t, leader)
	snapshot := leader.dir.NewestSnapshot().Index
	if first, err := leader.dir.Log().FirstIndex(); err != nil || first != snapshot {
		t.Fatalf("the log begins at %d, the newest snapshot ends at %d, %v", first, snapshot, err)
	}
	if err := leader.dir.Log().DeleteRange(snapshot, snapshot); err != nil { // as trivet did up to ef0426b
		t.Fatal(err)
	}
	fill(t, next, 5)
	c.net.HealAll()
	c.settled()
	c.sameState()
}

// TestTailBehindInstalled gives a follower entries that only its leader has, right
// behind a snapshot that it was sent, and then another leader.
func TestTailBehindInstalled(t *testing.T) {
	t.Parallel()
	// So long a lease lets the leader send a snapshot after it was cut off.
	c := startCluster(t, 5, func(conf *Config) { conf.HeartbeatTimeout = 5 * time.Second })
	leader := c.settled()
	behind := c.others(leader)[0]
	rest := c.others(leader)[1:]
	c.isolate(behind)
	fill(t, leader, 20)
	until(t, "the rest has all", func() bool {
		for _, m := range rest {
			if m.machine.applied.load() != leader.machine.applied.load() {
				return false
			}
		}
		return true
	})
	cut(t, leader)
	for _, m := range rest {
		c.net.Partition(leader.host, m.host)
	}
	var last raft.ApplyFuture
	for range 3 {
		e := fsm.Entry{Time: time.Now().UnixMilli()}
		last = leader.raft.ApplyLog(raft.Log{Data: e.Append(nil)}, time.Second)
	}
	c.net.Heal(leader.host, behind.host)
	until(t, "the tail is there", func() bool { return behind.raft.LastIndex() == leader.raft.LastIndex() })
	if last.Error() == nil {
		t.Fatal("two of five committed an entry")
	}
	snapshot := behind.dir.NewestSnapshot().Index
	if first, err := behind.dir.Log().FirstIndex(); err != nil || first != snapshot+1 {
		t.Fatalf("the log begins at %d, the snapshot ends at %d, %v", first, snapshot, err)
	}
	fill(t, c.leaderOf(rest...), 5)
	c.net.HealAll()
	c.settled()
	c.sameState()
}

// TestTailPastSnapshot has a node come back whose log goes on past the snapshot that
// it is sent, with entries that nobody else has. Raft would take its log's end from
// what it deletes then. The node is started anew, without those entries.
func TestTailPastSnapshot(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 3, nil)
	leader := c.settled()
	fill(t, leader, 20)
	c.sameState()
	next := divide(t, c, leader, 60)
	last, committed := leader.raft.LastIndex(), leader.raft.CommitIndex()
	leader.kill() // what was sent to it meanwhile does not arrive
	until(t, "the others share no entry with it", func() bool {
		next.must("SET", "k", "v")
		cut(t, next)
		first, err := next.dir.Log().FirstIndex()
		return err == nil && first > committed
	})
	if next.dir.NewestSnapshot().Index >= last {
		t.Fatalf("the snapshot ends at %d, the other log at %d", next.dir.NewestSnapshot().Index, last)
	}
	c.net.HealAll()
	leader.start()
	select {
	case err := <-leader.Fatal():
		if !errors.Is(err, ErrRenew) {
			t.Fatal(err)
		}
	case <-time.After(patience):
		t.Fatal("the node goes on")
	}
	leader.kill()
	leader.start()
	c.settled()
	c.sameState()
	leader.must("SET", "k", "w")
}

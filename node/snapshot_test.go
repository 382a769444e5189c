package node

import (
	"context"
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/trivetdb/trivet/node/internal/consensus"
	"github.com/trivetdb/trivet/node/internal/consensus/testbed"
)

const snapshotBytes = 64 << 10

// logged returns the bytes of the entries that the node's log holds.
func (m *member) logged(t *testing.T) (bytes int64) {
	for _, size := range m.entrySizes(t) {
		bytes += int64(size)
	}
	return bytes
}

// entrySizes returns the size of each entry in the node's log.
func (m *member) entrySizes(t *testing.T) []int {
	sizes, err := testbed.EntrySizes(m.dir)
	if err != nil {
		t.Fatal(err)
	}
	return sizes
}

// fill writes so many values of 2 KB over a few keys.
func fill(t *testing.T, m *member, writes int) {
	t.Helper()
	conn := m.client()
	defer conn.Close()
	for i := 0; i < writes; i += 5 {
		_, err := conn.Pipelined(context.Background(), func(p redis.Pipeliner) error {
			for j := i; j < i+5; j++ {
				p.Set(context.Background(), fmt.Sprint("key", j%8), fmt.Sprint(j, strings.Repeat("x", 2000)), 0)
			}
			return nil
		})
		if err != nil {
			t.Fatal(err)
		}
	}
}

// TestSnapshots writes many times the size of a snapshot: the log stays small,
// and a node that was started anew holds all.
func TestSnapshots(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 3, func(conf *Config) { conf.SnapshotBytes = fmt.Sprint(snapshotBytes) })
	for round := range 3 {
		fill(t, c.members[round], 200)
		// What was written beside a snapshot makes none due, and may stay until the
		// next one. A snapshot leaves a quarter.
		polls := 0
		until(t, "the log was cut", func() bool {
			if polls++; polls%400 == 0 {
				fill(t, c.members[round], 40)
			}
			for _, m := range c.members {
				if m.logged(t) > snapshotBytes*3/2 {
					return false
				}
			}
			return true
		})
	}
	for _, m := range c.members {
		if m.group.Progress().SnapshotIndex == 0 {
			t.Errorf("%s took no snapshot", m.host)
		}
	}
	fill(t, c.members[0], 10) // after the last snapshot, so only in the log
	c.sameState()
	before := c.members[0].digest()
	_, before, _ = strings.Cut(before, " ")
	for _, m := range c.members {
		m.kill()
	}
	for _, m := range c.members {
		m.start()
		if m.group.Progress().SnapshotIndex == 0 {
			t.Errorf("%s did not start from a snapshot", m.host)
		}
	}
	c.settled()
	c.sameState()
	if _, after, _ := strings.Cut(c.members[1].digest(), " "); after == before {
		t.Log("the state is the same to the byte")
	}
	for i := range 2 {
		want := fmt.Sprint(8+i, strings.Repeat("x", 2000))
		if got := c.members[2].client().Get(t.Context(), fmt.Sprint("key", i)).Val(); got != want {
			t.Errorf("key%d has %d bytes, not %d", i, len(got), len(want))
		}
	}
}

// TestSnapshotTellsClients has a follower get a snapshot in the place of entries.
// Who is subscribed there has missed messages, and must notice. All others go on:
// transactions are refused where what they watch has changed, those who wait for
// a stream get what is new, and nobody stays who came in as another user.
func TestSnapshotTellsClients(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T) {
		c := startCluster(t, 3, func(conf *Config) { conf.SnapshotBytes = fmt.Sprint(snapshotBytes) })
		leader := c.settled()
		behind := c.others(leader)[0]
		leader.must("SET", "changed", "v")
		leader.must("SET", "same", "v")
		leader.must("ACL", "SETUSER", "joe", "on", ">old", "~*", "+@all", "&*")
		leader.must("ACL", "SETUSER", "jim", "on", ">old", "~*", "+@all", "&*")
		leader.must("CONFIG", "SET", "notify-keyspace-events", "KEA")
		c.sameState()
		subscribers := []*rawConn{
			behind.dial("SUBSCRIBE c"), behind.dial("PSUBSCRIBE p*"), behind.dial("SSUBSCRIBE s"),
			behind.dial("PSUBSCRIBE __key*__:*"), behind.dial("HELLO 3\r\nSUBSCRIBE c\r\nBRPOP nothing 0"),
		}
		again, stays := behind.dial("AUTH joe old"), behind.dial("AUTH jim old")
		monitor, reader := behind.dial("MONITOR"), behind.dial("XREAD BLOCK 0 STREAMS x 0")
		txs := map[string]*rawConn{}
		for _, key := range []string{"changed", "same", "gone", "none"} {
			txs[key] = behind.dial("WATCH " + key)
			txs[key].says("+OK")
		}
		for _, conn := range subscribers {
			conn.says("subscribe")
		}
		again.says("+OK")
		stays.says("+OK")
		monitor.says("+OK")
		until(t, "two clients wait", func() bool {
			text, err := behind.client().Info(t.Context(), "clients").Result()
			return err == nil && strings.Contains(text, "blocked_clients:2")
		})
		c.isolate(behind)
		for range 3 { // more than the one message holds that waits at the cut, and arrives after it
			leader.must("SET", "gone", strings.Repeat("x", consensus.MaxAppendBytes*2/5))
		}
		leader.must("SET", "changed", "w")
		leader.must("SET", "gone", "v")
		leader.must("DEL", "gone")
		leader.must("PUBLISH", "c", "missed")
		leader.must("XADD", "x", "*", "f", "v")
		leader.must("ACL", "DELUSER", "joe")
		leader.must("ACL", "SETUSER", "joe", "on", ">new", "~*", "+@all", "&*")
		last := leader.group.LastIndex()
		until(t, "both others have cut their logs", func() bool {
			fill(t, leader, 50)
			for _, m := range c.others(behind) {
				if first, err := m.dir.Log().FirstIndex(); err != nil || first <= last+1 {
					return false
				}
			}
			return true
		})
		c.net.HealAll()
		for _, conn := range subscribers {
			if got := conn.ends(); strings.Contains(got, "missed") {
				t.Errorf("%s: no message was missed: %q", conn.line, got)
			}
		}
		again.ends()
		// Raft notes a snapshot a moment after the state is restored from it.
		until(t, "a snapshot is installed", func() bool { return behind.group.Progress().SnapshotIndex > last })
		if missed := behind.metric("trivet_missed_subscribers_total"); missed != fmt.Sprint(len(subscribers)) {
			t.Errorf("%s subscribers are counted, not %d", missed, len(subscribers))
		}
		reader.says("f")
		stays.ask("PING")
		stays.says("PONG")
		behind.must("ECHO", "shown")
		monitor.says("shown")
		for key, conn := range txs {
			conn.ask("MULTI\r\nECHO " + key + "\r\nSET mine " + key + "\r\nEXEC")
			if want := "*2"; key == "same" || key == "none" {
				conn.says(want)
			} else {
				conn.says("*-1")
			}
		}
		sub := behind.dial("SUBSCRIBE c")
		sub.says("subscribe")
		leader.must("PUBLISH", "c", "heard")
		sub.says("heard")
	})
}

// TestSnapshotInstalled leaves a follower so far behind that the leader no
// longer has the entries that it lacks.
func TestSnapshotInstalled(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T) {
		c := startCluster(t, 3, func(conf *Config) { conf.SnapshotBytes = fmt.Sprint(snapshotBytes) })
		fill(t, c.members[0], 20)
		c.sameState()
		leader := c.settled()
		for _, how := range []string{"cut off", "killed"} {
			behind := c.others(leader)[0]
			if how == "killed" {
				behind.kill()
			} else {
				c.isolate(behind)
			}
			last := leader.group.LastIndex()
			until(t, "both others, of which either may lead, have cut their logs", func() bool {
				fill(t, leader, 50)
				for _, m := range c.others(behind) {
					if first, err := m.dir.Log().FirstIndex(); err != nil || first <= last+1 {
						return false
					}
				}
				return true
			})
			commit := leader.group.CommitIndex()
			if how == "killed" {
				behind.start()
			} else {
				c.net.HealAll()
			}
			until(t, how+": the follower has caught up", func() bool { return behind.replica.Applied() >= commit })
			// Raft notes a snapshot a moment after the state is restored from it.
			until(t, how+": the newest snapshot is past the end of the log", func() bool { return behind.group.Progress().SnapshotIndex > last })
			leader = c.settled()
			fill(t, behind, 20)
			c.sameState()
		}
	})
}

// TestTermOfSnapshot has a follower get a snapshot that no entry follows. Its log then ends in
// the snapshot's term. Autopilot gives no vote to a member that names another.
func TestTermOfSnapshot(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T) {
		c := startCluster(t, 3, nil)
		behind := c.members[2]
		behind.kill()
		c.lead(c.members[0])
		leader := c.members[1]
		c.lead(leader)
		c.sameState()
		if err := leader.replica.Compact(); err != nil {
			t.Fatal(err)
		}
		behind.start()
		until(t, "it has the end of the log", func() bool { return behind.group.LastIndex() == leader.group.LastIndex() })
		if got, want := behind.status.self().LastTerm, leader.status.self().LastTerm; got != want || got != leader.group.Term() {
			t.Errorf("its log ends in term %d, the leader's in %d", got, want)
		}
	})
}

// Deleting adds little to the log, but the snapshots have to give their space back.
func TestSnapshotsShrink(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T) {
		c := startCluster(t, 1, func(conf *Config) { conf.SnapshotBytes = "1mb" })
		m := c.members[0]
		for i := range 2 {
			m.must("EVAL", "for i = 1, 2000 do redis.call('SET', ARGV[1] .. i .. string.rep('k', 1000), 1) end return 1", 0, i)
			c.save()
		}
		m.must("FLUSHALL")
		until(t, "one small snapshot is left", func() bool {
			all, _ := m.machine.Files().ReadDir(filepath.Join(m.conf.DataDir, "snapshots"))
			return len(all) == 1 && m.dir.NewestSnapshot().Size < 10_000
		})
	})
}

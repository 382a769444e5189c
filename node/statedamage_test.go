package node

import (
	"context"
	"errors"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/trivetdb/trivet/node/internal/consensus"
	"github.com/trivetdb/trivet/node/internal/peer"
	"github.com/trivetdb/trivet/node/internal/vfs"
	"github.com/trivetdb/trivet/test/random"
)

// supervise gives a new process to each node that has asked for one.
func (c *cluster) supervise() {
	c.t.Helper()
	for _, m := range c.members {
		if m.Node != nil && len(m.Fatal()) > 0 {
			m.restartOnRequest()
		}
	}
}

// recovered supervises the nodes until all that run serve clients, and have served for a while.
func (c *cluster) recovered() {
	c.t.Helper()
	since := time.Now()
	until(c.t, "all nodes serve", func() bool {
		c.supervise()
		if slices.ContainsFunc(c.members, func(m *member) bool { return m.Node != nil && !m.Serves() }) {
			since = time.Now()
		}
		return time.Since(since) > 5*time.Second // the audit has read all data by then
	})
}

// A flaw damages a node's state, and leaves its log alone.
type flaw func(*member)

func flipSegments(m *member) { m.damageCold(4) }

func loseSegment(m *member) {
	paths, _ := vfs.Match(m.machine.Files(), filepath.Join(m.conf.DataDir, "cold"), "*.seg")
	m.removeFile(paths[0])
}

func flipSnapshot(file string, offset int64) flaw {
	return func(m *member) {
		if path := filepath.Join(m.newestSnapshotDir(), file); !m.machine.DamageFile(path, offset, 4) {
			m.c.t.Fatalf("cannot damage %s", path)
		}
	}
}

func loseSnapshots(m *member) { m.removeFile(filepath.Join(m.conf.DataDir, "snapshots")) }

func (m *member) newestSnapshotDir() string {
	return filepath.Join(m.conf.DataDir, "snapshots", m.dir.NewestSnapshot().ID)
}

func (m *member) removeFile(path string) {
	if err := m.machine.Files().RemoveAll(path); err != nil {
		m.c.t.Fatal(err)
	}
}

// restartDamaged restarts a node with a flaw that the start finds.
func (m *member) restartDamaged(f flaw) {
	m.c.t.Helper()
	id := m.id()
	f(m)
	m.kill()
	m.start()
	if m.dir.StateDamage() == nil || m.id() != id {
		m.c.t.Fatalf("%s has become %s, with the damage %v", id, m.id(), m.dir.StateDamage())
	}
}

// The leader finds its damage while it sends its data to a follower with a new disk, or at a start. The third node
// has all the data, and needs the leader's vote to pass them on.
func TestDamageBesideLostDisk(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		name    string
		flaw    flaw
		atStart bool
	}{
		{"segment while sending", flipSegments, false},
		{"snapshot while sending", flipSnapshot("state.bin", 100), false},
		{"description while sending", flipSnapshot("meta.json", 0), false},
		{"missing segment", loseSegment, true},
		{"snapshot", flipSnapshot("state.bin", 100), true},
		{"checksum of the description", flipSnapshot("state.bin", 0), true},
		{"description", flipSnapshot("meta.json", 0), true},
		{"missing snapshots", loseSnapshots, true},
	} {
		t.Run(tc.name, func(t *testing.T) {
			t.Parallel()
			simulate(t, func(t *testing.T) {
				c, q := startBacklog(t, 3)
				leader := c.settled()
				id, replaced := leader.id(), c.others(leader)[1]
				if err := leader.replica.Compact(); err != nil {
					t.Fatal(err)
				}
				replaced.kill()
				replaced.machine.ReplaceDisk()
				if tc.atStart {
					leader.restartDamaged(tc.flaw)
				} else {
					tc.flaw(leader)
				}
				replaced.start()
				c.recovered()
				c.sameState()
				q.push(replaced, 1)
				q.check(leader)
				if leader.id() != id {
					t.Errorf("%s has become %s", id, leader.id())
				}
			})
		})
	}
}

// Two nodes of three find damage in the same entry. Neither may count on the other's data.
func TestDamageOnTwoNodes(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T) {
		c, q := startBacklog(t, 3)
		leader := c.settled()
		follower, intact := c.others(leader)[0], c.others(leader)[1]
		members := leader.group.Members()
		flipSegments(leader)
		flipSegments(follower)
		popped := make(chan struct{})
		go func() {
			defer close(popped)
			intact.client().LRem(t.Context(), "queue", 0, "none") // it reads all jobs, and may get LOADING
		}()
		until(t, "the damage is found", func() bool { return len(leader.Fatal()) > 0 || len(follower.Fatal()) > 0 })
		c.recovered()
		<-popped
		c.sameState()
		for _, m := range c.members {
			q.check(m)
		}
		if now := intact.group.Members(); !slices.Equal(now, members) {
			t.Errorf("the members were %v, and are %v", members, now)
		}
	})
}

// Only the damaged node has the last jobs, so the intact one cannot be elected before it has got them.
func TestDamagedNodeHasLongerLog(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T) {
		c, q := startBacklog(t, 3)
		leader := c.settled()
		intact, gone := c.others(leader)[0], c.others(leader)[1]
		intact.kill()
		q.push(leader, 3)
		gone.kill()
		leader.restartDamaged(loseSegment)
		intact.start()
		c.recovered()
		q.check(intact)
		q.check(leader)
	})
}

// While no intact node runs, damaged nodes answer no client and delete nothing, also after restarts.
func TestDamagedNodesWait(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T) {
		c, q := startBacklog(t, 3)
		intact, damaged := c.members[0], c.members[1:]
		intact.kill()
		files := damaged[0].coldFiles()
		for _, m := range damaged {
			m.restartDamaged(flipSnapshot("state.bin", 100))
		}
		time.Sleep(time.Minute)
		for _, m := range damaged {
			if err := m.client().LLen(t.Context(), "queue").Err(); kindOf(err) != "loading" || m.Serves() || len(m.Fatal()) > 0 {
				t.Errorf("%s answers %v; ready: %t; asks for a restart: %t", m.host, err, m.Serves(), len(m.Fatal()) > 0)
			}
			m.restartDamaged(func(*member) {})
		}
		if left := damaged[0].coldFiles(); len(left) != len(files) {
			t.Errorf("%d of %d segments are left", len(left), len(files))
		}
		intact.start()
		c.recovered()
		c.sameState()
		q.check(damaged[0])
	})
}

// A damaged node makes a majority for writes for as long as its repair takes, and does not take over.
func TestDamagedNodeStoresLog(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T) {
		c, q := startBacklog(t, 3)
		leader := c.settled()
		m := c.others(leader)[0]
		c.others(leader)[1].kill()
		leader.links.router.Handle(peer.CallAudit, func(context.Context, []byte) ([]byte, error) { return []byte("{}"), nil }) // as an older version would
		m.restartDamaged(loseSegment)
		c.leaderOf(leader, m)
		for range 45 { // longer than the watchdog waits for a node that applies nothing
			q.push(leader, 1)
			time.Sleep(time.Second)
		}
		if len(m.Fatal()) > 0 {
			t.Fatal(<-m.Fatal())
		}
		if err := leader.Transfer(t.Context(), m.host); err == nil || !strings.Contains(err.Error(), "damaged") {
			t.Errorf("a transfer to the damaged node: %v", err)
		}
		leader.links.router.Handle(peer.CallAudit, leader.auditor.Serve)
		last := m.group.LastIndex()
		if why := m.restartOnRequest(); !errors.Is(why, consensus.ErrRepaired) || m.group.LastIndex() < last {
			t.Errorf("after %v the log ends at %d, and it ended at %d", why, m.group.LastIndex(), last)
		}
		c.recovered()
		q.check(m)
	})
}

// The damaged data make way if the disk cannot hold the leader's beside them.
func TestDamagedNodeOnFullDisk(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T) {
		c, q := startBacklog(t, 3)
		m := c.others(c.settled())[0]
		id := m.id()
		m.restartDamaged(loseSegment)
		m.machine.FillDisk(m.coldBytes() / 2)
		m.restartOnRequest()
		m.machine.UnfillDisk()
		c.recovered()
		if q.check(m); m.id() != id {
			t.Errorf("%s has become %s", id, m.id())
		}
	})
}

// Nodes lose power at random moments while two of them are repaired.
func TestRepairSurvivesCrashes(t *testing.T) {
	t.Parallel()
	r := random.New(t)
	flaws := []flaw{loseSegment, loseSnapshots, flipSnapshot("state.bin", 100), flipSnapshot("meta.json", 0)}
	for range random.Size(2, 50) {
		simulate(t, func(t *testing.T) {
			c, q := startBacklog(t, 3)
			members := c.settled().group.Members()
			for _, i := range r.Perm(3)[:2] {
				c.members[i].restartDamaged(flaws[r.IntN(len(flaws))])
			}
			for range 20 {
				time.Sleep(time.Duration(r.IntN(1<<r.IntN(12))) * time.Millisecond)
				c.supervise()
				m := c.members[r.IntN(3)]
				m.process.LosePower()
				m.kill()
				m.start()
			}
			c.recovered()
			c.sameState()
			q.check(c.members[0])
			if now := c.settled().group.Members(); !slices.Equal(now, members) {
				t.Errorf("the members were %v, and are %v", members, now)
			}
		})
	}
}

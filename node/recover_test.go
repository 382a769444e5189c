package node

import (
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/trivetdb/trivet/node/internal/peer"
)

// A recovery would split a cluster that has a leader, even one that this node has never heard of.
// The refused token must not fire later, during an election.
func TestRecoverBesideLeader(t *testing.T) {
	t.Parallel()
	t.Run("stored", func(t *testing.T) { recoverBesideLeader(t, false) })
	t.Run("newer", func(t *testing.T) { recoverBesideLeader(t, true) })
}

func recoverBesideLeader(t *testing.T, newer bool) {
	simulate(t, func(t *testing.T) {
		c := startCluster(t, 3, nil)
		leader := c.settled()
		m, was := c.others(leader)[0], leader.dir.Identity().Cluster
		m.stop()
		if m.conf.Join = nil; newer {
			m.conf.Join = []string{leader.conf.Gossip}
			leader = c.add(func(conf *Config) { conf.Join = m.conf.Join })
			leader.start()
			c.settled()
			c.lead(leader)
		}
		m.conf.Recover = m.host + ":once"
		if n, err := m.open(m.conf); err == nil {
			m.Node = n
			t.Fatal("the node has recovered")
		} else if !strings.Contains(err.Error(), leader.host+" leads") {
			t.Fatal(err)
		}
		m.process.Kill()
		c.restartAllWith(m, was)
	})
}

// Every member of a recovered cluster knows its token, even one whose disk is new.
func TestRecoverTokenOutlivesDisk(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T) {
		c := startCluster(t, 3, nil)
		m := c.settled()
		for _, m := range c.members {
			m.kill()
		}
		m.conf.Recover = m.host + ":once"
		m.start()
		for _, other := range c.others(m) {
			other.machine.ReplaceDisk()
			other.conf.Join = []string{m.conf.Gossip}
			other.start()
		}
		c.settled()
		was := m.dir.Identity().Cluster
		m.kill()
		m.machine.ReplaceDisk()
		m.conf.Recover, m.conf.Join = "", []string{c.others(m)[0].conf.Gossip}
		m.start()
		c.settled()
		m.kill()
		m.conf.Recover = m.host + ":once"
		c.restartAllWith(m, was)
	})
}

func TestRecoverWithEarlierToken(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T) {
		c := startCluster(t, 1, nil)
		m := c.settled()
		for i, word := range []string{"one", "two", "three", "one", "two", "three"} {
			was := m.dir.Identity().Cluster
			m.stop()
			m.conf.Recover = m.host + ":" + word
			if m.start(); (m.dir.Identity().Cluster != was) != (i < 3) {
				t.Fatalf("start %d, with %s: the cluster was %s, and is %s", i, word, was, m.dir.Identity().Cluster)
			}
		}
	})
}

// restartAllWith starts a stopped member while the others are down, and then those. All must be in the given cluster.
func (c *cluster) restartAllWith(m *member, cluster string) {
	c.t.Helper()
	for _, other := range c.others(m) {
		other.kill()
	}
	m.start()
	if got := m.dir.Identity().Cluster; got != cluster {
		c.t.Fatalf("%s has left cluster %s for %s", m.host, cluster, got)
	}
	for _, other := range c.others(m) {
		other.start()
	}
	c.settled()
}

// A node of the old cluster that connects during the recovery must not keep that connection.
func TestRecoverShutsOutOldCluster(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T) {
		c := startCluster(t, 5, nil)
		stays, m := c.members[0], c.members[1]
		c.lead(m)
		m.must("SET", "k", "v")
		for _, other := range c.members[2:] {
			other.kill()
		}
		m.kill()
		go func() {
			for call := stays.links.call; t.Context().Err() == nil; time.Sleep(10 * time.Millisecond) {
				if _, err := call(t.Context(), "b:1", []byte{peer.CallStatus}); err == nil {
					t.Error("the recovered node answers the old cluster")
					return
				}
			}
		}()
		m.machine.SlowDisk(50 * time.Millisecond)
		m.conf.Recover = m.host + ":once"
		m.start()
		c.leaderOf(m)
	})
}

// Without a leader, a recovery is still refused if the nodes that run can elect one, or one has newer data.
func TestRecoverBesideSurvivor(t *testing.T) {
	t.Parallel()
	for size, want := range map[int]string{3: "2 of the 3 voters are running, which is a quorum. Start this node again to rejoin them. Also, ", 5: "has newer data"} {
		t.Run(strconv.Itoa(size), func(t *testing.T) {
			simulate(t, func(t *testing.T) {
				c := startCluster(t, size, nil)
				leader := c.settled()
				m, was := c.others(leader)[0], leader.dir.Identity().Cluster
				m.stop()
				leader.must("SET", "k", "v")
				for _, other := range c.others(leader)[1:] {
					other.kill()
				}
				until(t, "the leader steps down", func() bool { return !leader.Leads() })
				m.conf.Recover = m.host + ":once"
				if n, err := m.open(m.conf); err == nil || !strings.Contains(err.Error(), want) {
					m.Node = n
					t.Fatalf("the recovery: %v", err)
				}
				for _, other := range c.others(leader) {
					other.start()
				}
				if c.settled(); m.dir.Identity().Cluster != was || m.must("GET", "k") != "v" {
					t.Error("the node has not rejoined")
				}
			})
		})
	}
}

// The other members return with their disks after a recovery. They do not go on as a second cluster, even
// while the recovered node is down, but one of them can be recovered instead.
func TestRecoverStopsOldMembers(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T) {
		c := startCluster(t, 3, nil)
		m, old := c.members[0], c.members[1:]
		for _, m := range c.members {
			m.kill()
		}
		m.conf.Recover = m.host + ":once"
		m.start()
		for _, o := range old {
			o.start()
		}
		for _, o := range old {
			until(t, "an old member exits", func() bool { return len(o.Fatal()) > 0 })
			o.kill()
		}
		m.kill()
		for _, o := range old {
			if n, err := o.open(o.conf); err == nil || !strings.Contains(err.Error(), "was replaced") {
				o.Node = n
				t.Fatalf("an old member starts again: %v", err)
			}
		}
		old[0].conf.Recover = old[0].host + ":instead"
		old[0].start()
		c.leaderOf(old[0]).must("SET", "k", "v")
	})
}

// A node that may create a cluster alone loses its disk, and is the first to start after a power failure.
func TestFounderWaitsForJoinAddresses(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T) {
		c := startCluster(t, 1, nil)
		for range 2 {
			c.add(func(*Config) {}).start()
		}
		c.settled().must("SET", "k", "v")
		c.sameState()
		for _, m := range c.members {
			m.kill()
		}
		joinEachOther(c.members)
		founder := c.members[0]
		founder.machine.ReplaceDisk()
		founder.start()
		never(t, "it has created a second cluster", 20*time.Second, founder.inConfiguration)
		if _, body := founder.ready(); !strings.Contains(body, "--join") {
			t.Errorf("it says: %s", body)
		}
		for _, m := range c.others(founder) {
			m.start()
		}
		if c.settled(); founder.must("GET", "k") != "v" {
			t.Error("it has not rejoined")
		}
	})
}

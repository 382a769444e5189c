package node

import (
	"context"
	"errors"
	"math/rand/v2"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/node/internal/peer"
	"github.com/trivetdb/trivet/test/random"
	"github.com/trivetdb/trivet/transport"
)

// TestBootstrapWaits starts three nodes one after the other: two of them alone
// are no cluster.
func TestBootstrapWaits(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T) {
		c := newCluster(t, 3, nil)
		c.members[2].start()
		time.Sleep(300 * time.Millisecond) // its first try to join finds nobody
		c.members[0].start()
		conn := c.members[0].client()
		until(t, "the two see one another", func() bool { return len(c.members[2].gossip.Peers()) == 1 })
		if err := conn.Set(t.Context(), "k", "v", 0).Err(); kindOf(err) != "loading" {
			t.Errorf("a write before there is a cluster: %v", err)
		}
		never(t, "two nodes alone began a cluster", 700*time.Millisecond, func() bool {
			return c.members[0].inConfiguration() || c.members[2].inConfiguration()
		})
		if code, body := c.members[0].ready(); code != http.StatusServiceUnavailable || !strings.Contains(body, "[-]member") {
			t.Errorf("ready before there is a cluster: %d %s", code, body)
		}
		c.members[1].start()
		c.settled()
		cluster := c.members[0].dir.Identity().Cluster
		for _, m := range c.members {
			if got := m.dir.Identity().Cluster; got != cluster || got == "" || len(m.group.Members()) != 3 {
				t.Errorf("%s is of cluster %q with %d members, not of %q", m.host, got, len(m.group.Members()), cluster)
			}
		}
		c.sameState()
	})
}

// TestOtherCluster has a node of another cluster find this one by gossip.
func TestOtherCluster(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T) {
		c := startCluster(t, 1, nil)
		a := c.members[0]
		b := c.add(func(conf *Config) { conf.BootstrapExpect, conf.Join = 1, nil })
		b.start()
		c.leaderOf(b)
		if a.dir.Identity().Cluster == b.dir.Identity().Cluster {
			t.Fatal("two clusters have one identity")
		}
		b.stop()
		b.conf.Join, b.conf.Peer = []string{a.conf.Gossip}, "b:2" // a new address makes it ask to be noted
		b.start()
		until(t, "gossip", func() bool { return len(a.gossip.Peers()) == 1 && len(b.gossip.Peers()) == 1 })
		never(t, "members of two clusters", 4*time.Second, func() bool { return len(a.group.Members()) != 1 || len(b.group.Members()) != 1 })
		if got := b.Status().Strangers; !slices.Equal(got, []string{"a"}) || a.Status().Strangers != nil {
			t.Errorf("at its join address, b finds the strangers %q", got)
		}
		_, err := b.links.mux.Link("a:1").Call(t.Context(), []byte{peer.CallStatus})
		if !errors.Is(err, transport.ErrNotSent) || !strings.Contains(err.Error(), "is of cluster") {
			t.Errorf("a call to a node of another cluster: %v", err)
		}
		c.leaderOf(a)
		c.leaderOf(b)
	})
}

// TestMovedNode starts a node again under another address for its peers.
func TestMovedNode(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T) {
		c := newCluster(t, 3, nil)
		joinEachOther(c.members)
		c.start()
		leader := c.settled()
		moved := c.others(leader)[0]
		moved.kill()
		moved.conf.Peer = moved.host + ":2"
		moved.start()
		until(t, "the node is found at its new address", func() bool { return moved.membership.Settled() })
		c.settled()
		for _, s := range leader.group.Members() {
			if s.ID == moved.id() && s.Addr != moved.conf.Peer {
				t.Errorf("%s is at %s", s.ID, s.Addr)
			}
		}
		if len(leader.group.Members()) != 3 {
			t.Errorf("%d members", len(leader.group.Members()))
		}
		c.sameState()
	})
}

// TestShuffledAddresses restarts most nodes at other addresses, which may be those of other members. A
// majority must take writes before the rest returns, and no member may be removed.
func TestShuffledAddresses(t *testing.T) {
	t.Parallel()
	for round := range random.Size(12, 100) {
		t.Run(strconv.Itoa(round), func(t *testing.T) {
			simulate(t, func(t *testing.T) {
				r, size := rand.New(rand.NewPCG(random.New(t).Uint64(), uint64(round))), 3+round%2*2
				c := newCluster(t, size, nil)
				joinEachOther(c.members)
				c.start()
				c.raised()
				c.settled()
				addrs := []string{"a:2", "b:2"}
				for _, m := range c.members {
					addrs = append(addrs, m.conf.Peer)
				}
				var stopped []*member
				for _, i := range r.Perm(size)[round%3/2:] { // sometimes one keeps running
					stopped = append(stopped, c.members[i])
				}
				for _, m := range c.members {
					if slices.Contains(stopped, m) {
						m.stop()
					} else {
						addrs = slices.DeleteFunc(addrs, func(addr string) bool { return addr == m.conf.Peer })
					}
				}
				r.Shuffle(len(addrs), func(i, j int) { addrs[i], addrs[j] = addrs[j], addrs[i] })
				for i, m := range stopped {
					t.Logf("%s starts at %s", m.host, addrs[i])
					m.conf.Peer, m.conf.Network = addrs[i], c.net.Host(addrs[i][:1])
					if m.start(); len(stopped)-1-i <= size/2 {
						conn := m.client()
						until(t, "a write", func() bool { return conn.Incr(t.Context(), "n").Err() == nil })
						until(t, "its address is recorded", m.membership.Settled)
						if members := m.group.Members(); len(members) != size {
							t.Fatalf("members: %v", members)
						}
					}
				}
				c.settled()
				c.sameState()
			})
		})
	}
}

// TestFounderLosesItsDisk restarts the node that has created the cluster alone, on an empty directory.
func TestFounderLosesItsDisk(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T) {
		c := startCluster(t, 1, nil)
		a := c.members[0]
		for range 2 {
			c.add(func(*Config) {}).start()
		}
		c.settled()
		c.sameState()
		b, cluster := c.members[1], a.dir.Identity().Cluster
		a.kill()
		c.leaderOf(c.others(a)...)
		b.machine.Pause(5 * time.Second)
		a.conf.DataDir, a.conf.Join = t.TempDir(), []string{b.conf.Gossip, c.members[2].conf.Gossip}
		a.start()
		until(t, "it is in a cluster", a.inConfiguration)
		if got := a.dir.Identity().Cluster; got != cluster {
			t.Fatalf("it has created cluster %s beside %s", got, cluster)
		}
		if code, body := a.ready(); code == http.StatusOK || !strings.Contains(body, "[-]voter") {
			t.Errorf("without a vote: %d %s", code, body)
		}
		c.settled()
	})
}

// TestSameName starts a node under the name of one that lives.
func TestSameName(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T) {
		c := startCluster(t, 3, nil)
		twin := c.add(func(conf *Config) { conf.Name = "b" })
		twin.start()
		never(t, "a second node of the same name was let in", 3*time.Second, func() bool {
			return twin.inConfiguration() || len(c.members[0].group.Members()) != 3
		})
		c.members[1].kill() // as if it had lost its disk, and come back as the twin
		until(t, "the twin takes its place", func() bool { return twin.status.self().Voter })
		if n := len(c.members[0].group.Members()); n != 3 {
			t.Errorf("%d members", n)
		}
		c.settled()
		c.sameState()
	})
}

// TestLostVoters has two of three voters lose their disks at once. They come back
// empty under their names and addresses, and must not vote in the place of those
// that they were: what only these had acknowledged would be lost.
func TestLostVoters(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T) {
		c := startCluster(t, 3, nil)
		leader := c.settled()
		leader.must("SET", "k", "v")
		lost := c.others(leader)
		for _, m := range lost {
			m.kill()
			m.machine.ReplaceDisk()
		}
		until(t, "the leader steps down", func() bool { return !leader.Leads() })
		for _, m := range lost {
			m.start()
		}
		never(t, "a node leads without a quorum", 5*time.Second, func() bool {
			return slices.ContainsFunc(c.members, func(m *member) bool { return m.Leads() })
		})
	})
}

// TestWrongDirectory starts a follower without its data while the other is down, and then with it. The leader
// must not have begun a removal that it cannot commit, or the two would have no quorum.
func TestWrongDirectory(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T) {
		c := startCluster(t, 3, nil)
		leader := c.settled()
		dead, slipped := c.others(leader)[0], c.others(leader)[1]
		dead.kill()
		leader.must("SET", "k", "v")
		slipped.kill()
		right := slipped.conf.DataDir
		slipped.conf.DataDir, slipped.conf.Join = right+"-unmounted", []string{leader.conf.Gossip}
		slipped.start()
		time.Sleep(4 * time.Second)
		slipped.stop()
		slipped.conf.DataDir = right
		slipped.start()
		conn := leader.client()
		until(t, "a write", func() bool { return conn.Set(t.Context(), "k", "w", 0).Err() == nil })
	})
}

// TestDeadMember kills one of four nodes, and then another: the first is
// removed, the second is not, since two would be left.
func TestDeadMember(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T) {
		c := startCluster(t, 3, func(conf *Config) { conf.DeadAfter = time.Second })
		c.add(func(conf *Config) { conf.BootstrapExpect, conf.DeadAfter = 3, time.Second }).start()
		leader := c.settled()
		dead := c.others(leader)
		dead[0].kill()
		until(t, "the dead member is removed", func() bool { return len(leader.group.Members()) == 3 })
		dead[1].kill()
		never(t, "a member was removed that the quorum needs", 5*time.Second, func() bool { return len(leader.group.Members()) < 3 })
		leader.must("SET", "k", "v")
		if err := leader.Remove(t.Context(), dead[2].conf.Name, true); err == nil {
			t.Error("a member was removed that the quorum needs")
		}
		dead[0].start() // it was removed while it was away, so it joins again
		until(t, "it is a voter again", func() bool { return dead[0].status.self().Voter && dead[0].membership.Settled() })
	})
}

// A cluster that began with five nodes can lose one more after it is scaled down to three.
func TestScaleDownBelowBootstrapExpect(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T) {
		c := startCluster(t, 5, func(conf *Config) { conf.DeadAfter = time.Second })
		leader := c.settled()
		others := c.others(leader)
		others[0].kill()
		others[1].kill()
		until(t, "both are removed", func() bool { return len(leader.group.Members()) == 3 })
		others[2].kill()
		leader.must("SET", "k", "v")
	})
}

// TestReady isolates a follower, and then the leader.
func TestReady(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T) {
		c := startCluster(t, 3, nil)
		ready := func(m *member) bool { code, _ := m.ready(); return code == http.StatusOK }
		until(t, "all nodes ready", func() bool {
			return ready(c.members[0]) && ready(c.members[1]) && ready(c.members[2])
		})
		for _, which := range []string{"follower", "leader"} {
			leader := c.settled()
			cut := leader
			if which == "follower" {
				cut = c.others(leader)[0]
			}
			c.isolate(cut)
			until(t, which+" not ready", func() bool {
				_, body := cut.ready()
				return strings.Contains(body, "[-]leader no leader is known\n") && strings.Contains(body, "[+]member ok\n")
			})
			until(t, which+" does not know its lag", func() bool {
				_, body := cut.ready()
				return strings.Contains(body, "[-]replayed the leader has not reported its position\n")
			})
			until(t, "the others ready", func() bool {
				return ready(c.others(cut)[0]) && ready(c.others(cut)[1])
			})
			c.net.HealAll()
			until(t, which+" ready again", func() bool { return ready(cut) })
		}
	})
}

// TestExpiry lets keys expire without any client: the leader sees to it, and
// all nodes remove them. Their time never goes back, whoever leads.
func TestExpiry(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T) {
		c := startCluster(t, 3, nil)
		var latest [3]int64
		watch := func() (keys int) {
			for i, m := range c.members {
				var now int64
				m.replica.View(func(s *fsm.State) { now, keys = s.Now(), keys+s.Len(0) })
				if now < latest[i] {
					t.Fatalf("%s: time went from %d back to %d", m.host, latest[i], now)
				}
				latest[i] = now
			}
			return keys
		}
		for round := range 4 {
			conn := c.members[round%3].client()
			c.members[round%3].must("MSET", "x", "v", "y", "v", "z", "v")
			until(t, "all nodes hold the keys", func() bool { return watch() == 9 })
			_, err := conn.Pipelined(t.Context(), func(p redis.Pipeliner) error {
				for _, key := range []string{"x", "y", "z"} {
					p.Expire(t.Context(), key, time.Second)
				}
				return nil
			})
			if err != nil {
				t.Fatal(err)
			}
			if round%2 == 1 {
				c.settled().Transfer(context.Background(), "")
			}
			until(t, "the keys are gone everywhere", func() bool { return watch() == 0 })
			if n := conn.Exists(t.Context(), "x", "y", "z").Val(); n != 0 {
				t.Errorf("%d keys exist", n)
			}
		}
		c.sameState()
	})
}

// The leader dies when only the new voters know of their promotion. The member that has missed it must vote for one.
func TestPromotionThatAVoterMissed(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T) {
		c := startCluster(t, 3, nil)
		leader := c.settled()
		missed, stale := c.others(leader)[0], c.others(leader)[1]
		missed.kill()
		fresh := c.add(func(conf *Config) { conf.Join = []string{leader.conf.Gossip} })
		fresh.start()
		c.settled()
		c.sameState()
		stale.kill()
		go leader.client().Set(t.Context(), "k", "so that the new voter has the longest log", 0)
		until(t, "the write", func() bool { return fresh.group.LastIndex() > fresh.replica.Applied() })
		leader.kill()
		missed.conf.Join, stale.conf.Join = []string{fresh.conf.Gossip}, []string{fresh.conf.Gossip}
		missed.start()
		stale.start()
		c.leaderOf(missed, stale, fresh)
	})
}

package node

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/trivetdb/trivet/node/internal/vfs"
	"github.com/trivetdb/trivet/test/random"
	"github.com/trivetdb/trivet/transport"
)

// clone returns a node on a new machine, with the name and secret of m and a copy of its data directory.
// m must be stopped. The clone has no join addresses.
func (c *cluster) clone(m *member) *member {
	c.t.Helper()
	twin := c.add(func(conf *Config) {
		conf.Name, conf.DataDir, conf.BootstrapExpect, conf.Join = m.conf.Name, m.conf.DataDir, m.conf.BootstrapExpect, nil
	})
	if err := copyTree(m.machine.Files(), twin.machine.Files(), m.conf.DataDir); err != nil {
		c.t.Fatal(err)
	}
	return twin
}

func copyTree(from, to vfs.FS, dir string) error {
	entries, err := from.ReadDir(dir)
	if err != nil {
		return err
	}
	if err := to.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	for _, e := range entries {
		path := filepath.Join(dir, e.Name())
		var content []byte
		if e.IsDir() {
			err = copyTree(from, to, path)
		} else if content, err = vfs.ReadFile(from, path); err == nil && e.Name() != "ballast" {
			err = vfs.WriteFile(to, path, content)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// cloneAll copies all three nodes of a new cluster, which has the key "site", and restarts the originals.
func cloneAll(t *testing.T) (c *cluster, originals, clones []*member) {
	c = startCluster(t, 3, nil)
	c.settled().must("SET", "site", "original")
	originals = slices.Clone(c.members)
	for _, m := range originals {
		m.stop()
	}
	for _, m := range originals {
		clones = append(clones, c.clone(m))
	}
	joinEachOther(originals)
	joinEachOther(clones)
	for _, m := range originals {
		m.start()
	}
	c.settled()
	return c, originals, clones
}

func joinEachOther(members []*member) {
	var addrs []string
	for _, m := range members {
		addrs = append(addrs, m.conf.Gossip)
	}
	for _, m := range members {
		m.conf.Join = addrs
	}
}

// A watchedNetwork counts the dials to some nodes.
type watchedNetwork struct {
	transport.Network
	watched []*member
	dials   *atomic.Int64
}

func (w watchedNetwork) Dial(ctx context.Context, addr string) (net.Conn, error) {
	if slices.ContainsFunc(w.watched, func(m *member) bool { return m.conf.Peer == addr }) {
		w.dials.Add(1)
	}
	return w.Network.Dial(ctx, addr)
}

// tryToWrite sets the key "site" at each of the nodes that runs and takes the write.
func tryToWrite(ctx context.Context, members []*member, value string) {
	for _, m := range members {
		if m.Node != nil {
			conn := m.client()
			conn.Set(ctx, "site", value, 0)
			conn.Close()
		}
	}
}

// mustBeUntouched checks that the originals are a whole cluster at their own addresses, with their own data.
func (c *cluster) mustBeUntouched(originals []*member) {
	c.t.Helper()
	c.leaderOf(originals...)
	for _, m := range originals {
		self, _ := m.group.Self()
		if got := m.must("GET", "site"); got != "original" || self.Addr != m.conf.Peer || !self.Voter || len(m.Fatal()) > 0 {
			c.t.Errorf("%s is at %s and has %q; about to exit: %v", m.host, self.Addr, got, len(m.Fatal()) > 0)
		}
	}
}

func inRounds(t *testing.T, rounds int, f func(*testing.T, *rand.Rand)) {
	t.Parallel()
	for round := range rounds {
		t.Run(strconv.Itoa(round), func(t *testing.T) {
			simulate(t, func(t *testing.T) { f(t, rand.New(rand.NewPCG(random.New(t).Uint64(), uint64(round)))) })
		})
	}
}

// Copies that are told to join only each other never dial the original, however the nodes of both start and
// stop. They become a cluster of their own.
func TestCopiesKeepToThemselves(t *testing.T) {
	inRounds(t, random.Size(3, 40), func(t *testing.T, r *rand.Rand) {
		c, originals, clones := cloneAll(t)
		var dials atomic.Int64
		for _, m := range clones {
			m.conf.Network = watchedNetwork{m.conf.Network, originals, &dials}
		}
		for range 10 {
			if m := slices.Concat(clones, clones, originals)[r.IntN(9)]; m.Node == nil {
				m.start()
			} else if r.IntN(2) == 0 {
				m.kill()
			}
			time.Sleep(time.Duration(r.IntN(3000)) * time.Millisecond)
			tryToWrite(t.Context(), clones, "copy")
		}
		for _, m := range c.members {
			if m.Node == nil {
				m.start()
			}
		}
		for _, m := range clones {
			until(t, "the copies have moved", m.membership.Settled)
		}
		c.leaderOf(clones...).must("SET", "site", "copy")
		if n := dials.Load(); n > 0 {
			t.Errorf("the copies have dialed the original %d times", n)
		}
		c.mustBeUntouched(originals)
	})
}

// Copies that still have the original's --join get no place in it, even while their originals are down. With
// their own --join they then become a cluster of their own.
func TestCopiesThatJoinTheOriginal(t *testing.T) {
	inRounds(t, random.Size(3, 40), func(t *testing.T, r *rand.Rand) {
		c, originals, clones := cloneAll(t)
		r.Shuffle(len(clones), func(i, j int) { clones[i], clones[j] = clones[j], clones[i] })
		started := clones[:1+r.IntN(3)]
		for _, m := range originals {
			m.kill()
			time.Sleep(time.Duration(r.IntN(8000)) * time.Millisecond)
			for _, twin := range started {
				if twin.Node == nil {
					twin.conf.Join = m.conf.Join
					twin.start()
				}
			}
			time.Sleep(8 * time.Second)
			tryToWrite(t.Context(), clones, "copy")
			m.start()
			c.mustBeUntouched(originals)
		}
		if why := started[0].Status().Rejection; len(started) == 1 && !strings.Contains(why, "is a copy") {
			t.Errorf("the copy says: %q", why)
		}
		for _, m := range started {
			m.stop()
		}
		time.Sleep(time.Minute) // gossip gives up on them
		joinEachOther(clones)
		for _, m := range clones {
			m.start()
		}
		c.leaderOf(clones...).must("SET", "site", "copy")
		c.mustBeUntouched(originals)
	})
}

// A restore drill with one volume needs nothing of the original.
func TestCopyIsRecovered(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T) {
		c, originals, clones := cloneAll(t)
		m := clones[0]
		m.conf.Recover = m.conf.Name + ":drill"
		m.start()
		c.leaderOf(m).must("SET", "site", "copy")
		c.mustBeUntouched(originals)
	})
}

// The clone of a whole machine advertises its original's address.
func TestCopyAtTheSameAddress(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T) {
		c, originals, clones := cloneAll(t)
		m, twin := originals[0], clones[0]
		twin.conf.Advertise = m.host
		want := fmt.Sprintf("already running at %s", m.conf.Peer)
		if n, err := twin.open(twin.conf); err == nil || !strings.Contains(err.Error(), want) {
			twin.Node = n
			t.Fatalf("beside its original: %v", err)
		}
		m.stop()
		twin.start()
		m.start()
		until(t, "the copy exits", func() bool { return len(twin.Fatal()) > 0 })
		if err := <-twin.Fatal(); !strings.Contains(err.Error(), want) {
			t.Error(err)
		}
		twin.kill()
		c.mustBeUntouched(originals)
	})
}

// A cluster that has not moved needs no gossip to restart, also from the directories of a version without
// an address book.
func TestRestartWithoutGossip(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T) {
		c := startCluster(t, 3, nil)
		for _, upgraded := range []bool{false, true} {
			time.Sleep(time.Second)
			for _, m := range c.members {
				m.stop()
				m.conf.Join = nil
				if upgraded {
					m.machine.Files().RemoveAll(filepath.Join(m.conf.DataDir, "addresses.json"))
				}
			}
			for _, m := range c.members {
				m.start()
			}
			c.settled().must("SET", "k", "v")
		}
	})
}

// Copies that leave tell gossip that their originals have left. New nodes must not take that for the end of the cluster.
func TestNewNodesAfterCopiesLeft(t *testing.T) {
	inRounds(t, random.Size(3, 40), func(t *testing.T, _ *rand.Rand) {
		c, originals, clones := cloneAll(t)
		for _, m := range clones {
			m.conf.Join = originals[0].conf.Join
			m.start()
		}
		time.Sleep(3 * time.Second)
		var stopped sync.WaitGroup
		for _, m := range clones {
			stopped.Go(m.stop)
		}
		stopped.Wait()
		for _, m := range clones {
			m.machine.ReplaceDisk()
			m.start()
		}
		never(t, "a second cluster", 15*time.Second, func() bool { return slices.ContainsFunc(clones, (*member).inConfiguration) })
		c.mustBeUntouched(originals)
	})
}

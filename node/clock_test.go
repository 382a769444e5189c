package node

import (
	"context"
	"encoding/binary"
	"fmt"
	"math"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/node/internal/clock"
	"github.com/trivetdb/trivet/node/internal/peer"
	"github.com/trivetdb/trivet/test/random"
)

// skews are by how much the clocks of a cluster's nodes are wrong.
type skews map[string]*atomic.Pointer[skew]

// A skew is by how much a clock is wrong, and until when.
type skew struct {
	by  time.Duration
	end time.Time
}

// set makes the clock of a node wrong by d.
func (s skews) set(m *member, d time.Duration) { s.jump(m, d, 24*time.Hour) }

// jump makes the clock of a node wrong for a time.
func (s skews) jump(m *member, by, lasts time.Duration) (end time.Time) {
	end = time.Now().Add(lasts)
	s[m.host].Store(&skew{by, end})
	return end
}

// startSkewed runs three nodes whose clocks are wrong as given: those of a, b and c.
func startSkewed(t *testing.T, reads string, wrong ...time.Duration) (*cluster, skews) {
	s := skews{}
	for i, d := range wrong {
		host := string(rune('a' + i))
		s[host] = new(atomic.Pointer[skew])
		s.set(&member{host: host}, d)
	}
	c := startCluster(t, len(wrong), func(conf *Config) {
		conf.Reads = reads
		wrong := s[conf.Name]
		conf.Clock = func() time.Time {
			now := time.Now()
			if w := wrong.Load(); now.Before(w.end) {
				return now.Add(w.by)
			}
			return now
		}
	})
	for _, m := range c.members {
		until(t, "a look at all clocks", func() bool { return m.clock.Sampled() == len(wrong) })
	}
	return c, s
}

// lead hands the leadership to a node. On virtual time the first try has to succeed.
func (c *cluster) lead(m *member) {
	c.t.Helper()
	until(c.t, m.host+" leads", func() bool {
		if c.settled() == m {
			return true
		}
		if err := c.settled().Transfer(context.Background(), m.host); err != nil && c.world != nil {
			c.t.Fatalf("transfer to %s: %v", m.host, err)
		}
		return false
	})
	until(c.t, "the term's first entry", func() bool { _, err := m.replica.Lag(context.Background()); return err == nil })
}

// ends checks that a key that is set for a second ends after about that, and that
// another lives on.
func (c *cluster) ends(on *member) {
	c.t.Helper()
	ctx := context.Background()
	conn := on.client()
	if err := conn.Set(ctx, "lives", "v", 10*time.Minute).Err(); err != nil {
		c.t.Fatal(err)
	}
	began := time.Now()
	if err := conn.Set(ctx, "lock", "v", time.Second).Err(); err != nil {
		c.t.Fatal(err)
	}
	set := time.Now()
	until(c.t, "the key ends", func() bool {
		asked := time.Since(set)
		n, err := conn.Exists(ctx, "lock").Result()
		if err != nil || n == 1 && asked > time.Second+clock.MaxSkew {
			c.t.Fatalf("what was set for a second, after %v: %d, %v", asked, n, err)
		}
		return n == 0
	})
	// A leader that is ahead, within the bound, may be told so meanwhile.
	if took := time.Since(began); took < 900*time.Millisecond-set.Sub(began) {
		c.t.Errorf("what was set for a second lived for %v", took)
	}
	if on.client().Exists(ctx, "lives").Val() != 1 {
		c.t.Error("what was set for ten minutes is gone")
	}
}

// logTime fails the test where the log's time is far from the true one.
func (c *cluster) logTime() {
	c.t.Helper()
	for _, m := range c.members {
		if m.Node == nil {
			continue
		}
		if ahead := time.Until(time.UnixMilli(m.stateTime())); ahead > clock.MaxSkew+clock.MaxRoundTrip/2 {
			c.t.Errorf("the time of %s's state is ahead by %v", m.host, ahead)
		}
	}
}

// TestClocksApart asks three nodes in turn for a key that ends. Their clocks are 150 ms
// apart.
func TestClocksApart(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T) {
		c, _ := startSkewed(t, Linearizable, 0, 150*time.Millisecond, -150*time.Millisecond)
		ctx := context.Background()
		for _, m := range c.members {
			c.lead(m)
			var conns []*redis.Client
			for _, other := range append(c.others(m), m) {
				conns = append(conns, other.client())
			}
			for round := range random.Size(2, 7) {
				key := fmt.Sprint(m.host, round)
				began := time.Now()
				if err := conns[2].Set(ctx, key, "v", 200*time.Millisecond).Err(); err != nil {
					t.Fatal(err)
				}
				set, gone := time.Now(), false
				for i, asked := 0, time.Duration(0); i < 9 || asked < 450*time.Millisecond; i++ {
					asked = time.Since(set)
					n, err := conns[i%3].Exists(ctx, key).Result()
					passed := time.Since(began)
					switch {
					case err != nil:
						t.Fatal(err)
					case n == 1 && gone:
						t.Fatalf("%s leads: after %v a key was back that had ended", m.host, passed)
					case n == 0 && passed < 170*time.Millisecond:
						t.Fatalf("%s leads: a key set for 200 ms was hidden after %v", m.host, passed)
					}
					gone = n == 0
				}
				if !gone {
					t.Fatalf("%s leads: a key set for 200 ms is there after 450", m.host)
				}
			}
		}
		c.sameState()
	})
}

// TestFollowerAhead reads from a node whose clock is an hour ahead.
func TestFollowerAhead(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T) {
		c, s := startSkewed(t, Local, 0, 0, 0)
		ahead := c.others(c.settled())[0]
		s.set(ahead, time.Hour)
		ctx := context.Background()
		began := time.Now()
		c.settled().must("SET", "k", "v", "EX", "60")
		c.settled().must("RPUSH", "list", "a")
		c.settled().must("EXPIRE", "list", "60")
		conn := ahead.client()
		for _, reads := range []string{"local", "linearizable"} {
			if err := conn.Do(ctx, "CLIENT", "READS", reads).Err(); err != nil {
				t.Fatal(err)
			}
			until(t, "the key", func() bool { return ahead.peek("k") == "v" })
			never(t, reads+" reads hide a key that lives", time.Second, func() bool { return conn.Exists(ctx, "k").Val() != 1 })
			if ttl := conn.PTTL(ctx, "k").Val(); ttl < time.Minute-time.Since(began)-2*clock.MaxSkew || ttl > time.Minute {
				t.Errorf("%s reads: it lives for %v", reads, ttl)
			}
		}
		if got, err := conn.BLPop(ctx, time.Second, "list").Result(); err != nil || got[1] != "a" {
			t.Errorf("popped %v, %v", got, err)
		}
		c.ends(ahead)
	})
}

// TestLeaderJumps has the clock of the leader jump ahead for 0.1 s, of three nodes
// and of one.
func TestLeaderJumps(t *testing.T) {
	t.Parallel()
	for _, nodes := range []int{1, 3} {
		t.Run(fmt.Sprint(nodes), func(t *testing.T) {
			t.Parallel()
			simulate(t, func(t *testing.T) {
				c, s := startSkewed(t, Linearizable, make([]time.Duration, nodes)...)
				leader := c.settled()
				leader.must("SET", "before", "v", "EX", "60")
				for end := s.jump(leader, time.Hour, 100*time.Millisecond); time.Now().Before(end); {
					leader.must("INCR", "n")
				}
				c.logTime()
				c.ends(leader)
				if leader.client().Exists(context.Background(), "before").Val() != 1 {
					t.Error("a key that lives was removed")
				}
				c.logTime()
			})
		})
	}
}

// TestClockSkew wants each node to know how wrong its clock is.
func TestClockSkew(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T) {
		c, _ := startSkewed(t, Local, 0, time.Hour, -150*time.Millisecond)
		for i, want := range []time.Duration{0, time.Hour, -150 * time.Millisecond} {
			until(t, "the skew", func() bool {
				families, err := c.members[i].metrics.registry.Gather()
				if err != nil {
					t.Fatal(err)
				}
				for _, f := range families {
					if f.GetName() == "trivet_clock_skew_seconds" {
						return math.Abs(f.Metric[0].GetGauge().GetValue()-want.Seconds()) < 0.05
					}
				}
				return false
			})
		}
	})
}

// TestNextLeaderGoesOn has a leader tell a majority what it tells readers, which the
// next leader, who was not told, is not to be behind.
func TestNextLeaderGoesOn(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T) {
		c, _ := startSkewed(t, Linearizable, 0, 0, 0)
		a, b, next := c.members[0], c.members[1], c.members[2]
		c.lead(a)
		told := time.Now().Add(time.Minute).UnixMilli()
		for _, m := range []*member{a, b} {
			if _, err := a.links.call(t.Context(), m.addresses.peer, append(binary.AppendVarint([]byte{peer.CallTime}, told), m.id()...)); err != nil {
				t.Fatal(err)
			}
		}
		c.lead(next)
		read, err := next.CatchUp(t.Context(), true)
		if now := next.stateTime(); err != nil || read < told || now < told {
			t.Errorf("%d was told; the next leader stamps %d, and tells %d, %v", told, now, read, err)
		}
	})
}

// TestLogAhead starts from a log whose time is an hour ahead, as older versions made
// it: what is to end does, also under the next leader.
func TestLogAhead(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T) {
		c, _ := startSkewed(t, Linearizable, 0, 0, 0)
		leader := c.settled()
		e := fsm.Entry{Time: time.Now().Add(time.Hour).UnixMilli()}
		if _, _, err := leader.group.Propose(func() ([]byte, error) { return e.Append(nil), nil }); err != nil {
			t.Fatal(err)
		}
		c.ends(leader)
		next := c.others(leader)[0]
		c.lead(next)
		c.ends(next)
		c.sameState()
	})
}

// TestNewLeaderClock has nodes lead whose clocks are an hour wrong and whose processes have just
// started.
func TestNewLeaderClock(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T) {
		c, s := startSkewed(t, Linearizable, 0, 0, 0)
		leader, next := c.members[0], c.members[1]
		for _, wrong := range []time.Duration{time.Hour, -time.Hour} {
			c.lead(leader)
			leader.must("SET", "before", "v", "EX", "60")
			next.stop()
			s.set(next, wrong)
			next.start()
			c.lead(next)
			began := time.Now()
			c.ends(next)
			c.logTime()
			if late := began.Sub(time.UnixMilli(next.stateTime())); late > 2*time.Second {
				t.Errorf("its clock is wrong by %v: the log's time is late by %v", wrong, late)
			}
			if next.client().Exists(context.Background(), "before").Val() != 1 {
				t.Error("a key that lives was removed")
			}
		}
	})
}

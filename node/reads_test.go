package node

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/trivetdb/trivet/test/random"
)

// TestReadsElsewhere writes at one node and reads at another at once, as connections of
// one pool do that are spread over a cluster with default settings.
func TestReadsElsewhere(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T) {
		c := startCluster(t, 3, func(conf *Config) { conf.OnFollower, conf.Reads = "", "" })
		c.settled()
		ctx := t.Context()
		var conns []*redis.Client
		for _, m := range c.members {
			conns = append(conns, m.client())
		}
		old, r := 0, random.New(t)
		for i := range 300 {
			from := r.IntN(3)
			if err := conns[from].Set(ctx, "k", i, 0).Err(); err != nil {
				t.Fatal(err)
			}
			if got, err := conns[(from+1+r.IntN(2))%3].Get(ctx, "k").Int(); err != nil {
				t.Fatal(err)
			} else if got != i {
				old++
			}
		}
		if old > 0 {
			t.Errorf("%d of 300 reads did not find what was acknowledged at another node", old)
		}
	})
}

// TestLinearizableByDefault checks the default of --reads in each mode of --on-follower.
func TestLinearizableByDefault(t *testing.T) {
	t.Parallel()
	for _, mode := range []string{"", Auto, Redirect, Forward} {
		conf := Config{OnFollower: mode}
		conf.setDefaults()
		if conf.Reads != Linearizable {
			t.Errorf("with on-follower %q, reads are %s", mode, conf.Reads)
		}
	}
}

// TestLocalReads has two connections to each node: the one finds what the other was told, though
// reads are local.
func TestLocalReads(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T) {
		c := startCluster(t, 3, func(conf *Config) { conf.OnFollower, conf.Reads = Forward, Local })
		c.settled()
		ctx := t.Context()
		for _, m := range c.members {
			old := 0
			one, other := m.client(), m.client()
			defer other.Close()
			for i := range 200 {
				if err := one.Set(ctx, "k", i, 0).Err(); err != nil {
					t.Fatal(err)
				}
				if got, err := other.Get(ctx, "k").Int(); err != nil {
					t.Fatal(err)
				} else if got != i {
					old++
				}
			}
			if old > 0 {
				t.Errorf("on %s, %d of 200 reads were older than what the node had acknowledged", m.host, old)
			}
		}
	})
}

// TestUsersElsewhere makes users at one node, who come in at another at once.
func TestUsersElsewhere(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T) {
		c := startCluster(t, 3, nil)
		c.settled()
		ctx := t.Context()
		for i := range 30 {
			name := fmt.Sprint("u", i)
			if err := c.members[i%3].client().Do(ctx, "ACL", "SETUSER", name, "on", ">secret", "+@all", "~*").Err(); err != nil {
				t.Fatal(err)
			}
			conn := c.members[(i+1)%3].client(login(name, "secret"))
			if err := conn.Ping(ctx).Err(); err != nil {
				t.Errorf("%s made at %s, comes to %s: %v", name, c.members[i%3].host, c.members[(i+1)%3].host, err)
			}
			conn.Close()
		}
	})
}

// TestSleepyLeader reads from a leader that believes for long that it leads, as
// a process does that was stopped and goes on. The others have gone on without
// it; what they sent to it before reaches it only now.
func TestSleepyLeader(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T) {
		c := startCluster(t, 3, func(conf *Config) {
			conf.Reads = Linearizable
			if conf.Name == "c" {
				conf.HeartbeatTimeout = time.Minute // its lease is long, too
			}
		})
		a, b, old := c.members[0], c.members[1], c.members[2]
		c.lead(old)
		ctx := context.Background()
		at := func(m *member, f func(*redis.Client) error) {
			t.Helper()
			if err := f(m.client()); err != nil {
				t.Fatalf("on %s: %v", m.host, err)
			}
		}
		for range 3 {
			at(old, func(r *redis.Client) error { return r.Set(ctx, "k", "old", 0).Err() })
			reader := old.client()
			at(old, func(*redis.Client) error { return reader.Get(ctx, "k").Err() })
			c.net.Delay(10 * time.Millisecond) // so that answers are under way at all times
			time.Sleep(100 * time.Millisecond)
			c.isolate(old)
			c.net.Delay(0)
			c.leaderOf(a, b)
			at(b, func(r *redis.Client) error { return r.Set(ctx, "k", "new", 0).Err() })
			if !old.Leads() {
				t.Fatal("it does not believe that it leads: nothing is tested")
			}
			got := make(chan string)
			go func() {
				s, err := reader.Get(ctx, "k").Result()
				got <- s + kindOf(err)
			}()
			time.Sleep(50 * time.Millisecond)
			c.net.HealAll()
			if s := <-got; s != "new" && s != "loading" {
				t.Fatalf("read %q from the old leader after \"new\" was acknowledged", s)
			}
			c.lead(old)
		}
	})
}

// TestReadWithoutMajority reads from all nodes of a cluster that has just lost its
// majority: each read is held for as long as a write would be.
func TestReadWithoutMajority(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T) {
		c := startCluster(t, 3, func(conf *Config) { conf.Reads = Linearizable })
		leader := c.settled()
		leader.must("SET", "k", "v")
		for _, m := range c.members {
			c.isolate(m)
		}
		type answer struct {
			on   string
			kind string
			took time.Duration
		}
		answers := make(chan answer)
		for _, m := range c.members {
			conn := m.client()
			go func() {
				began := time.Now()
				err := conn.Get(context.Background(), "k").Err()
				answers <- answer{m.host, kindOf(err), time.Since(began)}
			}()
		}
		for range c.members {
			a := <-answers
			if hold := (Timing{}).withDefaults().Hold; a.kind != "loading" || a.took < hold || a.took > hold+instant {
				t.Errorf("on %s: %q after %v", a.on, a.kind, a.took)
			}
		}
	})
}

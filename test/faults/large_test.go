//go:build servers || faults

package faults

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/trivetdb/trivet/test/cluster"
	"github.com/trivetdb/trivet/test/random"
)

// smallClients has clients on each node write and read small values, one after the other, until
// stop is called.
func smallClients(t *testing.T, c *cluster.Cluster, each int) (rounds *atomic.Int64, stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	var clients sync.WaitGroup
	rounds = new(atomic.Int64)
	for _, n := range c.Nodes {
		for i := range each {
			clients.Go(func() { small(ctx, t, n, fmt.Sprintf("small:%s:%d", n.Name, i), rounds) })
		}
	}
	return rounds, func() {
		cancel()
		clients.Wait()
	}
}

func small(until context.Context, t *testing.T, n *cluster.Node, key string, rounds *atomic.Int64) {
	conn := n.Client()
	defer conn.Close()
	ctx := context.Background()
	for i := 0; until.Err() == nil; i++ {
		if err := conn.Set(ctx, key, i, 0).Err(); err != nil {
			t.Errorf("SET at %s: %v", n.Name, err)
			return
		}
		if got, err := conn.Get(ctx, key).Int(); err != nil || got != i {
			t.Errorf("GET at %s: got %d, %v, want %d", n.Name, got, err, i)
			return
		}
		rounds.Add(1)
		time.Sleep(rest)
	}
}

// TestLargeValues sends values of up to 2 MB, in a long run 64 MB, through the leader and through a follower
// while others write and read small ones. Nobody meets an error, and the leader stays.
func TestLargeValues(t *testing.T) {
	together(t)
	c := cluster.Start(t, 3, "--on-follower", "forward")
	leader := c.Settled()
	before, err := leader.Status(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	c.Leveled() // so that large values go in parts
	rounds, stop := smallClients(t, c, 2)
	defer stop()
	for _, n := range []*cluster.Node{leader, c.Others(leader)[0]} {
		conn := patient(n)
		defer conn.Close()
		where := " at the leader"
		if n != leader {
			where = " at a follower"
		}
		at := func(what string, f func(ctx context.Context) error) {
			seen := rounds.Load()
			c.Until("the others write and read", cluster.Patience, func(context.Context) bool { return rounds.Load() > seen || t.Failed() })
			if err := f(t.Context()); err != nil {
				t.Errorf("%s%s: %v", what, where, err)
			}
		}
		largeOps(conn, at)
	}
	stop()
	after, err := leader.Status(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	// An overloaded machine may cost a leader its place by itself, but not with each value.
	if n := after.Node.Term - before.Node.Term; n > 2 {
		t.Errorf("the term went from %d to %d", before.Node.Term, after.Node.Term)
	} else if n > 0 {
		t.Logf("there were %d elections", n)
	}
	c.SameState()
}

// patient returns a client that waits as long as large values may take.
func patient(n *cluster.Node) *redis.Client {
	return redis.NewClient(&redis.Options{Addr: n.Redis, MaxRetries: -1, ReadTimeout: 2 * time.Minute, WriteTimeout: time.Minute})
}

func largeOps(conn *redis.Client, at func(string, func(context.Context) error)) {
	unit := random.Size(32<<10, 1<<20) // of which 31 are more than goes into the log in one part
	value := strings.Repeat("0123456789abcdef", 4*unit)
	length := func(ctx context.Context, key string, want int) error {
		if n, err := conn.StrLen(ctx, key).Result(); err != nil || n != int64(want) {
			return fmt.Errorf("%s has %d bytes, not %d: %v", key, n, want, err)
		}
		return nil
	}
	at("SET of 32 units", func(ctx context.Context) error { return conn.Set(ctx, "a", value[:32*unit], 0).Err() })
	at("APPEND of 31 units", func(ctx context.Context) error {
		if err := conn.Append(ctx, "a", value[:31*unit]).Err(); err != nil {
			return err
		}
		return length(ctx, "a", 63*unit)
	})
	at("SET of 64 units", func(ctx context.Context) error { return conn.Set(ctx, "b", value, 0).Err() })
	at("MULTI of two times 32 units", func(ctx context.Context) error {
		_, err := conn.TxPipelined(ctx, func(tx redis.Pipeliner) error {
			tx.Set(ctx, "c", value[:32*unit], 0)
			tx.Incr(ctx, "n")
			tx.Set(ctx, "d", value[:32*unit], 0)
			return nil
		})
		return err
	})
	at("GETDEL of 64 units", func(ctx context.Context) error {
		got, err := conn.GetDel(ctx, "b").Result()
		if err == nil && got != value {
			err = fmt.Errorf("got %d other bytes", len(got))
		}
		return err
	})
	at("GET of 63 units", func(ctx context.Context) error {
		got, err := conn.Get(ctx, "a").Result()
		if err == nil && got != value[:32*unit]+value[:31*unit] {
			err = fmt.Errorf("got %d other bytes", len(got))
		}
		return err
	})
	at("DEL", func(ctx context.Context) error { return conn.Del(ctx, "a", "c", "d").Err() })
}

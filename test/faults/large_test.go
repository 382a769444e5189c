package faults

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/trivetdb/trivet/test/cluster"
)

// Waits are how long clients of small values wait while others send large ones.
type waits struct {
	t       *testing.T
	stop    chan struct{}
	clients sync.WaitGroup
	mu      sync.Mutex
	longest map[string]time.Duration // by kind of node and command
}

// startWaits has clients on each node write and read, one after the other.
func startWaits(t *testing.T, c *cluster.Cluster, each int) *waits {
	w := &waits{t: t, stop: make(chan struct{}), longest: map[string]time.Duration{}}
	leader := c.Leader()
	for _, n := range c.Nodes {
		kind := "follower"
		if n == leader {
			kind = "leader"
		}
		for i := range each {
			w.clients.Go(func() { w.run(n, kind, fmt.Sprintf("small:%s:%d", n.Name, i)) })
		}
	}
	return w
}

func (w *waits) run(n *cluster.Node, kind, key string) {
	conn := n.Client()
	defer conn.Close()
	ctx := context.Background()
	for i := 0; ; i++ {
		select {
		case <-w.stop:
			return
		default:
		}
		began := time.Now()
		if err := conn.Set(ctx, key, i, 0).Err(); err != nil {
			w.t.Errorf("SET at %s after %v: %v", n.Name, time.Since(began), err)
			return
		}
		wrote := time.Now()
		if got, err := conn.Get(ctx, key).Int(); err != nil || got != i {
			w.t.Errorf("GET at %s after %v: got %d, %v, want %d", n.Name, time.Since(wrote), got, err, i)
			return
		}
		w.note("SET at the "+kind, wrote.Sub(began))
		w.note("GET at the "+kind, time.Since(wrote))
	}
}

func (w *waits) note(what string, d time.Duration) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.longest[what] = max(w.longest[what], d)
}

// during runs f and returns the longest wait meanwhile.
func (w *waits) during(what string, f func()) (longest time.Duration) {
	w.mu.Lock()
	clear(w.longest)
	w.mu.Unlock()
	began := time.Now()
	f()
	took := time.Since(began)
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, d := range w.longest {
		longest = max(longest, d)
	}
	w.t.Logf("%-40s took %6v, others waited up to %5v: %v", what, took.Round(10*time.Millisecond), longest.Round(time.Millisecond), w.longest)
	return longest
}

// TestLargeValues sends values of up to 64 MB through the leader and through a follower
// while others write and read small ones. Nobody meets an error, and the leader stays.
func TestLargeValues(t *testing.T) {
	c := cluster.Start(t, 3, "--on-follower", "forward")
	leader := c.Settled()
	before, err := leader.Status(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	w := startWaits(t, c, 2)
	var longest time.Duration
	w.during("nothing large", func() { time.Sleep(2 * time.Second) })
	for _, n := range []*cluster.Node{leader, c.Others(leader)[0]} {
		conn := patient(n)
		defer conn.Close()
		where := " at the leader"
		if n != leader {
			where = " at a follower"
		}
		at := func(what string, f func(ctx context.Context) error) {
			longest = max(longest, w.during(what+where, func() {
				if err := f(t.Context()); err != nil {
					t.Errorf("%s%s: %v", what, where, err)
				}
			}))
		}
		largeOps(conn, at)
	}
	close(w.stop)
	w.clients.Wait()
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
	if longest > 2*time.Second { // far less on an idle machine
		t.Errorf("others waited for up to %v", longest)
	}
	c.SameState()
}

// patient returns a client that waits as long as large values may take.
func patient(n *cluster.Node) *redis.Client {
	return redis.NewClient(&redis.Options{Addr: n.Redis, MaxRetries: -1, ReadTimeout: 2 * time.Minute, WriteTimeout: time.Minute})
}

func largeOps(conn *redis.Client, at func(string, func(context.Context) error)) {
	const mb = 1 << 20
	value := strings.Repeat("0123456789abcdef", 4*mb)
	length := func(ctx context.Context, key string, want int) error {
		if n, err := conn.StrLen(ctx, key).Result(); err != nil || n != int64(want) {
			return fmt.Errorf("%s has %d bytes, not %d: %v", key, n, want, err)
		}
		return nil
	}
	at("SET of 32 MB", func(ctx context.Context) error { return conn.Set(ctx, "a", value[:32*mb], 0).Err() })
	at("APPEND of 31 MB", func(ctx context.Context) error {
		if err := conn.Append(ctx, "a", value[:31*mb]).Err(); err != nil {
			return err
		}
		return length(ctx, "a", 63*mb)
	})
	at("SET of 64 MB", func(ctx context.Context) error { return conn.Set(ctx, "b", value, 0).Err() })
	at("MULTI of two times 32 MB", func(ctx context.Context) error {
		_, err := conn.TxPipelined(ctx, func(tx redis.Pipeliner) error {
			tx.Set(ctx, "c", value[:32*mb], 0)
			tx.Incr(ctx, "n")
			tx.Set(ctx, "d", value[:32*mb], 0)
			return nil
		})
		return err
	})
	at("GETDEL of 64 MB", func(ctx context.Context) error {
		got, err := conn.GetDel(ctx, "b").Result()
		if err == nil && got != value {
			err = fmt.Errorf("got %d other bytes", len(got))
		}
		return err
	})
	at("GET of 63 MB", func(ctx context.Context) error {
		got, err := conn.Get(ctx, "a").Result()
		if err == nil && got != value[:32*mb]+value[:31*mb] {
			err = fmt.Errorf("got %d other bytes", len(got))
		}
		return err
	})
	at("DEL", func(ctx context.Context) error { return conn.Del(ctx, "a", "c", "d").Err() })
}

// large returns a value of 40 MB that differs from others.
func large(mark byte) string { return strings.Repeat(string(mark)+"123456789abcdef", 40<<20/16) }

// holds fails the test unless all nodes have one of the values.
func holds(t *testing.T, c *cluster.Cluster, key string, values ...string) {
	t.Helper()
	c.Settled()
	for _, n := range c.Nodes {
		conn := patient(n)
		got, err := conn.Get(t.Context(), key).Result()
		if conn.Close(); err != nil || !slices.Contains(values, got) {
			t.Errorf("%s at %s: %d bytes that begin with %.10q, %v", key, n.Name, len(got), got, err)
		}
	}
}

// killDuringSet sends a value to a node, kills the victim once some parts are in the log, and starts it
// again after the reply, whose error it returns. If the whole value was quicker than the test, it tries again.
func killDuringSet(t *testing.T, c *cluster.Cluster, victim, asked *cluster.Node, value string) error {
	t.Helper()
	const some, most = 20, 100 // log entries, of the 320 that 40 MB take
	conn := patient(asked)
	defer conn.Close()
	applied := func() uint64 {
		s, err := asked.Status(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		return s.Node.Applied
	}
	for range 10 {
		before, done := applied(), make(chan error, 1)
		go func() { done <- conn.Set(t.Context(), "k", value, 0).Err() }()
		var parts uint64
		c.Until("some parts", time.Minute, func(context.Context) bool { parts = applied() - before; return parts >= some })
		if parts <= most {
			victim.Kill()
			defer victim.Start()
			return <-done
		}
		if err := <-done; err != nil {
			t.Fatalf("without a fault: %v", err)
		}
	}
	t.Fatal("the value always came before the fault")
	return nil
}

// TestLargeDeaths kills the leader and the node that was asked while a large value is on
// its way, then all nodes, and has a new node fetch all from the others.
func TestLargeDeaths(t *testing.T) {
	c := cluster.Start(t, 3, "--on-follower", "forward")
	leader := c.Settled()
	asked := c.Others(leader)[0]
	c.Leveled()
	first, second := large('a'), large('b')
	if err := killDuringSet(t, c, leader, asked, first); err != nil {
		t.Errorf("while the leader died: %v", err)
	}
	holds(t, c, "k", first)

	if killDuringSet(t, c, asked, asked, second) == nil {
		t.Error("a node that was killed has answered")
	}
	holds(t, c, "k", first, second)

	for _, n := range c.Nodes[1:] { // the first one has only its log
		conn := patient(n)
		if err := conn.Do(t.Context(), "SAVE").Err(); err != nil {
			t.Error(err)
		}
		conn.Close()
	}
	for _, n := range c.Nodes {
		n.Signal(syscall.SIGKILL)
	}
	for _, n := range c.Nodes {
		n.Kill()
		n.Start()
	}
	holds(t, c, "k", first, second)
	for _, n := range c.Nodes {
		if log, err := os.ReadFile(n.Log); err != nil || strings.Contains(string(log), "the data are damaged") {
			t.Errorf("%s takes what a kill left for damaged: %v", n.Name, err)
		}
	}

	fresh := c.Others(c.Settled())[0]
	fresh.Kill()
	if err := os.RemoveAll(fresh.Dir); err != nil {
		t.Fatal(err)
	}
	fresh.Start()
	holds(t, c, "k", first, second)
	c.SameState()
}

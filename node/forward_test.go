package node

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/test/random"
)

// An incrementer increments one counter that all share, and notes what it was
// told.
type incrementer struct {
	on       *member
	replies  []int64
	unknown  int
	strange  []error // that no client should ever see
	failures map[string]int
	done     atomic.Int64
	refused  atomic.Bool // it was told LOADING
}

// increment runs incrementers, some on each node, until stop is closed. A
// client goes to connections of its own after an error.
func increment(members []*member, each int, stop <-chan struct{}) (all []*incrementer, wait *sync.WaitGroup) {
	wait = &sync.WaitGroup{}
	for _, m := range members {
		for range each {
			in := &incrementer{on: m, failures: map[string]int{}}
			all = append(all, in)
			wait.Go(func() { in.run(stop) })
		}
	}
	return all, wait
}

func (in *incrementer) run(stop <-chan struct{}) {
	conn := in.on.client()
	defer conn.Close()
	for {
		select {
		case <-stop:
			return
		default:
		}
		n, err := conn.Incr(context.Background(), "n").Result()
		switch kind := kindOf(err); kind {
		case "":
			in.replies = append(in.replies, n)
			in.done.Add(1)
		case "loading", "refused", "moved":
			in.failures[kind]++
			if kind == "loading" {
				in.refused.Store(true)
			}
			time.Sleep(5 * time.Millisecond)
		case "unknown":
			in.failures[kind]++
			in.unknown++
		default:
			in.strange = append(in.strange, err)
		}
		time.Sleep(random.Size(10*time.Millisecond, time.Millisecond))
	}
}

// checkIncrements compares what clients were told with the counter: each reply
// was given once, rising for each client, and what is missing was never
// acknowledged.
func checkIncrements(c *cluster, all []*incrementer) {
	c.t.Helper()
	c.settled()
	c.sameState()
	value, err := c.members[0].client().Get(context.Background(), "n").Int64()
	if err != nil {
		c.t.Fatal(err)
	}
	seen := map[int64]bool{}
	acked, unknown := int64(0), int64(0)
	for i, in := range all {
		for _, err := range in.strange {
			c.t.Errorf("client %d on %s: %v", i, in.on.host, err)
		}
		if !slices.IsSorted(in.replies) {
			c.t.Errorf("client %d on %s: replies went back", i, in.on.host)
		}
		for _, n := range in.replies {
			if seen[n] || n > value {
				c.t.Errorf("client %d on %s: reply %d was given twice, or is more than %d", i, in.on.host, n, value)
			}
			seen[n] = true
		}
		acked += int64(len(in.replies))
		unknown += int64(in.unknown)
	}
	if value < acked || value > acked+unknown {
		c.t.Errorf("the counter is %d after %d increments acknowledged and %d unknown", value, acked, unknown)
	}
	c.t.Logf("%d increments acknowledged, %d unknown", acked, unknown)
}

// TestLeaderIsolated cuts the leader off from both others while gossip calls
// all alive. Clients of the others see a pause, which test/bench measures; its own see
// that it cannot serve them.
func TestLeaderIsolated(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T) {
		c := startCluster(t, 3, nil)
		leader := c.members[0]
		c.lead(leader)
		stop := make(chan struct{})
		all, wait := increment(c.members, 3, stop)
		goOn(t, all, c.members...)

		c.isolate(leader)
		majority := c.others(leader)
		c.leaderOf(majority...)
		// Those whose write was in flight lose their connection first, after timing.HoldSent.
		until(t, "all clients of the isolated leader are told to wait", func() bool {
			return !slices.ContainsFunc(all, func(in *incrementer) bool { return in.on == leader && !in.refused.Load() })
		})
		goOn(t, all, majority...)
		c.net.HealAll()
		c.settled()
		goOn(t, all, c.members...)
		close(stop)
		wait.Wait()
		checkIncrements(c, all)
		for _, in := range all {
			if in.on != leader && len(in.failures) > 0 {
				t.Errorf("a client in the majority saw %v", in.failures)
			}
		}
	})
}

// goOn waits until each client of some nodes has made 20 more increments.
func goOn(t *testing.T, all []*incrementer, on ...*member) {
	t.Helper()
	goals := map[*incrementer]int64{}
	for _, in := range all {
		if slices.Contains(on, in.on) {
			goals[in] = in.done.Load() + 20
		}
	}
	until(t, "clients go on", func() bool {
		return !slices.ContainsFunc(all, func(in *incrementer) bool { return in.done.Load() < goals[in] })
	})
}

// TestFollowerIsolated cuts a follower off until it misses its leader, which is less than it
// holds its clients: after the cut they go on, and those of the others never notice.
func TestFollowerIsolated(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T) {
		c := startCluster(t, 3, nil)
		stop := make(chan struct{})
		all, wait := increment(c.members, 2, stop)
		for round := range 3 {
			follower := c.others(c.settled())[round%2]
			goOn(t, all, c.members...)
			c.isolate(follower)
			until(t, "it misses its leader", func() bool { _, vacant := follower.group.Leaders().Vacant(); return vacant })
			goOn(t, all, c.others(follower)...)
			c.net.HealAll()
		}
		close(stop)
		wait.Wait()
		checkIncrements(c, all)
		for _, in := range all {
			if len(in.failures) > 0 {
				t.Errorf("a client on %s saw %v", in.on.host, in.failures)
			}
		}
	})
}

// TestSessionReadsItsWrites reads back each write on the connection that wrote
// it, through a follower that learns of commits late.
func TestSessionReadsItsWrites(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T) {
		c := startAtLevel5(t) // later, a follower that keeps up answers from its own state
		follower := c.others(c.settled())[0]
		c.net.Delay(2 * time.Millisecond)
		var wait sync.WaitGroup
		var waited atomic.Int64
		for session := range 10 {
			conn := follower.client()
			wait.Go(func() {
				ctx := context.Background()
				key := fmt.Sprintf("session:%d", session)
				for i := range 100 {
					want := fmt.Sprint(i)
					err := conn.Set(ctx, key, want, 0).Err()
					// What the node's state says by itself is often too old: the
					// test would be worth nothing otherwise.
					if follower.peek(key) != want {
						waited.Add(1)
					}
					got, err2 := conn.Get(ctx, key).Result()
					if err := errors.Join(err, err2); err != nil || got != want {
						t.Errorf("%s is %q after it was set to %q: %v", key, got, want, err)
						return
					}
				}
			})
		}
		wait.Wait()
		if waited.Load() == 0 {
			t.Error("the follower was never behind: nothing was tested")
		}
		t.Logf("%d of 1000 reads had to wait", waited.Load())
	})
}

// TestReadOfLateFollower reads back a write through a follower that applies it
// late, as one does whose disk is slow: there is a leader, so the read waits.
func TestReadOfLateFollower(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 3, func(conf *Config) { conf.Timing.Hold = Timing{}.withDefaults().Hold })
	follower := c.others(c.settled())[0]
	conn, ctx := follower.client(), context.Background()
	if err := conn.Set(ctx, "k", "before", 0).Err(); err != nil {
		t.Fatal(err)
	}
	until(t, "the follower has applied it", func() bool { return follower.peek("k") == "before" })
	held, free := make(chan struct{}), make(chan struct{})
	go follower.replica.View(func(*fsm.State) {
		close(held)
		<-free
	})
	<-held
	if err := conn.Set(ctx, "k", "after", 0).Err(); err != nil {
		t.Errorf("a write through a follower that applies nothing: %v", err)
	}
	time.AfterFunc(Timing{}.withDefaults().Hold+time.Second, func() { close(free) })
	if got, err := conn.Get(ctx, "k").Result(); err != nil || got != "after" {
		t.Errorf("read back after the follower caught up: %q, %v", got, err)
	}
}

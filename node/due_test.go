package node

import (
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/test/random"
)

// TestLeaseBehindExpiry has a lease end just after many keys have expired. The job returns on time,
// the leader removes the keys with one entry after the other, and other writes share those entries.
func TestLeaseBehindExpiry(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T) {
		const (
			fill     = "for i = tonumber(ARGV[1]), ARGV[1] + 9999 do redis.call('SET', 'result:' .. i, 'done', 'PXAT', ARGV[2]) end"
			perEntry = 15 * time.Millisecond // at most, with the slow disks below; a tick takes 50 ms
		)
		n := random.Size(20_000, 1_000_000)
		c := startCluster(t, 3, nil)
		leader := c.settled()
		expiry := time.Now().Add(5 * time.Second)
		for first := 0; first < n; first += 10_000 {
			leader.must("EVAL", fill, 0, first, expiry.UnixMilli())
		}
		for _, m := range c.members {
			m.machine.SlowDisk(8 * time.Millisecond)
		}
		leader.must("LPUSH", "mail", "job")
		leaseEnd := expiry.Add(60 * time.Millisecond)
		leader.must("QUEUE", "TAKE", 1, "mail", "LEASE", time.Until(leaseEnd).Milliseconds())
		if got := c.others(leader)[0].pop("BRPOP mail 0").answer(); got != "*2 mail job" {
			t.Fatalf("the worker got %q", got)
		}
		took(t, "the return of the job", leaseEnd, -instant, 100*time.Millisecond)

		began := time.Now()
		leader.must("SET", "other", "v")
		took(t, "a write", began, 0, 2*perEntry)
		left := func() (n int) {
			leader.replica.View(func(s *fsm.State) { n = s.Expiring(0) })
			return n
		}
		if left() == 0 {
			t.Fatal("the backlog is gone too early for this test")
		}
		time.Sleep(time.Until(expiry.Add(50*time.Millisecond + time.Duration(n/1000)*perEntry)))
		if got := left(); got > 0 {
			t.Errorf("%d of %d keys are left %v after they expired", got, n, time.Since(expiry))
		}
		c.sameState()
	})
}

// TestExpiryTrickle has a key expire every millisecond. That is no backlog, and takes one entry for
// each tick.
func TestExpiryTrickle(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T) {
		c := startCluster(t, 3, nil)
		leader := c.settled()
		for _, m := range c.members {
			m.machine.SlowDisk(2 * time.Millisecond)
		}
		leader.must("EVAL", "for i = 1, 1000 do redis.call('SET', i, 'v', 'PX', i) end", 0)
		before := leader.replica.Counters().Entries
		time.Sleep(1100 * time.Millisecond)
		if entries, left := leader.replica.Counters().Entries-before, leader.must("DBSIZE"); entries > 25 || left != int64(0) {
			t.Errorf("%d entries have left %d keys", entries, left)
		}
	})
}

// TestManyWaitersOnManyQueues has idle workers of all nodes wait for 100 queues each. Jobs go to them
// at once and in order of arrival, also after the leader has changed.
func TestManyWaitersOnManyQueues(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T) {
		n, rng := random.Size(120, 3000), random.New(t)
		c := startCluster(t, 3, nil)
		leader := c.settled()
		queues := make([]string, 100)
		for i := range queues {
			queues[i] = fmt.Sprint("queue:some_worker_class_", i)
		}
		workers := make([]*popper, n)
		for i := range workers {
			rng.Shuffle(len(queues), func(a, b int) { queues[a], queues[b] = queues[b], queues[a] })
			workers[i] = c.members[i%3].pop("BRPOP " + strings.Join(queues, " ") + " 0")
			c.queued(i + 1)
			time.Sleep(5 * time.Millisecond) // further apart than the nodes can misjudge
		}
		const jobs = 30
		for i, w := range workers[:jobs] {
			if i == jobs/2 {
				if err := leader.Transfer(t.Context(), ""); err != nil {
					t.Fatal(err)
				}
				leader = c.leaderOf(c.others(leader)...)
				c.queued(n - i)
			}
			began, queue := time.Now(), queues[rng.IntN(len(queues))]
			leader.must("LPUSH", queue, i)
			if got, want := w.answer(), fmt.Sprint("*2 ", queue, " ", i); got != want {
				t.Fatalf("worker %d got %q, want %q", i, got, want)
			}
			took(t, "a job", began, 0, instant)
		}

		// A backlog serves all the others.
		var served sync.WaitGroup
		for _, w := range workers[jobs:] {
			served.Go(func() {
				if got := w.answer(); !strings.HasSuffix(got, " job") {
					t.Errorf("a worker got %q", got)
				}
			})
		}
		leader.must("EVAL", "for i = 1, ARGV[1] do redis.call('LPUSH', 'queue:some_worker_class_' .. i % 100, 'job') end", 0, n-jobs)
		served.Wait()
		c.queued(0)
	})
}

package node

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

// A node that dies takes the jobs that are pushed in its first moment of silence. They come back, also from another list,
// and later ones pass its waiters by.
func TestWaitersOfDeadNode(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T) {
		c := startCluster(t, 3, nil)
		leader := c.settled()
		dead := c.others(leader)[0]
		for i, line := range []string{"BLPOP q 0", "BLMOVE q taken LEFT LEFT 0", "BLPOP q 0", "BLPOP q 0"} {
			dead.pop(line)
			c.queued(i + 1)
		}
		dead.kill()
		began := time.Now()
		leader.must("RPUSH", "q", "first", "second")
		c.queued(0)
		took(t, "dismissing its waiters", began, 0, 500*time.Millisecond)
		leader.must("RPUSH", "q", "third")
		until(t, "all jobs", func() bool { return fmt.Sprint(leader.must("LRANGE", "q", 0, -1)) == "[first second third]" })
		took(t, "their return", began, 0, 5*time.Second)
		if n := leader.must("LLEN", "taken"); n != int64(0) {
			t.Errorf("%d jobs are still taken", n)
		}
	})
}

// A follower that applies nothing, as on a full disk, still gets its workers their jobs.
func TestWaitersOfNodeThatIsBehind(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T) {
		c := startCluster(t, 3, nil)
		leader := c.settled()
		slow := c.others(leader)[0]
		first := slow.pop("BLPOP q 0")
		c.queued(1)
		slow.machine.FreezeDisk(5 * time.Second)
		began := time.Now()
		leader.must("RPUSH", "q", "a")
		if got := first.answer(); got != "*2 q a" {
			t.Errorf("got %q", got)
		}
		took(t, "the job", began, 0, 2*time.Second)
		time.Sleep(5 * time.Second)
	})
}

// During a rolling upgrade each node wakes its clients from its own state.
func TestBlockingAtLevel5(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T) {
		c := startAtLevel5(t)
		leader := c.settled()
		var all []*popper
		var want []string
		for i := range 9 {
			all, want = append(all, c.members[i%3].pop("BLPOP nothing q 0")), append(want, fmt.Sprint("*2 q ", i))
		}
		time.Sleep(time.Second)
		began := time.Now()
		for i := range 9 {
			leader.must("RPUSH", "q", i)
		}
		served(t, all, want...)
		took(t, "serving them", began, 0, 5*instant)
	})
}

// A pause of writes has the waiters leave the state, where a job that becomes due would serve them.
func TestPauseRecallsWaiters(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T) {
		c := startCluster(t, 3, nil)
		leader := c.settled()
		var all []*popper
		for _, m := range c.members {
			all = append(all, m.pop("BLPOP q 0"))
		}
		c.queued(3)
		time.Sleep(instant)
		leader.must("CLIENT", "PAUSE", 60_000, "WRITE")
		if _, _, err := leader.Write(t.Context(), 0, command("RPUSH", "q", "a", "b", "c")); err != nil {
			t.Fatal(err)
		}
		if n := leader.must("LLEN", "q"); n != int64(3) {
			t.Errorf("%d of 3 jobs are left", n)
		}
		leader.must("CLIENT", "UNPAUSE")
		served(t, all, "*2 q a", "*2 q b", "*2 q c")
	})
}

// startAtLevel5 is startCluster for three nodes that act as during a rolling upgrade.
func startAtLevel5(t *testing.T) *cluster {
	c := newCluster(t, 3, func(conf *Config) { conf.MaxLevel = "5" })
	c.start()
	for _, m := range c.members {
		until(t, "level 5", func() bool { return m.Level() == 5 })
	}
	return c
}

// What CLIENT UNBLOCK answers is true, also if a push follows at once.
func TestUnblockBeforePush(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T) {
		c := startCluster(t, 3, nil)
		follower := c.others(c.settled())[0]
		for round := range 20 {
			key := fmt.Sprint("q", round)
			worker := follower.pop("CLIENT ID\r\nBLPOP " + key + " 0")
			id := strings.TrimPrefix(worker.answer(), ":")
			c.queued(1)
			time.Sleep(10 * time.Millisecond)
			other := follower.pop("CLIENT UNBLOCK " + id + "\r\nRPUSH " + key + " job")
			if unblocked, got := other.answer(), worker.answer(); unblocked != ":1" || got != "*-1" {
				t.Fatalf("CLIENT UNBLOCK answers %q, and the worker gets %q", unblocked, got)
			}
		}
	})
}

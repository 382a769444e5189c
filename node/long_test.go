package node

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/trivetdb/trivet/node/internal/health"
	"github.com/trivetdb/trivet/node/internal/sim/virtual"
)

// slowKey marks the requests that a test makes long.
const slowKey = "slow-key"

// longTime is longer than any timeout of a node.
const longTime = 45 * time.Second

// onSlowKey has f simulate the work of the first entry or read with slowKey. A batch that was
// resent is only answered again, which takes no time.
func (m *member) onSlowKey(f func(progress func(int))) {
	var done atomic.Bool
	m.machine.OnCompute(func(input []byte, progress func(int)) {
		if bytes.Contains(input, []byte(slowKey)) && !done.Swap(true) {
			f(progress)
		}
	})
}

func (m *member) takesLong(d time.Duration) {
	m.onSlowKey(func(progress func(int)) { virtual.Work(d, progress) })
}

// callers run commands in the background, and fail the test on any error.
type callers struct {
	t *testing.T
	sync.WaitGroup
}

// call sends one command, and checks the reply.
func (c *callers) call(m *member, want string, args ...any) {
	conn := m.client()
	c.Go(func() {
		defer conn.Close()
		if v, err := conn.Do(c.t.Context(), args...).Result(); err != nil && !errors.Is(err, redis.Nil) || fmt.Sprint(v) != want {
			c.t.Errorf("%v on %s: got %v, %v; want %s", args, m.host, v, err, want)
		}
	})
}

// repeat sends a command until ctx ends, with pauses.
func (c *callers) repeat(ctx context.Context, m *member, pause time.Duration, args ...any) {
	conn := m.client()
	c.Go(func() {
		defer conn.Close()
		for ; ctx.Err() == nil; time.Sleep(pause) {
			if err := conn.Do(c.t.Context(), args...).Err(); err != nil && !errors.Is(err, redis.Nil) {
				c.t.Errorf("%v on %s: %v", args, m.host, err)
				return
			}
		}
	})
}

// stayWell checks for a time that nodes are ready, answer what needs no data, and ask for no restart.
func stayWell(t *testing.T, d time.Duration, members ...*member) {
	t.Helper()
	for end := time.Now().Add(d); time.Now().Before(end); time.Sleep(700 * time.Millisecond) {
		for _, m := range members {
			began := time.Now()
			if code, body := m.ready(); code != http.StatusOK || !m.alive("/livez") || !m.alive("/status") {
				t.Fatalf("%s fails a probe: %s", m.host, body)
			}
			m.must("PING")
			m.must("RAFT", "STATUS")
			took(t, "probes", began, 0, 5*instant)
			select {
			case err := <-m.Fatal():
				t.Fatalf("%s: %v", m.host, err)
			default:
			}
		}
	}
}

// readyCluster starts three nodes, and waits until their probes pass.
func readyCluster(t *testing.T, change func(*Config)) *cluster {
	c := startCluster(t, 3, change)
	for _, m := range c.members {
		until(t, "it is ready", m.Serves)
	}
	return c
}

func linearizable(c *Config) { c.Reads = Linearizable }

// TestLongEntry has all nodes take long over one entry. Clients wait, and nothing else happens.
func TestLongEntry(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T) {
		c := readyCluster(t, func(c *Config) { c.Reads, c.QueueMetrics = Linearizable, []string{"list"} })
		leader := c.settled()
		term, follower := leader.group.Term(), c.others(leader)[0]
		leader.must("RPUSH", "list", "x")
		leader.must("SET", "lock", "held", "EX", 10)
		leader.must("CONFIG", "SET", "timeout", 5)
		const length = `trivet_queue_length{db="0",key="list"}`
		c.sameState()
		clients := &callers{t: t}
		for i, m := range c.members {
			m.metric(length)
			m.takesLong(longTime + time.Duration(i)*time.Second)
			clients.call(m, fmt.Sprint("[jobs ", i, "]"), "BLPOP", "jobs", 0)
			until(t, "it waits", func() bool { return leader.waiters() == i+1 })
		}

		began := time.Now()
		clients.call(follower, "1", "INCR", slowKey)
		time.Sleep(instant)
		busy, stop := context.WithCancel(t.Context())
		for _, m := range c.members {
			for range 2 { // one is in a batch, and one waits behind it
				clients.repeat(busy, m, time.Second, "INCR", "n")
			}
			clients.repeat(busy, m, time.Second, "GET", "n")
			clients.repeat(busy, m, time.Second, "BLPOP", "empty", 1)
			clients.repeat(busy, m, time.Second, "XREAD", "BLOCK", 1000, "STREAMS", "empty", "0")
		}
		stayWell(t, longTime/2, c.members...)
		for _, m := range c.members {
			clients.call(m, "<nil>", "GET", "lock") // it has expired, although no entry says so yet
			asked := time.Now()
			info := m.must("INFO").(string)
			seconds, _ := strconv.ParseFloat(m.metric("trivet_busy_seconds"), 64)
			if strings.Contains(info, "busy_ms:0\r") || !strings.Contains(info, "db0:keys=2,") || seconds < 20 || m.metric(length) != "1" {
				t.Errorf("%s is busy for %v s, with a list of %s:\n%s", m.host, seconds, m.metric(length), info)
			}
			took(t, "INFO and metrics", asked, 0, 5*instant)
		}
		stayWell(t, longTime/2+5*time.Second, c.members...)
		stop()
		// Blocked clients have kept their order. Those that one push wakes on several nodes would race.
		for job := range c.members {
			leader.must("RPUSH", "jobs", job)
			until(t, "it is taken", func() bool { return leader.must("LLEN", "jobs") == int64(0) })
		}
		clients.Wait()
		took(t, "it all", began, longTime, longTime+10*time.Second)

		for _, m := range c.members {
			if m.group.Term() != term || m.metric("trivet_long_entry_seconds_count") != "1" || m.Status().BusyMillis != 0 {
				t.Errorf("%s: %s long entries, term %d before: %+v", m.host, m.metric("trivet_long_entry_seconds_count"), term, m.Status())
			}
		}
		slow, err := follower.client().SlowLogGet(t.Context(), -1).Result()
		logged := false
		for _, s := range slow {
			logged = logged || strings.Join(s.Args, " ") == "INCR "+slowKey && s.Duration >= longTime
		}
		if !logged {
			t.Errorf("SLOWLOG: %v, %v", slow, err)
		}
		c.sameState()
	})
}

// TestLongEntryOnSlowFollowers lets the leader finish long before the others. They go on storing its
// entries, so writes do not wait for them, and they stay ready.
func TestLongEntryOnSlowFollowers(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T) {
		c := readyCluster(t, nil)
		leader := c.settled()
		term, followers := leader.group.Term(), c.others(leader)
		for _, m := range followers {
			m.takesLong(longTime)
		}
		leader.must("INCR", slowKey)
		began, conn := time.Now(), leader.client()
		const writes = health.MaxLag + 200
		for range writes {
			if err := conn.Incr(t.Context(), "n").Err(); err != nil {
				t.Fatal(err)
			}
		}
		took(t, "writes at the leader", began, 0, longTime/3)
		clients := &callers{t: t}
		for _, m := range followers {
			m.must("SET", "k", m.host)
			clients.call(m, strconv.Itoa(writes), "GET", "n") // a local read waits for the node's writes
		}
		stayWell(t, longTime, c.members...)
		clients.Wait()
		if leader.group.Term() != term {
			t.Error("there was an election")
		}
		c.sameState()
	})
}

// TestLongRead has a read on the leader hold up all entries.
func TestLongRead(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T) {
		c := readyCluster(t, linearizable)
		leader := c.settled()
		term := leader.group.Term()
		leader.takesLong(longTime)
		clients := &callers{t: t}
		clients.call(leader, "[]", "LRANGE", slowKey, 0, -1)
		busy, stop := context.WithCancel(t.Context())
		for _, m := range c.members {
			clients.repeat(busy, m, time.Second, "INCR", "n")
			clients.repeat(busy, m, time.Second, "INCR", "n")
			clients.repeat(busy, m, time.Second, "GET", "n")
		}
		stayWell(t, longTime+3*time.Second, c.members...)
		stop()
		clients.Wait()
		if leader.group.Term() != term {
			t.Error("there was an election")
		}
	})
}

// TestLeaderEndsInLongEntry kills or stops the leader in the middle. The clients of other nodes keep
// waiting, and the command counts once. The old leader replays the entry, and is ready after it.
func TestLeaderEndsInLongEntry(t *testing.T) {
	for name, end := range map[string]func(*member){"killed": (*member).kill, "stopped": (*member).stop} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			simulate(t, func(t *testing.T) {
				c := readyCluster(t, linearizable)
				leader := c.settled()
				followers := c.others(leader)
				for _, m := range c.members {
					m.takesLong(longTime)
				}
				clients := &callers{t: t}
				clients.call(followers[0], "1", "INCR", slowKey)
				time.Sleep(instant)
				busy, stop := context.WithCancel(t.Context())
				for _, m := range followers {
					clients.repeat(busy, m, time.Second, "INCR", "n")
					clients.repeat(busy, m, time.Second, "INCR", "n")
					clients.repeat(busy, m, time.Second, "GET", "n")
				}
				time.Sleep(12 * time.Second)
				began := time.Now()
				end(leader)
				took(t, "the end of the leader", began, 0, 10*time.Second)
				c.leaderOf(followers...)

				// Deaths in a long entry are not blamed on it.
				for range 2 {
					leader.takesLong(longTime)
					leader.start()
					until(t, "it replays the entry", func() bool { return leader.Status().BusyMillis > 0 })
					if code, _ := leader.ready(); code == http.StatusOK {
						t.Error("it is ready before it can answer")
					}
					leader.kill()
				}
				leader.takesLong(longTime)
				leader.start()
				stayWell(t, longTime, followers...)
				stop()
				clients.Wait()
				until(t, "it is ready", leader.Serves)
				c.sameState()
				if got := leader.peek(slowKey); got != "1" {
					t.Errorf("the counter is at %s", got)
				}
			})
		})
	}
}

// TestLongReplay restarts a whole cluster with a long entry and many more in its log. The new
// leader's Raft takes no proposals while it hands them to the state.
func TestLongReplay(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T) {
		m := startCluster(t, 1, nil).members[0]
		conn := m.client()
		m.must("INCR", slowKey)
		for range 2500 {
			conn.Incr(t.Context(), "n")
		}
		m.kill()
		m.takesLong(longTime)
		m.start()
		never(t, "it asks for a restart", longTime, func() bool { return len(m.Fatal()) > 0 })
		until(t, "it is ready", m.Serves)
	})
}

// A snapshot follows a long entry, so that a restart does not apply it again.
func TestSnapshotAfterLongEntry(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T) {
		m := startCluster(t, 1, nil).members[0]
		m.takesLong(longTime)
		calls := callers{t: t}
		calls.call(m, "1", "INCR", slowKey)
		calls.Wait()
		applied := m.replica.Applied()
		until(t, "a snapshot has the entry", func() bool { return m.group.Progress().SnapshotIndex >= applied })
	})
}

// TestEntryHangs has the leader stop in the middle of a long entry. It gives way, and is restarted.
func TestEntryHangs(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T) {
		c := readyCluster(t, nil)
		leader := c.settled()
		release := make(chan struct{})
		leader.onSlowKey(func(progress func(int)) {
			virtual.Work(5*time.Second, progress)
			<-release
		})
		began, clients := time.Now(), &callers{t: t}
		clients.call(c.others(leader)[0], "1", "INCR", slowKey)
		leader.unready(t, "nothing was applied for")
		clients.Wait()
		took(t, "the write", began, 15*time.Second, 20*time.Second)
		leader.renewed(t, func() { close(release) })
		c.settled()
		c.sameState()
	})
}

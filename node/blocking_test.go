package node

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/test/random"
	"github.com/trivetdb/trivet/test/raw"
)

// A popper is a connection whose client waits.
type popper struct{ conn *raw.Conn }

// pop sends a command on a new connection and returns without the answer.
func (m *member) pop(line string) *popper {
	m.c.t.Helper()
	conn := m.connect()
	fmt.Fprintf(conn, "%s\r\n", line)
	return &popper{raw.New(conn)}
}

// answer reads a reply, its lines joined by blanks.
func (p *popper) answer() string {
	p.conn.SetReadDeadline(time.Now().Add(patience))
	line := func() string {
		s, err := p.conn.In.ReadString('\n')
		if err != nil {
			return kindOf(err)
		}
		return strings.TrimSpace(s)
	}
	text := line()
	for n, _ := strconv.Atoi(strings.TrimPrefix(text, "*")); text[:min(1, len(text))] == "*" && n > 0; n-- {
		line() // the length
		text += " " + line()
	}
	return text
}

// served checks what clients got, in any order.
func served(t *testing.T, poppers []*popper, want ...string) {
	t.Helper()
	var got []string
	for _, p := range poppers {
		got = append(got, p.answer())
	}
	slices.Sort(got)
	if !slices.Equal(got, want) {
		t.Errorf("clients got %q, want %q", got, want)
	}
}

// TestBlockingInOrder has clients of all nodes wait for one key.
func TestBlockingInOrder(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T) {
		c := startCluster(t, 3, nil)
		c.settled()
		var all []*popper
		for i := range 9 {
			all = append(all, c.members[i*2%3].pop("BLPOP nothing q 0"))
			c.queued(i + 1)
		}
		for i, p := range all[:3] {
			c.members[i].must("RPUSH", "q", i)
			if got := p.answer(); got != fmt.Sprint("*2 q ", i) {
				t.Errorf("client %d got %q", i, got)
			}
		}
		c.members[0].must("RPUSH", "q", 3, 4, 5, 6, 7, 8)
		for i, p := range all[3:] {
			if got := p.answer(); got != fmt.Sprint("*2 q ", 3+i) {
				t.Errorf("client %d got %q", 3+i, got)
			}
		}
		c.queued(0)

		// In a transaction nobody waits; an element that it leaves behind is for those who do.
		p := c.members[1].pop("BZPOPMIN z 0")
		c.queued(1)
		tx := c.members[2].client().TxPipeline()
		tx.Do(t.Context(), "ZADD", "z", 1, "gone")
		tx.Do(t.Context(), "BZPOPMIN", "z", 0)
		tx.Do(t.Context(), "BZPOPMIN", "z", 0)
		tx.Do(t.Context(), "ZADD", "z", 2, "left")
		tx.Do(t.Context(), "RENAME", "z", "y")
		tx.Do(t.Context(), "RENAME", "y", "z")
		if _, err := tx.Exec(t.Context()); err != nil && !errors.Is(err, redis.Nil) {
			t.Fatal(err)
		}
		if got := p.answer(); got != "*3 z left 2" {
			t.Errorf("after the transaction: %q", got)
		}
		c.sameState()
	})
}

// TestBlockingOneEntry pushes what a client of the same leader waits for. The pop
// shares the push's log entry.
func TestBlockingOneEntry(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T) {
		c := startCluster(t, 3, nil)
		leader := c.settled()
		var entries atomic.Int64 // but not those that the node makes by itself, at times of its own
		leader.machine.OnCompute(func(entry []byte, _ func(int)) {
			if bytes.Contains(entry, []byte("LPUSH")) || bytes.Contains(entry, []byte("RPOP")) {
				entries.Add(1)
			}
		})
		for i := range 50 {
			p := leader.pop("BRPOP q 0")
			c.queued(1)
			until(t, "the entry that confirms the last delivery", func() (confirmed bool) {
				leader.replica.View(func(s *fsm.State) { confirmed = len(s.Undelivered()) == 0 })
				return confirmed
			})
			entries.Store(0)
			if n := leader.must("LPUSH", "q", i); n != int64(1) {
				t.Errorf("the list had %v elements, not 1", n)
			}
			if got := p.answer(); got != fmt.Sprint("*2 q ", i) {
				t.Errorf("the client got %q", got)
			}
			if n := entries.Load(); n != 1 {
				t.Errorf("push %d and its pop took %d log entries", i, n)
			}
			c.queued(0)
		}
	})
}

// TestBlockingWrongType has a key become of another type, while a client waits.
func TestBlockingWrongType(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T) {
		c := startCluster(t, 3, nil)
		leader := c.settled()
		follower := c.others(leader)[0]
		p, q := follower.pop("BLMOVE q to LEFT LEFT 0"), leader.pop("BRPOP q 0")
		c.queued(2)
		leader.must("SET", "q", "v")
		for _, m := range c.members {
			if got := m.pop("BRPOP nothing q 0").answer(); !strings.HasPrefix(got, "-WRONGTYPE") {
				t.Errorf("a wrong type on %s: %q", m.host, got)
			}
		}
		leader.must("SET", "to", "v")
		leader.must("DEL", "q")
		leader.must("RPUSH", "q", "1", "2")
		if got := p.answer(); !strings.HasPrefix(got, "-WRONGTYPE") {
			t.Errorf("to a wrong type: %q", got)
		}
		if got := q.answer(); got != "*2 q 2" {
			t.Errorf("the next: %q", got)
		}
	})
}

// TestBlockingLeaderGone kills the leader while clients of the others wait: they
// wait on, in the same order, and time out when they said they would.
func TestBlockingLeaderGone(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T) {
		c := startCluster(t, 3, nil)
		old := c.settled()
		began := time.Now()
		late := c.others(old)[1].pop("BLPOP late 4")
		waiting := func(leader *member, n int) {
			t.Helper()
			until(t, fmt.Sprint(n, " clients that wait for ever, and the late one"), func() bool { return leader.waiters() == n+1 })
		}
		var all []*popper
		for i := range 6 {
			all = append(all, c.others(old)[i%2].pop("BLPOP q 0"))
			waiting(old, i+1)
		}
		gone := old.pop("BLPOP q 0")
		waiting(old, 7)
		old.kill()
		if got := gone.answer(); got != "unknown" {
			t.Errorf("a client of the node that was killed: %q", got)
		}
		leader := c.settled()
		waiting(leader, 6)
		leader.must("RPUSH", "q", 0, 1, 2)
		served(t, all[:3], "*2 q 0", "*2 q 1", "*2 q 2")
		all = append(all[3:], leader.pop("BLPOP q 0"))
		waiting(leader, 4)

		// The old leader's own clients wait on, too, when it hands over.
		next := c.others(leader)[0]
		if next == old {
			next = c.others(leader)[1]
		}
		c.lead(next)
		waiting(next, 4)
		next.must("RPUSH", "q", 3, 4, 5, 6)
		served(t, all, "*2 q 3", "*2 q 4", "*2 q 5", "*2 q 6")
		if got := late.answer(); got != "*-1" {
			t.Errorf("the late client got %q", got)
		}
		took(t, "BLPOP late 4", began, 4*time.Second, 4*time.Second+instant)
		c.queued(0)
	})
}

// TestBlockingNodeGone restarts a follower whose clients were waiting, and to which none return. Their places
// must not keep jobs from the clients of other nodes.
func TestBlockingNodeGone(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T) {
		c := startCluster(t, 3, nil)
		leader := c.settled()
		gone, other := c.others(leader)[0], c.others(leader)[1]
		leader.must("XGROUP", "CREATE", "s", "g", "$", "MKSTREAM")
		gone.pop("BLPOP q 0")
		gone.pop("XREADGROUP GROUP g gone BLOCK 0 STREAMS s >")
		c.queued(2)
		list, stream := other.pop("BLPOP q 0"), other.pop("XREADGROUP GROUP g other BLOCK 0 STREAMS s >")
		c.queued(4)
		gone.kill()
		gone.start()
		leader.must("RPUSH", "q", "job")
		leader.must("XADD", "s", "1-1", "f", "v")
		served(t, []*popper{list}, "*2 q job")
		stream.conn.SetReadDeadline(time.Now().Add(patience))
		if v, err := stream.conn.Receive(); err != nil || len(v.Elems) != 1 {
			t.Errorf("XREADGROUP got %v, %v", v, err)
		}
		c.queued(0)

		patient := other.pop("BLPOP q 0") // a node that lives keeps its waiters
		c.queued(1)
		never(t, "the leader forgets a client", time.Minute, func() bool { return leader.waiters() != 1 })
		leader.must("RPUSH", "q", "late")
		served(t, []*popper{patient}, "*2 q late")
	})
}

// TestBlockingShort lets clients wait for what is there, for less time than it
// takes to ask the leader. They find it.
func TestBlockingShort(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T) {
		c := startCluster(t, 3, nil)
		leader := c.settled()
		for _, m := range c.members {
			for range 50 {
				leader.must("RPUSH", "q", "v")
				if got := m.pop("BLPOP q 0.001").answer(); got != "*2 q v" {
					t.Fatalf("on %s: %q", m.host, got)
				}
			}
		}
	})
}

// TestBlockingNoLeader has a client wait on a node that has no leader.
func TestBlockingNoLeader(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T) {
		c := startCluster(t, 3, nil)
		leader := c.settled()
		alone := c.others(leader)[0]
		until(t, "it has caught up once", alone.replica.Current)
		c.isolate(alone)
		until(t, "no leader", func() bool { now, _ := alone.group.Leaders().Current(); return now.ID == "" })
		began := time.Now()
		short := alone.pop("BLPOP q 2.5")
		long := alone.pop("BLPOP q 0")
		if got := short.answer(); got != "*-1" {
			t.Errorf("without a leader: %q", got)
		}
		took(t, "BLPOP q 2.5", began, 2500*time.Millisecond, 2500*time.Millisecond+instant)
		leader.must("RPUSH", "q", "v")
		c.net.HealAll()
		if got := long.answer(); got != "*2 q v" {
			t.Errorf("after the cut: %q", got)
		}
	})
}

// TestBlockingClientGone has clients go while they wait: what they waited for
// stays.
func TestBlockingClientGone(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 3, nil)
	leader := c.settled()
	for i, m := range c.members {
		line := fmt.Sprintf("BLPOP q%d 0", i)
		p, half := m.pop(line), m.pop(line)
		c.queued(2)
		p.conn.Close()
		half.conn.CloseWrite()
		c.queued(0)
		leader.must("RPUSH", fmt.Sprint("q", i), "v")
		if n := leader.must("LLEN", fmt.Sprint("q", i)); n != int64(1) {
			t.Errorf("on %s: %d elements left of 1", m.host, n)
		}
	}
	// What a client sends while it waits is answered after it.
	p := c.members[0].pop("BLPOP p 0\r\nPING\r\nBLPOP q0 0")
	c.queued(1)
	const pings = 12_000 // more than is read ahead
	go fmt.Fprint(p.conn, strings.Repeat("PING\r\n", pings))
	leader.must("RPUSH", "p", "v")
	for _, want := range []string{"*2 p v", "+PONG", "*2 q0 v"} {
		if got := p.answer(); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
	for i := range pings {
		if got := p.answer(); got != "+PONG" {
			t.Fatalf("ping %d: %q", i, got)
		}
	}
}

// TestBlockingMany has thousands of clients wait: they share their log entries, and no timeout is
// early or late.
func TestBlockingMany(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T) {
		c := startCluster(t, 3, nil)
		leader := c.settled()
		n := random.Size(500, 2000)
		var poppers []*popper
		for i := range n {
			poppers = append(poppers, c.members[i%3].pop("PING"))
			poppers[i].answer()
		}
		entries := leader.replica.Counters().Entries
		var wait sync.WaitGroup
		for i, p := range poppers {
			began := time.Now()
			timeout := 2*time.Second + time.Duration(i%100)*10*time.Millisecond
			fmt.Fprintf(p.conn, "BRPOP q%d shared %.3f\r\n", i%10, timeout.Seconds())
			wait.Go(func() {
				if got := p.answer(); got != "*-1" {
					t.Errorf("client %d got %q", i, got)
				}
				took(t, fmt.Sprint("client ", i), began, timeout, timeout+2*instant)
			})
		}
		c.queued(n)
		wait.Wait()
		if got := leader.replica.Counters().Entries - entries; got > uint64(n) {
			t.Errorf("%d log entries for clients that do nothing", got)
		}
		c.queued(0)
		for _, m := range c.members {
			until(t, "no client is left on "+m.host, func() bool { return m.replica.Blocked().Len() == 0 })
		}
	})
}

// TestBlockingHandsOver has what a client pushes go to one who waits before the client
// itself can look, whatever nodes the two are on.
func TestBlockingHandsOver(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T) {
		c := startCluster(t, 3, nil)
		for _, waiter := range c.members {
			for _, pusher := range c.members {
				for range 10 {
					p := waiter.pop("BLPOP jobs 0")
					c.queued(1)
					q := pusher.pop("RPUSH jobs a")
					got := q.answer()
					for _, line := range []string{"LLEN jobs", "LPOP jobs"} {
						fmt.Fprintf(q.conn, "%s\r\n", line)
						got += " " + q.answer()
					}
					if got != ":1 :0 $-1" {
						t.Fatalf("RPUSH, LLEN, LPOP at %s while one waits at %s: %s", pusher.host, waiter.host, got)
					}
					if got := p.answer(); got != "*2 jobs a" {
						t.Fatalf("who waited at %s got %s", waiter.host, got)
					}
					c.queued(0)
				}
			}
		}
	})
}

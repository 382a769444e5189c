package waiting

import (
	"context"
	"fmt"
	"testing"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/test/random"
)

// A crowd is a Dispatcher whose waiters all wait for the same lists, spread over three nodes. It
// implements State.
type crowd struct {
	t       testing.TB
	d       *Dispatcher
	keys    [][]byte
	length  int // of every list
	lookups int // calls of Elements
	now     int64
	nodes   [3]Report // the next report of each node, without its changes
}

func newCrowd(t testing.TB, keys int) *crowd {
	c := &crowd{t: t, now: 1 << 40}
	for i := range keys {
		c.keys = append(c.keys, fmt.Appendf(nil, "queue:some_worker_class_%d", i))
	}
	c.d = NewDispatcher(DispatcherConfig{
		Self: 1, State: c, Now: func() int64 { return c.now },
		Send: func(context.Context, string, Wakeups) error { return nil },
	})
	t.Cleanup(c.d.Stop)
	c.elect()
	return c
}

func (c *crowd) Elements(int, string) (fsm.WaitKind, int) {
	if c.lookups++; c.length == 0 {
		return fsm.WaitNone, 0
	}
	return fsm.WaitList, c.length
}

func (c *crowd) Unread(int, string, string) (int, bool) { return 0, true }

// elect begins a term in which the dispatcher knows no waiters.
func (c *crowd) elect() {
	c.d.Open(1)
	for i := range c.nodes {
		c.nodes[i] = Report{origin: fsm.Origin{ID: uint64(i + 1), Life: 1}, epoch: 1}
	}
}

// report sends changes of one node. Waiter id is a client of node id%3.
func (c *crowd) report(changes ...change) Answer {
	r := &c.nodes[changes[0].id%3]
	for _, one := range changes {
		switch one.kind {
		case waiterCame:
			r.count, r.sum = r.count+1, r.sum^one.id
		case waiterLeft:
			r.count, r.sum = r.count-1, r.sum^one.id
		}
	}
	r.changes = changes
	answer := c.d.Receive(*r)
	if r.number++; answer.verdict != accepted {
		c.t.Fatalf("the report was answered %c", answer.verdict)
	}
	return answer
}

func (c *crowd) arrival(id int) change {
	return change{kind: waiterCame, id: uint64(id), key: -1, wait: fsm.Wait{Kind: fsm.WaitList, Keys: c.keys}}
}

// fill adds the waiters 0 to n-1.
func (c *crowd) fill(n int) {
	for id := range n {
		c.report(c.arrival(id))
	}
}

// rotate has the oldest of n waiters leave, and a new one join.
func (c *crowd) rotate(oldest, n int) {
	c.report(change{kind: waiterLeft, id: uint64(oldest)})
	c.report(c.arrival(oldest + n))
}

// failOver has one node after the other report its share of n waiters to a new leader.
func (c *crowd) failOver(n int) {
	const perReport = 60 // what fits with 100 keys each
	c.elect()
	for node := range c.nodes {
		var changes []change
		for id := node; id < n; id += len(c.nodes) {
			one := c.arrival(id)
			one.since = int64(1 + id)
			if changes = append(changes, one); len(changes) == perReport || id+len(c.nodes) >= n {
				c.report(changes...)
				changes = nil
			}
		}
	}
}

// TestCrowdCosts counts the work for each client, which must not depend on how many others wait.
func TestCrowdCosts(t *testing.T) {
	const keys = 100
	n := random.Size(600, 3000)
	check := func(t *testing.T, c *crowd, lookups, positions int, run func()) {
		c.lookups, c.d.searched = 0, 0
		run()
		if got := c.lookups / n; got > lookups {
			t.Errorf("%d lookups in the state for each client, want %d at most", got, lookups)
		}
		if got := c.d.searched / n / keys; got > positions {
			t.Errorf("%d positions tried in each queue, want %d at most", got, positions)
		}
	}
	for name, tt := range map[string]struct{ length, lookups int }{"empty lists": {0, keys}, "backlog": {1_000_000, 2}} {
		t.Run(name, func(t *testing.T) {
			c := newCrowd(t, keys)
			c.length = tt.length
			c.fill(n)
			oldest := 0
			check(t, c, tt.lookups, 1, func() {
				allocs := testing.AllocsPerRun(n-1, func() {
					c.rotate(oldest, n)
					oldest++
				})
				if allocs > keys/10 {
					t.Errorf("%v allocations for each client", allocs)
				}
			})
		})
	}
	t.Run("woken in vain", func(t *testing.T) {
		c := newCrowd(t, keys)
		c.fill(n)
		c.length = n / 2
		c.d.Applied(nil, []fsm.Signal{{Key: string(c.keys[0])}})
		c.length = 0
		check(t, c, 2, 2, func() {
			for id := range uint64(n / 2) {
				c.report(change{kind: waiterStays, id: id, wakeup: id + 1})
			}
		})
		if c.d.searched == 0 {
			t.Error("nobody was woken")
		}
	})
	t.Run("new leader", func(t *testing.T) {
		c := newCrowd(t, keys)
		check(t, c, 1, 8, func() { c.failOver(n) })
	})
}

// BenchmarkCrowd measures the dispatcher with clients that wait for 100 lists each. With empty
// lists they time out and come again; with a backlog all of them are woken and pop.
func BenchmarkCrowd(b *testing.B) {
	for _, n := range []int{30, 3000} {
		for _, lists := range []struct {
			name   string
			length int
		}{{"empty", 0}, {"backlog", 1_000_000}} {
			b.Run(fmt.Sprintf("%s/%d", lists.name, n), func(b *testing.B) {
				c := newCrowd(b, 100)
				c.length = lists.length
				c.fill(n)
				b.ReportAllocs()
				for oldest := 0; b.Loop(); oldest++ {
					c.rotate(oldest, n)
				}
			})
		}
	}
	b.Run("failover/3000", func(b *testing.B) {
		c := newCrowd(b, 100)
		for b.Loop() {
			c.failOver(3000)
		}
	})
}

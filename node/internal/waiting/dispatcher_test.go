package waiting

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/trivetdb/trivet/fsm"
)

func TestWokenInOrder(t *testing.T) {
	leading(t, func(d *leader) {
		d.comes(1, 1, "k")
		d.comes(2, 1, "k")
		d.comes(1, 2, "k")
		d.comes(2, 9, "other")
		d.woken()
		d.push("k", 1)
		d.woken("n1:1:k")
		d.push("k", 1) // the same element: it has woken one
		d.woken()
		d.push("k", 0)
		d.leaves(1, 1)
		d.woken()
		d.push("k", 2)
		d.woken("n2:1:k", "n1:2:k")
		d.push("k", 3)
		d.woken()
	})
}

// TestWokenInVain has an element taken by somebody who did not wait. Who tried in
// vain is still first.
func TestWokenInVain(t *testing.T) {
	leading(t, func(d *leader) {
		d.comes(1, 1, "k")
		d.comes(2, 1, "k")
		d.push("k", 1)
		d.woken("n1:1:k")
		d.push("k", 0)
		d.stays(1, 1)
		d.woken()
		d.push("k", 1)
		d.woken("n1:1:k")
		d.stays(1, 1) // something is there still
		d.woken("n1:1:k")
		d.report(1, change{kind: waiterStays, id: 1, wakeup: 1}) // of a wakeup long ago
		d.woken()
		d.leaves(1, 1)
		d.woken("n2:1:k")
	})
}

// TestWokenAhead has pushes on their way into the log.
func TestWokenAhead(t *testing.T) {
	queue := func(d *leader, key string, n int) []fsm.Push {
		args := append([]string{"RPUSH", key}, make([]string, n)...)
		pushes, _ := d.w.Queued(0, command(args...))
		synctest.Wait()
		return pushes
	}
	submit := func(d *leader, seq uint64, key string, n int) (b fsm.Batch, done func()) {
		args := append([]string{"LPUSH", key}, make([]string, n)...)
		b = fsm.Batch{Origin: fsm.Origin{ID: 7, Life: 1}, Seq: seq, Body: command(args...).Append(nil, 0)}
		done = d.w.Proposing(&b)
		synctest.Wait()
		return b, done
	}
	t.Run("of this node, for its own clients", func(t *testing.T) {
		leading(t, func(d *leader) {
			d.comes(1, 1, "k")
			d.comes(2, 1, "k")
			d.comes(1, 2, "k")
			pushes := queue(d, "k", 3)
			d.woken("n1:1:k") // the second is another node's, which the third must not overtake
			d.w.Unqueued(pushes)
			_, done := submit(d, 1, "k", 3)
			d.woken("n2:1:k", "n1:2:k")
			done()
			d.woken()
		})
	})
	t.Run("before the only worker is back", func(t *testing.T) {
		leading(t, func(d *leader) {
			d.comes(1, 1, "k")
			d.leaves(1, 1)
			queue(d, "k", 1)
			d.comes(1, 2, "k")
			d.woken("n1:2:k")
		})
	})
	t.Run("taken in the same entry", func(t *testing.T) {
		leading(t, func(d *leader) {
			d.comes(1, 1, "k")
			d.comes(1, 2, "k")
			b, done := submit(d, 1, "k", 1)
			d.woken("n1:1:k")
			d.w.Applied([]fsm.Batch{b}, []fsm.Signal{{Key: "k"}})
			done()
			d.leaves(1, 1)
			d.woken()
		})
	})
	t.Run("applied, and not taken yet", func(t *testing.T) {
		leading(t, func(d *leader) {
			d.comes(1, 1, "k")
			d.comes(1, 2, "k")
			b, done := submit(d, 1, "k", 1)
			d.holds["k"] = 1
			d.w.Applied([]fsm.Batch{b}, []fsm.Signal{{Key: "k"}})
			done()
			d.woken("n1:1:k") // one element, one wakeup
		})
	})
	t.Run("failed", func(t *testing.T) {
		leading(t, func(d *leader) {
			d.comes(1, 1, "k")
			_, done := submit(d, 1, "k", 1)
			d.woken("n1:1:k")
			done()
			d.stays(1, 1)
			d.woken()
			d.push("k", 1)
			d.woken("n1:1:k")
			if len(d.w.incoming) > 0 || len(d.w.batches) > 0 {
				t.Errorf("left: %v, %v", d.w.incoming, d.w.batches)
			}
		})
	})
	t.Run("before the client", func(t *testing.T) {
		leading(t, func(d *leader) {
			d.comes(1, 1, "other")
			_, done := submit(d, 1, "k", 1)
			pushes := queue(d, "k2", 1)
			d.comes(2, 1, "k")
			d.comes(2, 2, "k2")
			d.comes(1, 2, "k2")
			d.woken("n2:1:k")
			d.w.Unqueued(pushes)
			done()
			d.woken()
		})
	})
	t.Run("of another kind", func(t *testing.T) {
		leading(t, func(d *leader) {
			zset := func(w *change) { w.wait.Kind = fsm.WaitZSet }
			d.comes(1, 1, "k", zset)
			submit(d, 1, "k", 1)
			d.holds["z"], d.kinds["z"] = 1, fsm.WaitZSet
			d.comes(1, 2, "z", func(w *change) { w.since = 1 })
			submit(d, 2, "z", 1)
			d.woken()
		})
	})
	t.Run("in an earlier term", func(t *testing.T) {
		leading(t, func(d *leader) {
			d.comes(1, 1, "k")
			pushes := queue(d, "k", 1)
			_, done := submit(d, 1, "k", 1)
			d.woken("n1:1:k")
			d.w.Open(2)
			d.w.Unqueued(pushes)
			done()
			delete(d.nodes, 1)
			d.comes(1, 1, "k")
			d.woken()
		})
	})
}

func TestManyKeys(t *testing.T) {
	leading(t, func(d *leader) {
		d.comes(1, 1, "a b a")
		d.comes(2, 1, "b")
		d.comes(2, 2, "a")
		d.push("b", 1)
		d.woken("n1:1:b")
		d.push("a", 1) // the first is woken already
		d.woken("n2:2:a")
		d.push("b", 0)
		d.push("a", 2) // found nothing in b meanwhile
		d.woken()
		d.stays(1, 1)
		d.woken("n1:1:a")
		d.leaves(1, 1)
		d.leaves(2, 2)
		d.woken()
		if n := len(d.w.queues); n != 1 || d.w.Len() != 1 {
			t.Errorf("%d lines, %d waiters left", n, d.w.Len())
		}
	})
}

func TestKinds(t *testing.T) {
	leading(t, func(d *leader) {
		zset := func(w *change) { w.wait.Kind = fsm.WaitZSet }
		old := func(w *change) { w.since = 1 }
		d.comes(1, 1, "k", zset)
		d.comes(1, 2, "k")
		d.push("k", 1)
		d.woken("n1:2:k")
		d.comes(1, 3, "e k", zset) // hears that the type is wrong
		d.woken("n1:3:k!")
		d.comes(1, 4, "e k", zset, old) // has waited elsewhere: waits on
		d.woken()
		d.leaves(1, 2)
		d.leaves(1, 3)
		d.kinds["k"] = fsm.WaitZSet
		d.push("k", 2)
		d.woken("n1:1:k", "n1:4:k")
	})
}

// TestReadyAtOnce asks whether a client on the leader needs to wait at all.
func TestReadyAtOnce(t *testing.T) {
	leading(t, func(d *leader) {
		ready := func(keys ...string) bool {
			w := fsm.Wait{Kind: fsm.WaitList}
			for _, k := range keys {
				w.Keys = append(w.Keys, []byte(k))
			}
			return d.w.Ready(0, w)
		}
		d.push("k", 1)
		d.push("z", 1)
		d.kinds["z"] = fsm.WaitZSet
		if !ready("k") || !ready("none", "k") || !ready("z") || ready("none") {
			t.Error("not ready, or ready for nothing")
		}
		d.comes(1, 1, "k")
		if ready("k") {
			t.Error("may overtake one who waits")
		}
		d.w.Close(1)
		if ready("z") {
			t.Error("ready without leading")
		}
	})
}

// TestOldestFirstAgain has two nodes come to a new leader, the later clients
// first.
func TestOldestFirstAgain(t *testing.T) {
	leading(t, func(d *leader) {
		aged := func(age time.Duration) func(*change) {
			return func(w *change) { w.since = time.Now().Add(-age).UnixMicro() }
		}
		d.comes(1, 1, "k", aged(4*time.Second))
		d.comes(1, 2, "k", aged(2*time.Second))
		d.comes(2, 1, "k", aged(3*time.Second))
		d.comes(2, 2, "k", aged(5*time.Second), func(w *change) { w.key, w.wakeup = 0, 77 }) // is woken
		d.push("k", 2)
		d.woken("n1:1:k")
		d.report(2, change{kind: waiterStays, id: 2, wakeup: 77})
		d.woken("n2:2:k")
	})
}

func TestUnreachableNode(t *testing.T) {
	leading(t, func(d *leader) {
		d.comes(1, 1, "k")
		d.comes(2, 1, "k")
		d.down["n1"] = true
		d.push("k", 1)
		d.woken()
		time.Sleep(3 * wakeupTimeout)
		d.woken("n2:1:k")
		if v := d.report(1); v != outOfStep { // it lives after all
			t.Errorf("answered %c", v)
		}
	})
}

// TestEpochs has reports lost, doubled and late.
func TestEpochs(t *testing.T) {
	leading(t, func(d *leader) {
		d.comes(1, 1, "k")
		n := d.node(1)
		for name, change := range map[string]func(*Report){
			"lost":             func(n *Report) { n.number++ },
			"double":           func(n *Report) { n.number-- },
			"an older epoch":   func(n *Report) { n.epoch, n.number = 0, 0 },
			"an unknown one":   func(n *Report) { n.epoch++ },
			"an earlier life":  func(n *Report) { n.origin.Life, n.number = 0, 0 },
			"an unknown node":  func(n *Report) { n.origin.ID = 5 },
			"the begin, again": func(n *Report) { n.number = 0 },
		} {
			report := Report{origin: n.origin, addr: "n1", epoch: n.epoch, number: n.number, count: 1, sum: 1}
			change(&report)
			if v := d.w.Receive(report).verdict; v != outOfStep {
				t.Errorf("%s: %c", name, v)
			}
		}
		if v := d.report(1); v != accepted {
			t.Errorf("in order: %c", v)
		}
		n.keys[4] = "k" // which the leader never heard of
		if v := d.report(1); v != outOfStep || d.w.Len() != 0 {
			t.Errorf("another sum: %c, %d waiters", v, d.w.Len())
		}
		delete(n.keys, 4)
		n.epoch, n.number = 2, 0
		d.comes(1, 1, "k")
		d.push("k", 1)
		d.woken("n1:1:k")
		d.w.Close(7) // of another term
		if d.w.Len() != 1 {
			t.Error("forgot its waiters")
		}
		d.w.Close(1)
		if v := d.report(1); v != notLeading || d.w.Len() != 0 {
			t.Errorf("deposed: %c, %d waiters", v, d.w.Len())
		}
		d.push("k", 2)
		d.woken()
	})
}

func TestMessagesDamaged(t *testing.T) {
	report := Report{
		origin: fsm.Origin{ID: 1 << 60, Life: 3}, addr: "a:1", epoch: 4, number: 5, count: 6, sum: 7,
		changes: []change{
			{kind: waiterCame, id: 1, since: 1 << 50, age: time.Hour, key: 1, wakeup: 9, db: 15, wait: fsm.Wait{Kind: fsm.WaitZSet, Keys: [][]byte{[]byte("a"), {}}}},
			{kind: waiterStays, id: 2, wakeup: 300}, {kind: waiterLeft, id: 3},
		},
	}
	b := report.Append(nil)
	got, err := DecodeReport(b)
	if err != nil || fmt.Sprint(got) != fmt.Sprint(report) {
		t.Errorf("%v: read %v, want %v", err, got, report)
	}
	wakeups := Wakeups{fsm.Origin{ID: 2, Life: 1}, 3, []wakeup{{1, 500, 2, true}, {1 << 40, 1, 0, false}}}
	c := wakeups.Append(nil)
	if got, err := DecodeWakeups(c); err != nil || fmt.Sprint(got) != fmt.Sprint(wakeups) {
		t.Errorf("%v: read %v, want %v", err, got, wakeups)
	}
	for i := range b {
		if _, err := DecodeReport(b[:i]); err == nil {
			t.Errorf("%d bytes of %d are a report", i, len(b))
		}
	}
	for i := range c {
		if _, err := DecodeWakeups(c[:i]); err == nil {
			t.Errorf("%d bytes of %d are wakeups", i, len(c))
		}
	}
}

func command(args ...string) *fsm.Group {
	raw := make([][]byte, len(args))
	for i, a := range args {
		raw[i] = []byte(a)
	}
	g := &fsm.Group{}
	g.Add(fsm.Lookup(args[0]), raw, nil)
	return g
}

// TestStaysForAnotherKey has a waiter answer that it found nothing, while both of its keys have an
// element again. It takes one, and the other goes to the next waiter.
func TestStaysForAnotherKey(t *testing.T) {
	leading(t, func(d *leader) {
		d.comes(1, 1, "a b")
		d.comes(2, 1, "b")
		d.push("b", 1)
		d.woken("n1:1:b")
		d.push("a", 1)
		d.woken()
		d.stays(1, 1)
		d.woken("n1:1:a", "n2:1:b")
	})
}

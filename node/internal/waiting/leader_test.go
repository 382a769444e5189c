package waiting

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/trivetdb/trivet/fsm"
)

// A leader is a Dispatcher with made-up keys, and nodes that report their wakeups. It
// implements State.
type leader struct {
	t     *testing.T
	w     *Dispatcher
	mu    sync.Mutex
	holds map[string]int // by key, or by key/group for what a group has not got; less than 0 where it is gone
	kinds map[string]fsm.WaitKind
	got   []string          // wakeups, as node:client:key
	down  map[string]bool   // nodes that do not answer
	nodes map[uint64]*noted // by origin
}

// noted is what a node has reported so far.
type noted struct {
	origin        fsm.Origin
	epoch, number uint64
	keys          map[uint64]string // of its waiters
	wakeups       map[uint64]wakeup
}

func newLeader(t *testing.T) *leader {
	d := &leader{t: t, holds: map[string]int{}, kinds: map[string]fsm.WaitKind{}, down: map[string]bool{}, nodes: map[uint64]*noted{}}
	d.w = NewDispatcher(DispatcherConfig{Self: 1, State: d, Now: func() int64 { return time.Now().UnixMilli() }, Send: d.send})
	d.w.Open(1)
	t.Cleanup(d.w.Stop)
	return d
}

func (d *leader) Elements(_ int, key string) (fsm.WaitKind, int) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.holds[key] == 0 {
		return fsm.WaitNone, 0
	}
	if kind := d.kinds[key]; kind != 0 {
		return kind, d.holds[key]
	}
	return fsm.WaitList, d.holds[key]
}

func (d *leader) Unread(_ int, key, group string) (int, bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	n := d.holds[key+"/"+group]
	return max(n, 0), n >= 0
}

func (d *leader) send(ctx context.Context, addr string, w Wakeups) error {
	d.mu.Lock()
	down := d.down[addr]
	d.mu.Unlock()
	if down {
		<-ctx.Done()
		return errors.New("no answer")
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	from := d.nodes[w.origin.ID]
	for _, one := range w.wakeups {
		text := fmt.Sprintf("%s:%d:%s", addr, one.id, strings.Fields(from.keys[one.id])[one.key])
		if one.wrongType {
			text += "!"
		}
		d.got = append(d.got, text)
		from.wakeups[one.id] = one
	}
	return nil
}

func (d *leader) node(id uint64) *noted {
	if d.nodes[id] == nil {
		d.nodes[id] = &noted{origin: fsm.Origin{ID: id, Life: 1}, epoch: 1, keys: map[uint64]string{}, wakeups: map[uint64]wakeup{}}
	}
	return d.nodes[id]
}

// report sends a report of one change, or of none.
func (d *leader) report(node uint64, changes ...change) verdict {
	d.mu.Lock()
	n := d.node(node)
	r := Report{origin: n.origin, addr: fmt.Sprint("n", node), epoch: n.epoch, number: n.number, changes: changes}
	n.number++
	for id := range n.keys {
		r.count++
		r.sum ^= id
	}
	d.mu.Unlock()
	sent, err := DecodeReport(r.Append(nil))
	if err != nil {
		d.t.Fatal(err)
	}
	answer := d.w.Receive(sent)
	synctest.Wait()
	if len(answer.wakeups) > 0 {
		d.send(d.t.Context(), r.addr, Wakeups{r.origin, r.epoch, answer.wakeups})
	}
	return answer.verdict
}

func (d *leader) comes(node, id uint64, keys string, adjust ...func(*change)) {
	d.t.Helper()
	c := change{kind: waiterCame, id: id, key: -1, wait: fsm.Wait{Kind: fsm.WaitList}}
	for _, k := range strings.Fields(keys) {
		c.wait.Keys = append(c.wait.Keys, []byte(k))
	}
	for _, f := range adjust {
		f(&c)
	}
	d.mu.Lock()
	d.node(node).keys[id] = keys
	d.mu.Unlock()
	if v := d.report(node, c); v != accepted {
		d.t.Fatalf("the report was answered %c", v)
	}
	time.Sleep(time.Millisecond)
}

func (d *leader) stays(node, id uint64) {
	d.mu.Lock()
	last := d.node(node).wakeups[id].number
	d.mu.Unlock()
	d.report(node, change{kind: waiterStays, id: id, wakeup: last})
}

func (d *leader) leaves(node, id uint64) {
	d.mu.Lock()
	delete(d.node(node).keys, id)
	d.mu.Unlock()
	d.report(node, change{kind: waiterLeft, id: id})
}

// push sets what a key holds, and has the entry applied that did it.
func (d *leader) push(key string, n int) {
	d.mu.Lock()
	d.holds[key] = n
	d.mu.Unlock()
	d.w.Applied(nil, []fsm.Signal{{DB: 0, Key: key}})
	synctest.Wait()
}

// woken checks who was woken since the last call. Nodes hear of theirs
// side by side.
func (d *leader) woken(want ...string) {
	d.t.Helper()
	d.mu.Lock()
	defer d.mu.Unlock()
	slices.Sort(d.got)
	slices.Sort(want)
	if !slices.Equal(d.got, want) {
		d.t.Fatalf("woken: %q, want %q", d.got, want)
	}
	d.got = nil
}

// leading runs a test in a bubble, where time is free.
func leading(t *testing.T, f func(d *leader)) {
	synctest.Test(t, func(t *testing.T) { f(newLeader(t)) })
}

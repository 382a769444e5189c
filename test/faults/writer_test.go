package faults

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/trivetdb/trivet/test/cluster"
	"github.com/trivetdb/trivet/test/random"
)

// together lets a small test run beside the others. A long one needs the machine for itself.
func together(t *testing.T) {
	if !random.Long {
		t.Parallel()
	}
}

// rest is the time between two requests of a client. Clients without one would take the
// processors from the other tests.
var rest = random.Size(10*time.Millisecond, 0)

// leaderWait is how long a request waits for a leader before it may get LOADING. A busy machine can take longer to elect one.
const leaderWait = 2 * time.Second

// A load is writers on every node that count what was acknowledged.
type load struct {
	t       *testing.T
	writers []*writer
	stop    chan struct{}
	wait    sync.WaitGroup
	acked   atomic.Int64 // by all writers
}

// A writer has one connection to one node, and keys of its own: a counter
// that it increments, and a key for each increment.
type writer struct {
	node    *cluster.Node
	counter string
	acked   int64 // increments that were acknowledged
	unknown int64 // increments whose outcome is not known
	last    int64 // the newest reply
	open    int64 // increments of unknown outcome since that
	sets    []int64
	errs    []error // while the node was to live
	mayFail atomic.Bool
	steps   atomic.Int64 // that were acknowledged in whole
}

func startLoad(t *testing.T, nodes []*cluster.Node, each int) *load {
	l := &load{t: t, stop: make(chan struct{})}
	for _, n := range nodes {
		for i := range each {
			w := &writer{node: n, counter: fmt.Sprintf("counter:%s:%d", n.Name, i)}
			l.writers = append(l.writers, w)
			l.wait.Add(1)
			go func() {
				defer l.wait.Done()
				l.run(w)
			}()
		}
	}
	return l
}

// mayFail says that a node is about to end, or is back.
func (l *load) mayFail(n *cluster.Node, may bool) {
	for _, w := range l.writers {
		if w.node == n {
			w.mayFail.Store(may)
		}
	}
}

func (l *load) run(w *writer) {
	ctx := context.Background()
	var conn *redis.Client
	for {
		select {
		case <-l.stop:
			if conn != nil {
				conn.Close()
			}
			return
		default:
		}
		if conn == nil {
			conn = redis.NewClient(&redis.Options{Addr: w.node.Redis, MaxRetries: -1, DialerRetries: 1, PoolSize: 1,
				DialTimeout: time.Minute, ReadTimeout: time.Minute})
		}
		began := time.Now()
		if err := l.step(ctx, w, conn); err != nil {
			slowElection := strings.HasPrefix(err.Error(), "LOADING") && time.Since(began) >= leaderWait
			if !w.mayFail.Load() && !slowElection {
				w.errs = append(w.errs, err)
			}
			conn.Close()
			conn = nil
			time.Sleep(20 * time.Millisecond)
		}
		time.Sleep(rest)
	}
}

// step increments the counter and sets the key that belongs to the result.
func (l *load) step(ctx context.Context, w *writer, conn *redis.Client) error {
	got, err := conn.Incr(ctx, w.counter).Result()
	if err != nil {
		if !notApplied(err) {
			w.unknown++
			w.open++
		}
		return err
	}
	if got <= w.last || got > w.last+1+w.open {
		w.errs = append(w.errs, fmt.Errorf("INCR answered %d after %d with %d of unknown outcome", got, w.last, w.open))
	}
	w.last, w.open = got, 0
	w.acked++
	l.acked.Add(1)
	if err := conn.Set(ctx, fmt.Sprintf("%s:%d", w.counter, got), got, 0).Err(); err != nil {
		return err
	}
	w.sets = append(w.sets, got)
	w.steps.Add(1)
	l.acked.Add(1)
	return nil
}

// notApplied reports whether an error is sure to mean that nothing was done:
// the connection could not be made, or the node said so.
func notApplied(err error) bool {
	return strings.Contains(err.Error(), "connection refused") || strings.HasPrefix(err.Error(), "LOADING") ||
		strings.HasPrefix(err.Error(), "MOVED")
}

// untilAck waits until each writer of the nodes has sent writes after now, and had them
// acknowledged.
func (l *load) untilAck(by ...*cluster.Node) {
	l.t.Helper()
	want := map[*writer]int64{}
	for _, w := range l.writers {
		if slices.Contains(by, w.node) {
			want[w] = w.steps.Load() + 2 // one may be under way
		}
	}
	end := time.Now().Add(cluster.Patience)
	for w, steps := range want {
		for ; w.steps.Load() < steps; time.Sleep(5 * time.Millisecond) {
			if time.Now().After(end) {
				l.t.Fatalf("%s: no write was acknowledged for %v", w.counter, cluster.Patience)
			}
		}
	}
}

// work lets all writers get something done, and in a long run go on for a time.
func (l *load) work(c *cluster.Cluster, long time.Duration) {
	l.t.Helper()
	l.untilAck(c.Nodes...)
	time.Sleep(random.Size(0, long))
}

// back waits until the writers of nodes that were started again write, and allows them no more errors.
func (l *load) back(nodes ...*cluster.Node) {
	l.t.Helper()
	l.untilAck(nodes...)
	for _, n := range nodes {
		l.mayFail(n, false)
	}
}

// finish stops the writers and checks every acknowledgement.
func (l *load) finish(c *cluster.Cluster) {
	l.t.Helper()
	close(l.stop)
	l.wait.Wait()
	leader := c.Settled()
	conn := leader.Client()
	defer conn.Close()
	ctx := context.Background()
	var acked, unknown int64
	for _, w := range l.writers {
		for _, err := range w.errs {
			l.t.Errorf("%s: %v", w.counter, err)
		}
		got, err := conn.Get(ctx, w.counter).Int64()
		if err != nil && !errors.Is(err, redis.Nil) {
			l.t.Fatal(err)
		}
		if got < w.acked || got > w.acked+w.unknown {
			l.t.Errorf("%s is %d, with %d increments acknowledged and %d unknown", w.counter, got, w.acked, w.unknown)
		}
		if w.acked == 0 {
			l.t.Errorf("%s: nothing was acknowledged", w.counter)
		}
		l.checkSets(ctx, conn, w)
		acked += w.acked + int64(len(w.sets))
		unknown += w.unknown
	}
	c.SameState()
	l.t.Logf("%d writes acknowledged, %d increments of unknown outcome, none lost, none applied twice", acked, unknown)
}

func (l *load) checkSets(ctx context.Context, conn *redis.Client, w *writer) {
	const page = 500
	for from := 0; from < len(w.sets); from += page {
		part := w.sets[from:min(from+page, len(w.sets))]
		var keys []string
		for _, n := range part {
			keys = append(keys, fmt.Sprintf("%s:%d", w.counter, n))
		}
		values, err := conn.MGet(ctx, keys...).Result()
		if err != nil {
			l.t.Fatal(err)
		}
		for i, v := range values {
			if v != fmt.Sprint(part[i]) {
				l.t.Errorf("%s was acknowledged and is %v", keys[i], v)
			}
		}
	}
}

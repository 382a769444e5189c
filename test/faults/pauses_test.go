//go:build servers || faults

package faults

import (
	"context"
	"io"
	"math/rand/v2"
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/trivetdb/trivet/test/cluster"
	"github.com/trivetdb/trivet/test/random"
)

// TestPauses stops nodes for moments again and again, as a machine does that is too busy for them: longer than a
// follower waits for its leader, and than a leader leads on alone. The nodes learn to wait longer, and elect no more.
func TestPauses(t *testing.T) {
	together(t)
	for _, who := range []string{"all", "followers"} {
		t.Run(who, func(t *testing.T) {
			together(t)
			c := cluster.Start(t, 3, "--on-follower", "forward")
			nodes := c.Nodes
			if who == "followers" {
				nodes = c.Others(c.Settled())
			}
			stop := make(chan struct{})
			var stopped sync.WaitGroup
			var pauses atomic.Int64
			r := random.New(t)
			for _, n := range nodes {
				r := random.Fork(r)
				stopped.Go(func() { pauseOften(n, r, &pauses, stop) })
			}
			defer stopped.Wait()
			defer close(stop)
			c.Until("all have learned to wait longer than a pause", cluster.Patience, func(context.Context) bool {
				return !slices.ContainsFunc(c.Nodes, func(n *cluster.Node) bool { return heartbeatTimeout(t, n) < 0.6 })
			})
			before := c.Settled()
			term := termOf(t, before)
			conn := before.Client()
			defer conn.Close()
			acked, refused := 0, 0
			enough := pauses.Load() + int64(len(nodes)*random.Size(8, 30))
			for end := time.Now().Add(cluster.Patience); (pauses.Load() < enough || acked < 5) && time.Now().Before(end); time.Sleep(rest) {
				if err := conn.Incr(t.Context(), "n").Err(); err == nil {
					acked++
				} else {
					t.Log(err)
					refused++
				}
			}
			elections := termOf(t, c.Settled()) - term
			t.Logf("%d elections, %d writes acknowledged, %d not", elections, acked, refused)
			if elections > 1 || acked < 5 || refused > 2 {
				t.Error("the nodes do not wait for one another")
			}
		})
	}
}

// pauseOften stops a node for up to 0.4 s, and lets it run for a tenth of a second, until it is told to end.
func pauseOften(n *cluster.Node, r *rand.Rand, pauses *atomic.Int64, stop <-chan struct{}) {
	for {
		select {
		case <-stop:
			return
		case <-time.After(time.Duration(50+r.IntN(100)) * time.Millisecond):
		}
		n.Signal(syscall.SIGSTOP)
		time.Sleep(time.Duration(100+r.IntN(300)) * time.Millisecond)
		n.Signal(syscall.SIGCONT)
		pauses.Add(1)
	}
}

func termOf(t *testing.T, n *cluster.Node) uint64 {
	t.Helper()
	s, err := n.Status(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	return s.Node.Term
}

var heartbeatLine = regexp.MustCompile(`\ntrivet_heartbeat_timeout_seconds (\S+)\n`)

// heartbeatTimeout returns for how many seconds a node waits for its leader, or 0 if it does not say.
func heartbeatTimeout(t *testing.T, n *cluster.Node) (seconds float64) {
	t.Helper()
	_, body := get(t, n, "/metrics")
	if m := heartbeatLine.FindStringSubmatch(body); m != nil {
		seconds, _ = strconv.ParseFloat(m[1], 64)
	}
	return seconds
}

// get asks a node's HTTP port.
func get(t *testing.T, n *cluster.Node, path string) (int, string) {
	t.Helper()
	r, err := http.Get("http://" + n.HTTP + path)
	if err != nil {
		t.Fatal(err)
	}
	defer r.Body.Close()
	b, err := io.ReadAll(r.Body)
	if err != nil {
		t.Fatal(err)
	}
	return r.StatusCode, string(b)
}

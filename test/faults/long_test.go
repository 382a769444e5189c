//go:build servers || faults

package faults

import (
	"context"
	"net/http"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/trivetdb/trivet/test/cluster"
	"github.com/trivetdb/trivet/test/random"
)

const (
	// hoard keeps ARGV[1] small tables alive, so the garbage collector has much to mark. Its calls
	// make garbage, and earn it the steps.
	hoard = `
		local kept = {}
		for i = 0, ARGV[1] - 1 do
			local page = math.floor(i / 1000)
			kept[page] = kept[page] or {}
			kept[page][i % 1000 + 1] = {i, 'job ' .. i}
			if i % 1000 == 0 then redis.call('LRANGE', KEYS[1], 0, 999) end
		end
		return redis.call('INCR', KEYS[2])`
	// endless runs until the work limit, which takes minutes.
	endless    = `while true do pcall(redis.call, 'LPOS', KEYS[1], 'none') end`
	fillScript = `for i = 1, 100000 do redis.call('RPUSH', KEYS[1], i) end return 1`
)

// oneCore starts a cluster whose processes have one thread for Go code, and fills a list.
func oneCore(t *testing.T, nodes int) *cluster.Cluster {
	c := cluster.New(t, "--on-follower", "forward", "--bootstrap-expect", strconv.Itoa(nodes))
	for range nodes {
		n := c.Add()
		n.Through = []string{"env", "GOMAXPROCS=1"}
		n.Start()
	}
	conn := patient(c.Settled())
	defer conn.Close()
	c.Leveled()
	if err := conn.Eval(t.Context(), fillScript, []string{"list"}).Err(); err != nil {
		t.Fatal(err)
	}
	return c
}

// TestLongScript runs a script that keeps the garbage collector busy: in a long run for many seconds,
// with hundreds of MB. Other clients wait, and the leader stays.
func TestLongScript(t *testing.T) {
	together(t)
	c := oneCore(t, 3)
	leader := c.Settled()
	term := termOf(t, leader)
	_, stop := smallClients(t, c, 2)
	defer stop()
	conn := patient(c.Others(leader)[0])
	defer conn.Close()
	if err := conn.ConfigSet(t.Context(), "work-memory", "1gb").Err(); err != nil {
		t.Fatal(err)
	}
	ended := make(chan error, 1)
	began := time.Now()
	go func() {
		ended <- conn.Eval(t.Context(), hoard, []string{"list", "runs"}, random.Size(100_000, 400_000)).Err()
	}()
	var slowest time.Duration
	for ; len(ended) == 0; time.Sleep(100 * time.Millisecond) {
		for _, n := range c.Nodes {
			for _, page := range []string{"/livez", "/readyz"} {
				asked := time.Now()
				if code, body := get(t, n, page); code != http.StatusOK {
					t.Errorf("%s of %s: %s", page, n.Name, body)
				}
				slowest = max(slowest, time.Since(asked))
			}
		}
	}
	if err := <-ended; err != nil {
		t.Fatal(err)
	}
	t.Logf("the script took %v and the slowest probe %v; the leader has %d MB", time.Since(began), slowest, leader.RSS()>>20)
	stop()
	if now := termOf(t, leader); now != term {
		t.Errorf("the term went from %d to %d", term, now)
	}
	c.SameState()
}

// TestStopInLongScript stops a node in a script that would take minutes, and that catches errors.
func TestStopInLongScript(t *testing.T) {
	together(t)
	c := oneCore(t, 1)
	n := c.Nodes[0]
	busy := func(ctx context.Context) bool {
		s, err := n.Status(ctx)
		return err == nil && s.Node.BusyMillis > 0
	}
	conn := patient(n)
	defer conn.Close()
	go conn.Eval(t.Context(), endless, []string{"list"})
	c.Until("it is busy", cluster.Patience, busy)
	if _, said, status := cluster.Run(t, "status", "--addr", n.Redis); status != 0 || !strings.Contains(said, "has been busy with one command") {
		t.Errorf("trivet status ends with %d: %s", status, said)
	}
	// Without the script's client, a stop does not wait for anybody. A second kill is no reason to
	// refuse the entry.
	for range 2 {
		n.Kill()
		n.Start()
		c.Until("it replays the script", cluster.Patience, func(context.Context) bool {
			r, err := http.Get("http://" + n.HTTP + "/livez")
			if err != nil {
				return false
			}
			r.Body.Close()
			_, metrics := get(t, n, "/metrics")
			return strings.Contains(metrics, "\ntrivet_busy_seconds ") && !strings.Contains(metrics, "\ntrivet_busy_seconds 0\n")
		})
	}
	if status := n.Stop(); status != 0 {
		t.Errorf("exit status %d", status)
	}
}

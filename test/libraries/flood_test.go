//go:build libraries && linux

package libraries

import (
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/trivetdb/trivet/resp"
	"github.com/trivetdb/trivet/test/cluster"
	"github.com/trivetdb/trivet/test/raw"
)

// A floodStyle is a way to add jobs to the list that has its name.
type floodStyle struct {
	name       string
	jobs       int // in one round trip
	reconnects bool
	commands   [][]string
}

func floodStyles() []floodStyle {
	const batch = 20
	job := strings.Repeat("j", 200)
	pushes := func(key string, n int) [][]string { return slices.Repeat([][]string{{"LPUSH", key, job}}, n) }
	const script = `for i = 1, ARGV[1] do redis.call('LPUSH', KEYS[1], ARGV[2]) end`
	return []floodStyle{
		{name: "single", jobs: 1, commands: pushes("single", 1)},
		{name: "reconnect", jobs: 1, reconnects: true, commands: pushes("reconnect", 1)},
		{name: "pipeline", jobs: batch, commands: pushes("pipeline", batch)},
		{name: "command", jobs: batch, commands: [][]string{append([]string{"LPUSH", "command"}, slices.Repeat([]string{job}, batch)...)}},
		{name: "transaction", jobs: batch, commands: slices.Concat([][]string{{"MULTI"}}, pushes("transaction", batch), [][]string{{"EXEC"}})},
		{name: "script", jobs: batch, commands: [][]string{{"EVAL", script, "1", "script", strconv.Itoa(batch), job}}},
	}
}

// send adds jobs for a few seconds, and more than there is room for, or until it is refused. It returns the error of that, or "".
func (s floodStyle) send(t *testing.T, addr string, room int) string {
	client := raw.Connect(t, addr)
	for began, sent := time.Now(), 0; sent <= room || time.Since(began) < 6*delay; sent += s.jobs {
		client.Send(s.commands...)
		var replies []resp.Value
		for range s.commands {
			reply := client.Receive()
			replies = append(append(replies, reply), reply.Elems...)
		}
		if i := slices.IndexFunc(replies, resp.Value.IsError); i >= 0 {
			return replies[i].Str
		}
		if s.reconnects {
			client.Close()
			client = raw.Connect(t, addr)
		}
	}
	return ""
}

// TestFlood has producers send as fast as they can through the HAProxy that a worker uses. They become a trickle,
// and doctor says how to tell them apart. With worker-users, they are refused at the limit.
func TestFlood(t *testing.T) {
	const limit = 100
	limited := shortage{name: "limit", refusal: queueFull, start: func(t *testing.T, nodes int) (*cluster.Cluster, func()) {
		c := cluster.Start(t, nodes, "--on-follower", "forward")
		return c, func() { setLimit(t, c, "*", limit) }
	}}
	for _, short := range append([]shortage{limited}, shortages...) {
		room := 0
		if short.name == limited.name {
			room = limit
		}
		for _, r := range []route{proxied, workerUsers} {
			t.Run(short.name+"/"+r.name, func(t *testing.T) {
				t.Parallel()
				floodFull(t, short, r, room)
			})
		}
	}
}

// floodFull floods queues that have room for so many jobs.
func floodFull(t *testing.T, short shortage, r route, room int) {
	c, fill := short.start(t, r.nodes)
	workers, producers := r.open(t, c)
	raw.Connect(t, c.Leader().Redis).Ask("LPUSH jobs first\r\n", ":1\r\n")
	fill()
	raw.Connect(t, workers).Ask("RPOP jobs\r\n", "$5\r\nfirst\r\n")
	for range c.Nodes { // each retry reaches another node
		if reply := raw.Connect(t, workers).Do("LPUSH", "jobs", "retry"); reply.IsError() {
			t.Errorf("a retry on a new connection: %s", reply.Str)
		}
	}

	var floods sync.WaitGroup
	for _, style := range floodStyles() {
		floods.Go(func() {
			t.Run(style.name, func(t *testing.T) {
				began := time.Now()
				refusal := style.send(t, producers, room)
				took := time.Since(began)
				beyond := int(raw.Connect(t, producers).Do("LLEN", style.name).Int) - room
				t.Logf("%d jobs beyond the limit in %v", beyond, took)
				switch {
				case r.shared() && (refusal != "" || beyond <= 0 || beyond > int(took/delay)+style.jobs):
					t.Errorf("not a trickle; refusal: %q", refusal)
				case !r.shared() && (beyond != 0 || !strings.Contains(refusal, short.refusal)):
					t.Errorf("not refused at the limit; refusal: %q", refusal)
				}
			})
		})
	}
	floods.Wait()

	advice, _, _ := cluster.Run(t, "doctor", "--addr", c.Leader().Redis)
	if advises := strings.Contains(advice, proxyHost) && strings.Contains(advice, "worker-users"); advises != r.shared() {
		t.Errorf("doctor says:\n%s", advice)
	}
}

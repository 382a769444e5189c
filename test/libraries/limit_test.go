//go:build libraries && linux

package libraries

import (
	"cmp"
	"fmt"
	"os"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/trivetdb/trivet/resp"
	"github.com/trivetdb/trivet/test/cluster"
	"github.com/trivetdb/trivet/test/raw"
)

const queueFull = "would exceed its limit"

// TestQueueLimit sets a limit far below a backlog. Producers get its error, and workers run all jobs with their
// retries and chains. Once they have left, a producer can add exactly as many jobs as the limit says, and more
// only slowly and if it could be a worker.
func TestQueueLimit(t *testing.T) { eachBacklog(t, routes, drainLimited) }

func drainLimited(t *testing.T, r route, l library) {
	const limit = 4
	c := cluster.Start(t, r.nodes, "--on-follower", "forward")
	o := newOverload(t, c, r, l, queueFull)
	name := "*"
	if r.renamed {
		name = backlogKey(t, o.home)
	}
	setLimit(t, c, name, limit)
	f := o.flood()
	o.answered(f, 4)
	if f.accepted() > moves(l) {
		t.Fatalf("before any worker has started, %d jobs were accepted", f.accepted())
	}
	o.startWorkers()
	o.ran("producer1-")
	if err := os.WriteFile(f.stop, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	o.until("the producer is accepted again", func(*ledger) bool { return !f.running() })
	o.finish()

	f = o.flood()
	o.answered(f, limit)
	began, before := time.Now(), f.accepted()
	o.answered(f, 4)
	took := time.Since(began)
	switch {
	case !r.shared() && (f.accepted() < limit || f.accepted() > limit+moves(l)):
		t.Errorf("an empty queue took %d jobs, with a limit of %d", f.accepted(), limit)
	case r.shared() && (f.refused() > 0 || f.accepted()-before > int(took/delay)+2+moves(l)):
		t.Errorf("beyond the limit, %d jobs from the workers' address were accepted in %v, and %d refused", f.accepted()-before, took, f.refused())
	}
}

func setLimit(t *testing.T, c *cluster.Cluster, name string, jobs int) {
	t.Helper()
	if _, stderr, status := cluster.Run(t, "limit", name, "--jobs", strconv.Itoa(jobs), "--addr", c.Leader().Redis); status != 0 {
		t.Fatalf("trivet limit %s: %s", name, stderr)
	}
	c.Settled()
}

// backlogKey returns the key in which jobs wait: the longest list, or else stream, or else sorted set.
func backlogKey(t *testing.T, n *cluster.Node) string {
	t.Helper()
	client := raw.Connect(t, n.Redis)
	for _, kind := range []struct{ name, length string }{{"list", "LLEN"}, {"stream", "XLEN"}, {"zset", "ZCARD"}} {
		keys := client.Do("SCAN", "0", "COUNT", "100000", "TYPE", kind.name).Elems[1].Elems
		if len(keys) > 0 {
			return slices.MaxFunc(keys, func(a, b resp.Value) int {
				return cmp.Or(cmp.Compare(client.Do(kind.length, a.Str).Int, client.Do(kind.length, b.Str).Int), len(b.Str)-len(a.Str))
			}).Str
		}
	}
	t.Fatal("no key holds jobs")
	return ""
}

// TestQueueLimitIgnoresPayloads has a producer send what the retries and subtasks of libraries look like.
func TestQueueLimitIgnoresPayloads(t *testing.T) {
	const limit = 100
	c := cluster.Start(t, direct.nodes, "--on-follower", "forward")
	_, entry := direct.open(t, c)
	for i, payload := range []string{
		`{"id":"%024x"}`,
		`{"jid":"%024x"}`,
		`{"class":"Mail","jid":"%024x","retry_count":1,"failed_at":1}`,
		`{"headers": {"parent_id": "%024x", "retries": 1}}`,
	} {
		key, producer := fmt.Sprint("jobs", i), raw.Connect(t, entry)
		setLimit(t, c, key, limit)
		for n := range 2 * limit {
			if reply := producer.Do("RPUSH", key, fmt.Sprintf(payload, n)); reply.IsError() != (n >= limit) {
				t.Errorf("job %d like %s, with a limit of %d: %v", n+1, payload, limit, reply)
				break
			}
		}
	}
}

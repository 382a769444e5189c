//go:build servers

package jobs

import (
	"context"
	"fmt"
	"net"
	"strings"
	"testing"

	"github.com/trivetdb/trivet/node/queues"
	"github.com/trivetdb/trivet/test/cluster"
)

// TestStandby expects a refusal even from a dry run, and if there is nothing to do.
func TestStandby(t *testing.T) {
	t.Parallel()
	primary, nodes := startBench(t), cluster.Start(t, 1)
	nodes.Leveled()
	standby := bench{t, nodes.Nodes[0].Redis, nodes.Nodes[0].Client()}
	defer standby.client.Close()
	primary.addQueue(layouts["bullmq6"], "own", queues.Failed, 0)
	host, port, _ := net.SplitHostPort(primary.addr)
	standby.send([]any{"REPLICAOF", host, port})
	nodes.Until("the standby has the queue", cluster.Patience, func(ctx context.Context) bool {
		return standby.client.LLen(ctx, "bull:own:wait").Val() == 2
	})
	for command, r := range requests {
		for _, dryRun := range []bool{false, true} {
			_, err := standby.call(call{queue: "bull:own", to: "new", request: r, dryRun: dryRun})
			if err == nil || !strings.Contains(err.Error(), "is a standby of "+primary.addr) {
				t.Errorf("%s, dry run %v: %v", command, dryRun, err)
			}
		}
	}
}

func TestRedisObjections(t *testing.T) {
	queue := func(library, key string) *queues.Queue { return &queues.Queue{Library: library, Key: key} }
	for _, c := range []struct {
		field, value string
		q, to        *queues.Queue
		want         string
	}{
		{"role", "master", queue("celery", "a"), queue("celery", "b"), "<nil>"},
		{"role", "slave", queue("list", "a"), nil, "is a replica"},
		{"cluster_enabled", "1", queue("list", "a"), nil, "<nil>"},
		{"cluster_enabled", "1", queue("bullmq", "bull:{a}:wait"), nil, "<nil>"},
		{"cluster_enabled", "1", queue("list", "{a}:dead"), queue("list", "{a}"), "<nil>"},
		{"cluster_enabled", "1", queue("list", "{a}"), queue("list", "{b}"), "one shard"},
		{"cluster_enabled", "1", queue("celery", "a"), nil, "one shard"},
		{"cluster_enabled", "1", queue("rq", "rq:queue:{a}"), nil, "one shard"},
	} {
		s := server{info: map[string]string{"redis_version": "8.8.0", c.field: c.value}}
		if got := fmt.Sprint(s.objection(false, nil, c.q, c.to)); !strings.Contains(got, c.want) {
			t.Errorf("%s:%s, %s: %s", c.field, c.value, c.q.Key, got)
		}
		// A follower of trivet that redirects has the same fields.
		if s.info["trivet_version"] = "dev"; s.objection(false, nil, c.q, c.to) != nil {
			t.Errorf("%s:%s is refused at trivet", c.field, c.value)
		}
	}
}

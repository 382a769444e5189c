package main

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/trivetdb/trivet/node/queues"
	"github.com/trivetdb/trivet/test/cluster"
)

// TestQueues lists, shows, moves and deletes jobs on a real node.
func TestQueues(t *testing.T) {
	t.Parallel()
	node := cluster.Start(t, 1).Nodes[0]
	c, ctx := node.Client(), t.Context()
	defer c.Close()
	_, err := c.Pipelined(ctx, func(p redis.Pipeliner) error {
		for i := range 250 {
			p.RPush(ctx, "mail:dead", fmt.Sprintf(`{"to":%d}`, i))
			p.XAdd(ctx, &redis.XAddArgs{Stream: "events:dead", Values: []any{"z", i, "a", "x", "z", "again"}})
		}
		p.SAdd(ctx, "queues", "default")
		p.LPush(ctx, "queue:default", `{"class":"Plain","jid":"1","args":[7],"enqueued_at":1766000000.5}`)
		p.SAdd(ctx, "asynq:queues", "q")
		p.RPush(ctx, "asynq:{q}:pending", "id")
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	addr := []string{"--addr", node.Redis}
	show := func(args ...string) string { return mustCall(t, append(args, addr...)...) }

	list := show("queues")
	if got := row(t, list, "sidekiq"); got[1] != "default" || got[2] != "1" || got[3] != "0" {
		t.Errorf("%s", list)
	}
	if got := row(t, list, "list"); got[1] != "mail:dead" || got[2] != "250" || got[3] != unknown || got[6] == "0.0" || got[6] == unknown || got[12] != "KiB" {
		t.Errorf("%s", list)
	}
	if got := row(t, list, "stream"); got[1] != "events:dead" || got[2] != "250" {
		t.Errorf("%s", list)
	}
	var all []queues.Queue
	if err := json.Unmarshal([]byte(show("queues", "-o", "json")), &all); err != nil || len(all) != 4 {
		t.Errorf("%d queues, %v", len(all), err)
	}
	if got := show("peek", "default"); !strings.Contains(got, "Plain") || !strings.Contains(got, "[7]") {
		t.Errorf("peek: %s", got)
	}
	if got := show("peek", "mail:dead", "--count", "2"); strings.Count(got, "\n") != 3 || !strings.Contains(got, `{"to":1}`) {
		t.Errorf("peek: %s", got)
	}

	first := c.XRangeN(ctx, "events:dead", "-", "+", 1).Val()
	if got := show("move", "mail:dead", "mail", "--count", "120") + show("move", "events:dead", "events"); got !=
		"moved 120 jobs from mail:dead to mail\nmoved 250 jobs from events:dead to events\n" {
		t.Errorf("move: %s", got)
	}
	if got, want := c.LRange(ctx, "mail", 0, 1).Val(), []string{`{"to":0}`, `{"to":1}`}; !slices.Equal(got, want) || c.LLen(ctx, "mail:dead").Val() != 130 {
		t.Errorf("%q, and %d are left", got, c.LLen(ctx, "mail:dead").Val())
	}
	if fields, _ := c.Do(ctx, "XRANGE", "events", "-", "+", "COUNT", 1).Slice(); !strings.Contains(fmt.Sprint(fields), "[z 0 a x z again]") || len(first) != 1 {
		t.Errorf("%v", fields)
	}

	if _, err := call(t, append([]string{"purge", "mail:dead"}, addr...)...); err == nil || c.LLen(ctx, "mail:dead").Val() != 130 {
		t.Errorf("purged without a yes: %v", err)
	}
	if got := show("purge", "mail:dead", "--yes") + show("purge", "events", "--yes"); got != "deleted 130 jobs of mail:dead\ndeleted 250 jobs of events\n" {
		t.Errorf("purge: %s", got)
	}
	c.LPush(ctx, "news:dead", "large")
	if got := show("retry", "news:dead", "--all", "--yes"); got != "retried 1 jobs of news:dead\n" || c.LPop(ctx, "news").Val() != "large" {
		t.Errorf("retry: %s", got)
	}
	// huey keeps a queue with priorities in a sorted set.
	if err := c.ZAdd(ctx, "huey.redis.ranked", redis.Z{Member: "job"}).Err(); err != nil {
		t.Fatal(err)
	}
	if _, err := call(t, "purge", "huey.redis.ranked", "--yes", "--addr", node.Redis); err == nil || c.ZCard(ctx, "huey.redis.ranked").Val() != 1 {
		t.Errorf("purge of a sorted set: %v, and %d jobs are left", err, c.ZCard(ctx, "huey.redis.ranked").Val())
	}
	if _, err := call(t, "move", "q", "elsewhere", "--addr", node.Redis); err == nil || !strings.Contains(err.Error(), "use its own tools") {
		t.Errorf("move of asynq's jobs: %v", err)
	}
}

// TestLeasedJobs shows queues whose workers use leases, also where no job waits.
func TestLeasedJobs(t *testing.T) {
	t.Parallel()
	nodes := cluster.Start(t, 1)
	nodes.Leveled()
	node := nodes.Nodes[0]
	pool, ctx := node.Client(), t.Context()
	defer pool.Close()
	c := pool.Conn()
	defer c.Close()
	for _, line := range []string{
		"LPUSH mail joe ann eve", "QUEUE TAKE 1 mail LEASE 100000", "QUEUE ADD mail bob DELAY 100000", "LPUSH mail:dead sue kim",
		"LPUSH busy tom", "QUEUE TAKE 1 busy LEASE 100000", "SELECT 1", "QUEUE ADD later kai DELAY 100000", "SELECT 0",
	} {
		var args []any
		for _, word := range strings.Fields(line) {
			args = append(args, word)
		}
		if err := c.Do(ctx, args...).Err(); err != nil {
			t.Fatal(err)
		}
	}
	shown := mustCall(t, "queues", "--addr", node.Redis)
	for _, want := range []string{"leases mail 2 1 1 2", "leases busy 0 1 0 0", "leases later 0 0 1 0"} {
		if !slices.ContainsFunc(slices.Collect(strings.Lines(shown)), func(line string) bool {
			return strings.HasPrefix(strings.Join(strings.Fields(line), " "), want)
		}) {
			t.Errorf("no %q in:\n%s", want, shown)
		}
	}
	for state, want := range map[string]string{"running": "joe", "delayed": "bob", "failed": "sue"} {
		if got := mustCall(t, "peek", "mail", "--state", state, "--addr", node.Redis); !strings.Contains(got, want) {
			t.Errorf("%s: %s", state, got)
		}
	}
}

package main

import (
	"slices"
	"strings"
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/trivetdb/trivet/test/cluster"
)

func TestLimitWarnsBeyondTheFirstPage(t *testing.T) {
	nodes := cluster.Start(t, 1)
	nodes.Leveled()
	c := nodes.Nodes[0].Client()
	defer c.Close()
	if err := c.Do(t.Context(), "EVAL", "for i = 1, 2600 do redis.call('LPUSH', 'huey.redis.t' .. i, 'a', 'b') end return 1", 0).Err(); err != nil {
		t.Fatal(err)
	}
	for name, want := range map[string]string{"t-1": "No queue matches", "t999": "already at", "huey.redis.t998": "already at"} {
		if _, got, _ := cluster.Run(t, "limit", name, "--jobs", "1", "--addr", nodes.Nodes[0].Redis); !strings.Contains(got, want) {
			t.Errorf("%s: got %q, want %q", name, got, want)
		}
	}
}

func TestLimitAppliesToOneQueue(t *testing.T) {
	t.Parallel()
	nodes := cluster.Start(t, 1)
	nodes.Leveled()
	pool := nodes.Nodes[0].Client()
	defer pool.Close()
	c := pool.Conn()
	type queue struct {
		db  int
		key string
	}
	all := []queue{{0, "rq:queue:default"}, {1, "rq:queue:default"}, {0, "huey.redis.default"}, {0, "eu mail"}, {0, "eu-mail"}, {2, "eu*"}}
	refusing := func() (full []queue) {
		for _, q := range all {
			c.Select(t.Context(), q.db)
			c.SAdd(t.Context(), "rq:queues", "rq:queue:default")
			if err := c.RPush(t.Context(), q.key, "job").Err(); redis.HasErrorPrefix(err, "QUEUEFULL") {
				full = append(full, q)
			} else if err != nil {
				t.Fatal(err)
			}
		}
		return full
	}
	limit := func(args ...string) string {
		_, errs, _ := cluster.Run(t, append([]string{"limit", "--addr", nodes.Nodes[0].Redis}, args...)...)
		return errs
	}
	refusing()
	for _, c := range []struct {
		args []string
		says string
		full []queue
	}{
		{[]string{"default"}, "--library rq --db 1", nil},
		{[]string{"default", "--library", "rq", "--db", "0"}, `only to the queue "default" of rq in database 0`, all[:1]},
		{[]string{"default", "--db", "1"}, "of rq in database 1", all[1:2]},
		{[]string{"default", "--everywhere"}, "in every library and database", all[:3]},
		{[]string{"eu mail"}, `only to the queue "eu mail"`, all[3:4]},
		{[]string{"eu*"}, `only to the queue "eu*"`, all[5:]},
		{[]string{"eu?mail"}, "each queue that matches", all[3:5]},
		{[]string{"us mail"}, "cannot have a space", nil},
		{[]string{"default", "--db", "5"}, "no queue is called", nil},
	} {
		if said := limit(append(c.args, "--jobs", "1")...); !strings.Contains(said, c.says) || strings.Contains(said, "no effect") {
			t.Errorf("%q: got %q, want %q", c.args, said, c.says)
		}
		if full := refusing(); !slices.Equal(full, c.full) {
			t.Errorf("%q limits %v, want %v", c.args, full, c.full)
		}
		said := limit(append(c.args, "--remove")...)
		if full := refusing(); full != nil {
			t.Fatalf("%q: %v stay limited after %q", c.args, full, said)
		}
	}
}

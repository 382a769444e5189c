package main

import (
	"strings"
	"testing"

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

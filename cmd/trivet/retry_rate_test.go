package main

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/trivetdb/trivet/test/cluster"
)

// A slow machine only makes a retry slower, so the test checks that it is never ahead of its rate.
func TestRetryRate(t *testing.T) {
	t.Parallel()
	node := cluster.Start(t, 1).Nodes[0]
	c := node.Client()
	defer c.Close()
	const fail = `redis.call('SADD', 'queues', 'mail')
		for i = 1, tonumber(ARGV[1]) do redis.call('ZADD', 'dead', i, '{"class":"A","args":[],"queue":"mail","jid":"' .. i .. '"}') end
		return redis.call('DEL', 'queue:mail')`
	for _, tt := range []struct{ jobs, rate int }{{3, 2}, {700, 500}} { // a plan keeps up to 500 jobs, and finds more again
		if err := c.Eval(t.Context(), fail, nil, tt.jobs).Err(); err != nil {
			t.Fatal(err)
		}
		began, done := time.Now(), make(chan string, 1)
		go func() {
			out, errs, _ := cluster.Run(t, "retry", "mail", "--all", "--yes", "--rate", fmt.Sprint(tt.rate), "--addr", node.Redis)
			done <- out + errs
		}()
		output := ""
		for output == "" {
			select {
			case output = <-done:
			case <-time.After(10 * time.Millisecond):
			}
			queued := c.LLen(t.Context(), "queue:mail").Val()
			elapsed := time.Since(began)
			if allowed := float64(tt.rate)*(elapsed.Seconds()+0.1) + 1; float64(queued) > allowed {
				t.Errorf("%d jobs are queued after %v at a rate of %d", queued, elapsed, tt.rate)
			}
		}
		if !strings.Contains(output, fmt.Sprintf("retried %d failed jobs", tt.jobs)) {
			t.Fatal(output)
		}
		for i, job := range c.RPopCount(t.Context(), "queue:mail", tt.jobs).Val() {
			if !strings.Contains(job, fmt.Sprintf(`"jid":"%d"`, i+1)) {
				t.Fatalf("job %d is %s", i+1, job)
			}
		}
	}
	for _, rate := range []string{"0", "-1"} {
		if _, errs, status := cluster.Run(t, "retry", "mail", "--all", "--rate", rate, "--addr", node.Redis); status != 2 || !strings.Contains(errs, "use 1 or more") {
			t.Errorf("--rate %s: status %d, %s", rate, status, errs)
		}
	}
}

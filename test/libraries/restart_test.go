//go:build libraries

package libraries

import (
	"context"
	"fmt"
	"strconv"
	"testing"
	"time"

	"github.com/trivetdb/trivet/test/cluster"
)

// TestRollingRestarts stops each node in turn while a scheduler moves due jobs. The scheduler knows one node's address,
// so it cannot finish elsewhere.
func TestRollingRestarts(t *testing.T) {
	const restarts, due = 10, 2000
	for _, c := range []struct {
		library
		scheduler       func(toolset) []string
		schedule, queue string
	}{
		{huey, func(tools toolset) []string { return []string{tools.bin("python"), tools.file("schedule.py")} }, "huey.schedule.trivet", "huey.redis.trivet"},
		{sidekiq, func(tools toolset) []string { return []string{"ruby", tools.file("schedule.rb")} }, "schedule", "queue:default"},
	} {
		t.Run(c.name, func(t *testing.T) {
			s := newScenario(t, startCluster(t, url), c.library, url, c.install(t, url))
			scheduler := c.scheduler(s.tools)
			s.start("scheduler", append([]string{"sh", "-c", `while :; do "$@"; sleep 0.2; done`, "supervisor"}, scheduler...))
			store := s.cluster.Others(s.home)[0].Client()
			for round := range int64(restarts) {
				if s.start(fmt.Sprint("producer", round), append(scheduler, strconv.Itoa(due))).ends(time.Minute) != 0 {
					t.Fatal("cannot schedule the jobs")
				}
				s.cluster.Until("the scheduler is at work", cluster.Patience, func(ctx context.Context) bool {
					return store.LLen(ctx, c.queue).Val() > round*due
				})
				for _, node := range append([]*cluster.Node{s.home}, s.cluster.Others(s.home)...) {
					if status := node.Stop(); status != 0 {
						t.Fatalf("%s has exited with %d", node.Name, status)
					}
					node.Start()
					s.cluster.Settled()
				}
				s.cluster.Until(fmt.Sprintf("all jobs of round %d are in the queue", round), cluster.Patience, func(ctx context.Context) bool {
					return store.LLen(ctx, c.queue).Val() >= (round+1)*due && store.Exists(ctx, c.schedule).Val() == 0
				})
			}
			if queued := store.LLen(t.Context(), c.queue).Val(); queued != restarts*due {
				t.Errorf("%d jobs were scheduled, and %d are in the queue", restarts*due, queued)
			}
		})
	}
}

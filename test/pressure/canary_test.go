//go:build pressure && linux

package pressure

import (
	"context"
	"slices"
	"strconv"
	"time"
)

// canaryDB keeps the canary's keys away from the load.
const canaryDB = 9

// A canary is a small application beside the load: a producer that pushes numbered jobs, and a worker that
// takes them more slowly, so that some are always stored.
type canary struct {
	patience      time.Duration
	pushed, taken []string
}

// run works until ctx ends. The producer may be refused at a limit, but the worker may not.
// They use another node than the load, because each write through a node lets the cluster forget its earlier replies.
func (k *canary) run(ctx context.Context, l *lab) {
	var longest [2]time.Duration
	l.together(append(l.Others(l.entry), l.entry)[0], 2, func(worker int, c *client) {
		c.patience = k.patience
		c.must("SELECT", canaryDB)
		for n := 0; n == 0 || sleep(ctx, time.Duration(1+worker)*50*time.Millisecond); n++ {
			began := time.Now()
			if worker == 1 {
				if job := c.must("LPOP", "canary").Str; job != "" {
					k.taken = append(k.taken, job)
				}
			} else if v := c.do("RPUSH", "canary", n); !v.IsError() {
				k.pushed = append(k.pushed, strconv.Itoa(n))
			} else if !atLimit(v) {
				l.find("unclean error", "the canary's push: %s", v.Str)
			}
			longest[worker] = max(longest[worker], time.Since(began))
		}
	})
	l.t.Logf("the canary waited at most %.1f s for a push, and %.1f s for a pop", longest[0].Seconds(), longest[1].Seconds())
}

// check requires that the jobs taken and those stored are exactly the acknowledged ones, in order.
// The last job that was taken may be stored again, if its node died before it had reported the delivery.
func (k *canary) check(l *lab) {
	c, got := l.connect(), slices.Clone(k.taken)
	c.must("SELECT", canaryDB)
	for _, job := range c.must("LRANGE", "canary", 0, -1).Elems {
		got = append(got, job.Str)
	}
	if stored := len(got) - len(k.taken); !slices.Equal(slices.Compact(got), k.pushed) {
		l.find("lost jobs", "the canary pushed %d jobs and took %d, and %d are stored", len(k.pushed), len(k.taken), stored)
	}
}

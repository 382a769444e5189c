package server

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/node/internal/task"
)

const (
	// popGatePoll is how often a held pop looks at this node's state.
	popGatePoll = 100 * time.Millisecond
	// longestTrialPause is the longest time between two jobs that are let through.
	longestTrialPause = 5 * time.Minute
)

// A popGate keeps blocking pops waiting, as on an empty queue, while a full cluster has little space for more results.
// A library that cannot store a result drops it, and with it the job's retry or successor. But only running a job shows
// whether that takes space or frees some. So the gate lets single jobs through, ever more seldom while the data grow.
type popGate struct {
	hold func() fsm.Hold // Options.Hold
	log  *slog.Logger

	mu     sync.Mutex
	tried  time.Time     // when the last job was let through
	excess int64         // then
	pause  time.Duration // until the next
	logged time.Time
}

// takesJob reports whether a blocking command takes a job from a list or a sorted set. The state itself limits those that
// read a stream or take a lease.
func takesJob(r *row) bool { return r.Group == spec.List || r.Group == spec.SortedSet }

func (g *popGate) closed() bool { return g.hold().Excess > 0 }

// await returns when a pop may go on, or the context ends. Ready reports whether it would find a job.
func (g *popGate) await(ctx context.Context, ready func() bool) {
	for !g.admits(ready) && task.Sleep(ctx, popGatePoll) == nil {
	}
}

func (g *popGate) admits(ready func() bool) bool {
	hold := g.hold()
	if hold.Excess == 0 {
		return true
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	if time.Since(g.logged) >= time.Minute {
		g.logged = time.Now()
		g.log.Warn("workers wait, because the cluster is full and has little space for what their jobs store; delete results or finished jobs, or add memory or disk space")
	}
	if hold.Stops || time.Since(g.tried) < g.pause || !ready() { // which only reads this node's state
		return false
	}
	if hold.Excess < g.excess || time.Since(g.tried) > 2*longestTrialPause {
		g.pause /= 16
	} else {
		g.pause = min(2*g.pause+popGatePoll, longestTrialPause)
	}
	g.tried, g.excess = time.Now(), hold.Excess
	return true
}

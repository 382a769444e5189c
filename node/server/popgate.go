package server

import (
	"context"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/node/internal/task"
)

// popGatePoll is how often a held pop looks at this node's state.
const popGatePoll = 250 * time.Millisecond

// A popGate keeps blocking pops waiting, as on an empty queue, while a full cluster has no space for more results.
// A library that cannot store a result drops it, and with it the job's retry or successor.
type popGate struct {
	holdsJobs func() bool // Options.HoldsJobs
	log       *slog.Logger
	logged    atomic.Int64 // when, in seconds since 1970
}

// takesJob reports whether a blocking command takes a job from a list or a sorted set. The state itself limits those that
// read a stream or take a lease.
func takesJob(r *row) bool { return r.Group == spec.List || r.Group == spec.SortedSet }

func (g *popGate) closed() bool { return g.holdsJobs != nil && g.holdsJobs() }

// await returns when the gate opens or the context ends.
func (g *popGate) await(ctx context.Context) {
	if now, last := time.Now().Unix(), g.logged.Load(); now-last >= 60 && g.logged.CompareAndSwap(last, now) {
		g.log.Warn("workers get no more jobs, because the cluster is full and has no space for their results; delete results or finished jobs, or add memory or disk space")
	}
	for g.closed() && task.Sleep(ctx, popGatePoll) == nil {
	}
}

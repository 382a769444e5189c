package server

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/node/internal/task"
	"github.com/trivetdb/trivet/node/server/internal/command"
)

const (
	// popGatePoll is how often a held pop looks at this node's state.
	popGatePoll = 100 * time.Millisecond
	// longestTrialPause is the longest time between two jobs that are let through.
	longestTrialPause = 5 * time.Minute
	// evenSlack is how much more than it took a job may store, and still count as adding nothing. A retry adds its error.
	evenSlack = 2 << 10
)

// A popGate keeps blocking pops waiting, as on an empty queue, while a full cluster has little space for more results.
// A library that cannot store a result drops it, and with it the job's retry or successor. But only running a job shows
// whether that takes space or frees some. So the gate lets single jobs through, ever more seldom while the data grow.
type popGate struct {
	hold    func() fsm.Hold // Options.Hold
	log     *slog.Logger
	results resultSize
	writes  writeLine

	mu     sync.Mutex
	tried  time.Time     // when the last job was let through
	size   int64         // of the data then, from any base
	stores int64         // resultSize.stores then
	pause  time.Duration // until the next
	logged time.Time
}

// takesJob reports whether a blocking command takes a job from a list or a sorted set. The state itself limits those that
// read a stream or take a lease.
func takesJob(r *command.Row) bool { return r.Group == spec.List || r.Group == spec.SortedSet }

// closed reports whether the data are beyond the state's line, or the results of all running jobs would not fit.
func (g *popGate) closed() bool {
	hold := g.hold()
	_, needed := g.results.estimate(hold)
	return hold.Excess > 0 || needed > hold.DiskLeft || g.results.unsettled(hold)
}

// endangers reports whether a job from a queue must not even be tried. Other libraries put jobs back when they stop, and
// only pops can free that space. huey's additions are subtasks, and it drops a task that cannot add them.
func (g *popGate) endangers(queue []byte) bool {
	return starts(queue, "huey.redis.") && g.hold().Crammed
}

// enter reports whether the gate is open, and if so counts the job at once: a worker's threads often pop together.
func (g *popGate) enter() bool {
	g.results.noteJobs(1)
	closed := g.closed()
	if closed {
		g.results.noteJobs(-1)
	}
	return !closed
}

// HoldsJobs reports whether blocking pops wait, because a full cluster has little space for more results.
func (s *Server) HoldsJobs() bool { return s.popGate.closed() }

// await reports whether a pop may go on before the context ends. Ready reports whether it would find a job.
func (g *popGate) await(ctx context.Context, ready func() bool) bool {
	for !g.admits(ready) {
		if task.Sleep(ctx, popGatePoll) != nil {
			return false
		}
	}
	return true
}

func (g *popGate) admits(ready func() bool) bool {
	if g.enter() {
		return true
	}
	hold := g.hold()
	g.mu.Lock()
	defer g.mu.Unlock()
	if time.Since(g.logged) >= time.Minute {
		g.logged = time.Now()
		g.log.Warn("workers wait, because the cluster is full and has little space for what their jobs store; delete results or finished jobs, or add memory or disk space")
	}
	if hold.Stops || time.Since(g.tried) < g.pause || g.results.unsettled(hold) || !ready() { // which only reads this node's state
		return false
	}
	size, stores := hold.Excess+hold.DiskGrown, g.results.stores.Load()
	result, _ := g.results.estimate(hold)
	frees := size+result < g.size // the last job may not have stored its result yet
	even := stores > g.stores && size <= g.size+evenSlack && hold.Excess == 0
	if frees || even || time.Since(g.tried) > 2*longestTrialPause {
		g.pause /= 16
	} else {
		g.pause = min(2*g.pause+popGatePoll, longestTrialPause)
	}
	g.tried, g.size, g.stores = time.Now(), size, stores
	g.results.noteJobs(1)
	return true
}

package server

import (
	"context"
	"slices"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/node/server/internal/command"
	"github.com/trivetdb/trivet/resp"
)

// A full cluster knows three kinds of sender. A worker pops jobs or shows a sign (signs.go), and its writes wait for space.
// A neighbour shares a worker's host, and may borrow some. All others get only what a worker needs to start.

// maxAdvance is how many bytes of requests a connection may send again with fsm.Group.Starts.
const maxAdvance = 16 << 10

// A sender is what a session has learnt about its client. Only the session's goroutine uses it.
type sender struct {
	srv    *Server
	host   string // the client's IP address
	barred bool   // from borrowing: the client has come by HTTP, or speaks simpledb's dialect

	pops     bool // has sent a blocking pop or a script that takes jobs, or is in a pool that does
	signed   bool // the group or transaction at hand has a sign
	enqueued int  // jobs that may have been a worker's
	entered  bool // is counted in workerHosts
	beats    bool // stores Sidekiq's copies of running jobs, which are no results
	revoked  bool // a task of huey, and has added none since
	sidekiq  sidekiqRequeue
	huey     hueyPushes
	advanced int // bytes of requests that were sent with fsm.Group.Starts
}

// works reports whether the request at hand is a worker's.
func (c *sender) works() bool { return c.pops || c.signed }

// advance reports whether a request of so many bytes is still among the connection's first.
func (c *sender) advance(bytes int) bool {
	if c.advanced+bytes > maxAdvance {
		return false
	}
	c.advanced += bytes
	return true
}

// becomeWorker notes that the client pops jobs.
func (c *sender) becomeWorker() {
	if !c.pops {
		c.srv.doubt.clear(c.huey.doubted)
	}
	c.pops = true
	c.enterHost()
}

// takes notes that the client takes jobs in some other way. That says less: its connection may be in an application's pool.
func (c *sender) takes() {
	if !c.entered && c.canBorrow() {
		c.enterHost()
	}
}

func (c *sender) enterHost() {
	if !c.entered {
		c.entered = true
		c.srv.workers.enter(c.host)
	}
}

// leave is called when the connection ends.
func (c *sender) leave() {
	if !c.pops && !c.huey.since.IsZero() {
		c.srv.workers.touch(c.producerName())
	}
	if c.entered {
		c.srv.workers.leave(c.host)
	}
}

// note learns from a command of the group or transaction at hand.
func (c *sender) note(r *command.Row, args [][]byte) {
	if r.TakesJob && starts(args[1], "huey.redis.") && c.canBorrow() { // a consumer that polls
		c.becomeWorker()
	} else if r.TakesJob {
		c.takes()
	}
	if key := storedKey(r, args); key != nil {
		c.notePool(key, args)
		c.beats = c.beats || r.Group == spec.Hash && (ends(key, ":work") || ends(key, ":workers"))
	}
	c.signed = c.signed || c.signs(r, args)
	if c.sidekiq.steps > 0 || removesMembers(r) {
		c.sidekiq.note(r, args)
		c.srv.rqRequeues.note(r, args)
	}
	if r.Group == spec.Scripting && r.RunsLua() {
		c.noteScript(args)
	}
}

// noteBlocking learns from a command that may wait.
func (c *sender) noteBlocking(r *command.Row, args [][]byte) {
	switch {
	case awaitsResult(r, args):
	case takesJob(r):
		c.becomeWorker()
	case r.TakesJob:
		c.takes()
	}
}

// noteTransaction is note for all commands of one.
func (c *sender) noteTransaction(queue []queued) {
	for _, q := range queue {
		c.note(q.row, q.args)
	}
	c.signed = c.signed || isListResult(queue) && c.besideWorker()
}

// signs reports whether a command has a worker's sign, and if so notes the client's host.
func (c *sender) signs(r *command.Row, args [][]byte) bool {
	if c.pops || !hasSign(r, args, c.srv.judgesSenders) && !c.requeues(r, args) || !c.canBorrow() {
		return false
	}
	c.enterHost()
	return true
}

// besideWorker reports whether the client is a worker or a neighbour.
func (c *sender) besideWorker() bool {
	return c.canBorrow() && (c.entered || c.srv.workers.has(c.host))
}

func (c *sender) canBorrow() bool {
	return !c.barred && fsm.FeatureWaitingPushes.On(c.srv.opts.Backend.Level())
}

// scarce reports whether the cluster is full, or nearly.
func (s *Server) scarce() bool {
	return s.short.Load() || s.opts.NearlyFull != nil && s.opts.NearlyFull()
}

func (s *Server) limitsQueues() bool { return fsm.QueueLimitsOf(s.settings.Load()) != nil }

// judgesSenders reports whether a write may be refused unless it is a worker's.
func (s *Server) judgesSenders() bool { return s.limitsQueues() || s.scarce() }

// mayPush reports whether a command could add a job.
func mayPush(r *command.Row) bool {
	return r.Command != nil && (fsm.Enqueues(r.Command) || r.Role == spec.AddsScored || r.RunsLua())
}

// replaces reports whether a command is a SET of a key that exists. That may be a worker's record of its job.
func (c *sender) replaces(ctx context.Context, db int, r *command.Row, args [][]byte) bool {
	return r.Role == spec.SetsString && localData{ctx, c.srv.opts.Backend, db}.hasAny(args[1])
}

// caches reports whether a command, sent alone, looks like an entry of a cache and not like a result or a lock.
// It must not borrow, or an application on a worker's host would take the space and stop the worker.
func caches(r *command.Row, args [][]byte) bool {
	return r.Group == spec.String && (r.Role != spec.SetsString || !slices.ContainsFunc(args[3:], func(arg []byte) bool { return resp.Is(arg, "NX") }))
}

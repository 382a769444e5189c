package server

import (
	"slices"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/resp"
)

// A full cluster knows three kinds of sender. A worker pops jobs or shows a sign (signs.go), and its writes wait for space.
// A neighbour shares a worker's host, and may borrow some. All others get only what a worker needs to start.

// maxAdvance is how many bytes of requests a connection may send again with fsm.Group.Starts.
const maxAdvance = 16 << 10

// A sender is what a session has learnt about its client. Only the session's goroutine uses it.
type sender struct {
	pops     bool // has sent a blocking pop or a script that only pops, or is in a pool that does
	signed   bool // the group or transaction at hand has a sign
	enqueued bool // has added a job of huey's
	entered  bool // is counted in workerHosts
	advanced int  // bytes of requests that were sent with fsm.Group.Starts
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
func (s *session) becomeWorker() {
	s.sender.pops = true
	s.enterHost()
}

func (s *session) enterHost() {
	if !s.sender.entered {
		s.sender.entered = true
		s.srv.workers.enter(hostOfConn(s.conn))
	}
}

// signs reports whether a command has a worker's sign, and if so notes the client's host.
func (s *session) signs(r *row, args [][]byte) bool {
	if s.sender.pops || !hasSign(r, args, s.srv.scarce) || !s.canBorrow() {
		return false
	}
	s.enterHost()
	return true
}

// besideWorker reports whether the client is a worker or a neighbour.
func (s *session) besideWorker() bool {
	return s.canBorrow() && (s.sender.entered || s.srv.workers.has(hostOfConn(s.conn)))
}

func (s *session) canBorrow() bool {
	return !s.visitor && !s.simple && fsm.FeatureWaitingPushes.On(s.srv.opts.Backend.Level())
}

// scarce reports whether the cluster is full, or nearly.
func (s *Server) scarce() bool {
	return s.short.Load() || s.opts.NearlyFull != nil && s.opts.NearlyFull()
}

// mayPush reports whether a command could add a job.
func mayPush(r *row) bool {
	return r.command != nil && (fsm.Enqueues(r.command) || r.Role == spec.AddsScored || runsLua(r))
}

// caches reports whether a command, sent alone, looks like an entry of a cache and not like a result or a lock.
// It must not borrow, or an application on a worker's host would take the space and stop the worker.
func caches(r *row, args [][]byte) bool {
	return r.Group == spec.String && (r.Role != spec.SetsString || !slices.ContainsFunc(args[3:], func(arg []byte) bool { return resp.Is(arg, "NX") }))
}

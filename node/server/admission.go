package server

import (
	"slices"
	"strings"
	"time"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/node/internal/task"
	"github.com/trivetdb/trivet/node/server/internal/command"
	"github.com/trivetdb/trivet/resp"
)

// On a full disk the state decides which writes are a worker's; see fsm/internal/limits. But a request
// that it refuses has taken space in the log, and workers need what is left of that. So the session
// refuses what it can tell is a producer's, and slows down clients that the state refuses.

const (
	// maxSmallWrite is the largest single command, in bytes, that may add data on a full disk unless it
	// comes from a worker.
	maxSmallWrite = 64 << 10
	// fullDelay is how long a reply is held back for each request that the state refuses on a full disk,
	// up to maxFullDelay.
	fullDelay    = 10 * time.Millisecond
	maxFullDelay = time.Second
)

// lacksSpace reports whether a command is refused before it gets into the log or a transaction.
func (s *session) lacksSpace(r *command.Row, args [][]byte) bool {
	switch {
	case r.Flags&spec.DenyOOM == 0 || !s.srv.short.Load():
		return false
	case !fsm.FeatureShortages.On(s.srv.opts.Backend.Level()): // the state would accept anything
		return true
	case s.tx.open || s.sender.pops || s.sender.signs(r, args):
		return false
	}
	if starts(storedKey(r, args), "huey.redis.") && !s.sender.besideWorker() { // workers may start there later
		s.srv.workers.touch(s.sender.producerName())
	}
	size := 0
	for _, arg := range args {
		size += len(arg)
	}
	return (size > maxSmallWrite || fsm.Produces(r.Command, args)) && (!s.sender.besideWorker() || caches(r, args) && !s.sender.replaces(s.Ctx, s.Who.DB, r, args))
}

// lacksSpace reports whether a transaction is refused before it gets into the log: it pushes to a
// list, and has no command that could take a job.
func (tx *transaction) lacksSpace(s *session) bool {
	return s.srv.short.Load() && !s.sender.works() &&
		slices.ContainsFunc(tx.queue, func(q queued) bool { return q.row.Pushes }) &&
		!slices.ContainsFunc(tx.queue, func(q queued) bool { return mayTake(q.row) }) && !s.sender.besideWorker()
}

// mayTake reports whether a command could take or finish a job.
func mayTake(r *command.Row) bool {
	switch r.Group {
	case spec.List, spec.SortedSet, spec.Stream, spec.Queue:
		return r.Flags&spec.Write != 0 && !fsm.Enqueues(r.Command) && r.Role != spec.AddsScored
	}
	return r.RunsLua()
}

// isWorker returns the fsm.Group.Worker for the session's writes.
func (s *session) isWorker() bool {
	return s.sender.works() && fsm.FeatureShortages.On(s.srv.opts.Backend.Level())
}

// paceRefusals waits for fullDelay for each reply that reports a full disk or queue.
// It returns how long that took.
func (s *session) paceRefusals(replies []resp.Value) time.Duration {
	short := s.srv.short.Load()
	if !short && !s.srv.limitsQueues() {
		return 0
	}
	var delay time.Duration
	for i := range replies {
		text := strings.TrimPrefix(replies[i].Str, fsm.ExecAbort)
		if replies[i].IsError() && (short && strings.HasPrefix(text, "MISCONF ") || strings.HasPrefix(text, "QUEUEFULL ")) {
			delay = min(delay+fullDelay, maxFullDelay)
		}
	}
	if delay > 0 {
		_ = task.Sleep(s.Ctx, delay) // a closed connection shows when the reply is sent
	}
	return delay
}

package server

import (
	"context"
	"time"

	"github.com/trivetdb/trivet/resp"
)

// maxApplyWait bounds afterWrites, since INFO and PING must answer on a node that is stuck.
const maxApplyWait = time.Second

// afterWrites has a local command wait for the writes that this node has acknowledged, and for their messages. A
// follower answers a write before it applies it.
func afterWrites(run localFunc) localFunc {
	return func(s *session, args [][]byte) resp.Value {
		ctx, cancel := context.WithTimeout(s.ctx, maxApplyWait)
		defer cancel()
		if wait := s.srv.opts.AwaitAcknowledged; wait != nil {
			wait(ctx)
		}
		if s.feeds.any() {
			s.srv.hub.AwaitDelivered(ctx)
		}
		return run(s, args)
	}
}

// afterMessages is afterWrites for clients that get messages or invalidations.
func afterMessages(run localFunc) localFunc {
	waiting := afterWrites(run)
	return func(s *session, args [][]byte) resp.Value {
		if s.feeds.any() || s.feeds.tracking.On {
			return waiting(s, args)
		}
		return run(s, args)
	}
}

package server

import (
	"context"
	"time"

	"github.com/trivetdb/trivet/node/server/internal/feed"
	"github.com/trivetdb/trivet/resp"
)

// maxApplyWait bounds awaitWrites, since INFO and PING must answer on a node that is stuck.
const maxApplyWait = time.Second

// awaitWrites waits for the writes that this node has acknowledged, or any node, and for their messages. A write is
// answered before a follower applies it.
func (s *session) awaitWrites(anyNode bool) {
	if s.Sentinel { // it shows nothing of them
		return
	}
	ctx, cancel := context.WithTimeout(s.Ctx, maxApplyWait)
	defer cancel()
	if wait := s.srv.opts.AwaitAcknowledged; wait != nil {
		if now := wait(ctx, anyNode && !s.reads.fresh); now != 0 {
			s.reads.fresh, s.reads.now = true, now // the rest of a pipeline need not ask again
		}
	}
	if s.feeds.Subscribes() {
		s.srv.Hub.AwaitDelivered(ctx)
	}
}

// afterWrites is for a local command that shows what this node has applied.
func afterWrites(run localFunc) localFunc {
	return func(s *session, args [][]byte) resp.Value {
		s.awaitWrites(false)
		return run(s, args)
	}
}

// beginsFeed is for a local command from which on the client may get messages or invalidations. Those of earlier
// writes must not be among them. For a client that gets some already, runLocal has waited.
func beginsFeed(run localFunc) localFunc {
	return func(s *session, args [][]byte) resp.Value {
		if !s.feeds.Fed() {
			s.awaitWrites(s.Who.Linearizable)
		}
		return run(s, args)
	}
}

// Missed says that messages were published which this node will never have. The
// connections of all subscribers are closed, as their clients would not notice otherwise.
func (s *Server) Missed() {
	s.flows.Reset()
	s.DropSubscribers("this node was so far behind that the leader sent it a snapshot, without the messages that were published meanwhile")
}

// subscribing is for SUBSCRIBE and its variants, whose names the node has to keep.
func subscribing(run localFunc) localFunc {
	return beginsFeed(func(s *session, args [][]byte) resp.Value {
		if s.srv.limited() && s.srv.full(s.Ctx) {
			return errOOM
		}
		if fail := s.memory.CannotSubscribe(feed.SubscriptionBytes(args)); fail.IsError() {
			return fail
		}
		return run(s, args)
	})
}

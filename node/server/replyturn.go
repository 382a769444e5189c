package server

import (
	"cmp"
	"context"
	"math"
	"net"
	"time"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/cost"
	"github.com/trivetdb/trivet/node/internal/task"
	"github.com/trivetdb/trivet/node/server/internal/budget"
	"github.com/trivetdb/trivet/node/server/internal/client"
	"github.com/trivetdb/trivet/resp"
)

// A write cannot be dropped and repeated like a read, and only the state knows how much it returns. So while memory is
// short, it is sent on the condition that its reply is small. Otherwise the state undoes it, and says what it needs.

const (
	// replyCopies is how many times a write's reply counts. Each node also holds those for the clients of
	// the other two: as their last replies, and as pops that are not delivered yet.
	replyCopies = 3
	// popPoll is how often a postponed pop looks at this node's state.
	popPoll = 10 * time.Millisecond
	// deafPops is how many replies to pops a client must have left unread to count as one that first sends everything.
	deafPops = 1000
	// A request that does not fit beside the replies to others is repeated so often, after pauses that grow by retryStep.
	maxRetries, retryStep = 10, 100 * time.Millisecond
)

// A replyTurn has some writes wait until there is room for what they return: in this node's memory for clients,
// and among the cluster's unconfirmed pops. The zero value is for the first attempt.
type replyTurn struct {
	pops      bool // they have numbered pops, or are a transaction that returns data
	onlyTakes bool // they would remove data that nobody receives, if their client has left
	alone     bool // they are one request
	firm      bool // they cannot be postponed
	parked    bool // their pipeline counts among the parkedPops

	deferred  bool      // the log has handed them back, because others in their batch had large replies
	postponed bool      // the state has undone the first of them
	since     time.Time // they have waited; zero if they have not
	needs     fsm.Postponement
	retries   int // how often the replies to others were in its way
}

// await waits for the turn, and sets the terms on which the group is sent. So many of its requests may have large
// replies. The error ends the session.
func (t *replyTurn) await(s *session, g *fsm.Group, fetching int) error {
	if g.NoPops && t.postponed {
		s.writes.batch.abort(s)
		return net.ErrClosed
	}
	g.Waits, g.Brief = false, false
	var err error
	if t.needs.Classes != 0 {
		err = t.awaitPops(s, t.needs.Classes)
	} else if t.retries > 0 && task.Sleep(s.Ctx, time.Duration(t.retries)*retryStep) != nil {
		err = net.ErrClosed
	}
	if err == nil && fetching > 0 && (t.deferred || s.srv.usage.Exceeded()) {
		err = t.reserve(s, g, fetching)
	}
	if err == nil && t.postponed { // a pause may have begun meanwhile
		err = t.awaitPops(s, 0)
	}
	if err != nil || t.onlyTakes && !t.since.IsZero() && time.Since(t.since) >= client.LeftPoll && s.Out.ClientLeft() {
		s.writes.batch.abort(s)
		return cmp.Or(err, net.ErrClosed)
	}
	// A pipeline that has begun goes on: its pops are confirmed together, so it could wait for itself.
	g.Waits = t.pops && t.negotiable(s) && t.retries < maxRetries && (!s.writes.batch.open || t.parked || t.needs.Classes != 0)
	// Other writes in the pipeline would be left unanswered, or be repeated with it.
	g.NoPops = s.srv.drain.on.Load() && t.pops && !t.firm && (t.alone || t.onlyTakes) && fsm.FeatureDrains.On(s.srv.opts.Backend.Level())
	return nil
}

func (t *replyTurn) negotiable(s *session) bool {
	return !t.firm && fsm.FeatureClientShares.On(s.srv.opts.Backend.Level())
}

// reserve waits for the memory of so many replies like the last one, which may have been postponed. If that is little,
// the group goes ahead on the condition that they are small.
func (t *replyTurn) reserve(s *session, g *fsm.Group, fetching int) error {
	limit := s.srv.usage.Limit()
	size := replyCopies * int64(t.needs.Bytes) * int64(fetching)
	switch {
	case limit == 0:
		return nil
	case size >= int64(s.srv.usage.Small()):
	case t.negotiable(s):
		g.Brief = true
		return nil
	default:
		size = max(limit/2, budget.Small)
	}
	n := int(min(size+int64(s.Out.Len()), max(limit, limit+1), math.MaxInt))
	if s.memory.TryTake(budget.Expected, n) {
		return nil
	}
	ctx, cancel := t.whileWanted(s)
	defer cancel()
	return s.memory.TakeUntil(budget.Expected, n, ctx.Done())
}

// countReplies counts the replies to some writes instead of what was reserved, and returns their size.
func (s *session) countReplies(replies []resp.Value) (size int) {
	for i := range replies {
		size += budget.Size(&replies[i])
	}
	if size < s.srv.usage.Small() {
		s.Usage.Set(budget.Expected, 0)
	} else if n := replyCopies*size + s.Out.Len(); !s.memory.TryTake(budget.Expected, n) {
		s.Usage.Set(budget.Expected, n) // they exist already
	}
	return size
}

// awaitPops waits until the state is likely to accept pops of some classes.
func (t *replyTurn) awaitPops(s *session, classes cost.ClassSet) error {
	if err := s.Out.Flush(); err != nil {
		return err
	}
	ctx, cancel := t.whileWanted(s)
	defer cancel()
	defer func(began time.Time) { s.call.waited += time.Since(began) }(time.Now())
	for {
		if classes != 0 { // the pops that it waits for may be those of a pipeline that needs memory to finish
			s.Usage.StepBack()
		}
		if task.Sleep(ctx, popPoll) != nil {
			return net.ErrClosed
		}
		t.firm = s.Out.Unreceived() > deafPops // it would wait for itself
		paused, _ := s.srv.conns.Pause.Left()  // a cutover must find no write behind its pause
		if hold := s.srv.opts.Hold(); paused == "none" && (t.firm || (hold.FullPops|hold.PendingPops)&classes == 0) {
			return nil
		}
	}
}

// whileWanted returns a context that also ends once nobody would receive the replies. Clients that time out and come
// back would otherwise fill the line.
func (t *replyTurn) whileWanted(s *session) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(s.Ctx)
	if t.since.IsZero() {
		t.since = time.Now()
	}
	if t.onlyTakes {
		go func() {
			for task.Sleep(ctx, client.LeftPoll) == nil {
				if s.Out.ClientLeft() || s.Ending() {
					cancel()
				}
			}
		}()
	}
	return ctx, cancel
}

// accept returns the replies to those of a group's requests that need not be sent again.
func (t *replyTurn) accept(g *fsm.Group, requests int, replies []resp.Value) []resp.Value {
	ran := len(replies) > 0
	if ran {
		t.postponed, t.needs = false, fsm.Postponement{}
	}
	for n := len(replies); (g.Waits || g.Brief || g.NoPops) && n > 0 && replies[n-1].Kind == resp.Error; n-- {
		needs, ok := fsm.Postponed(replies[n-1])
		if !ok {
			break
		}
		t.postponed, t.needs, replies = true, needs, replies[:n-1]
	}
	if len(replies) > 0 {
		t.retries = 0
	} else if ran && !g.Brief && t.needs.Classes == 0 {
		t.retries++
	}
	t.deferred = len(replies) < requests
	return replies
}

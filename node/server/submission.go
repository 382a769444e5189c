package server

import (
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/node/server/internal/admission"
	"github.com/trivetdb/trivet/node/server/internal/budget"
	"github.com/trivetdb/trivet/node/server/internal/clientmem"
	"github.com/trivetdb/trivet/node/server/internal/command"
	"github.com/trivetdb/trivet/node/server/internal/throttle"
	"github.com/trivetdb/trivet/resp"
)

// A submission takes a group of a client's writes through the log: a pipeline, a transaction or a blocking pop.
// The group usually goes whole. But admission, the turn for replies and the throttle may each hold its next request
// back or send it alone, and what the log hands back is judged again.
type submission struct {
	s           *session
	db          int
	whole, rest *fsm.Group
	lua         bool // the group has a script

	// In a pipeline each command is a request, and s.writes describes them. Otherwise the group is one request.
	indivisible bool
	queue       []clientmem.Queued // of a transaction
	pop         *blocked

	ticket    admission.Ticket
	turn      replyTurn          // of rest
	requests  []throttle.Request // nil until they are needed
	throttled int                // commands that the throttle has refused

	answered int          // commands whose replies are queued
	replies  []resp.Value // to the commands between those and rest
	bytes    int          // of replies
	index    uint64
}

// done returns the number of commands before rest.
func (p *submission) done() int { return p.answered + len(p.replies) }

// run gets replies to the rest. It stops early if they are large or the next request has to wait, so that they do not pile
// up. It does not for a tracking client, whose reads are announced for the whole group.
func (p *submission) run() error {
	s := p.s
	for p.done() < p.whole.Len() {
		waits := p.turn.postponed || p.ticket.Holding() || p.bytes >= s.srv.usage.Small()
		if waits && len(p.replies) > 0 && !s.feeds.Tracking.On {
			break
		}
		switch err := p.step(); {
		case errors.Is(err, ErrNoLeader) && len(p.replies) > 0:
			p.add(slices.Repeat([]resp.Value{s.srv.notDone(err)}, p.rest.Len()), 0)
		case err != nil:
			return err
		}
	}
	if p.throttled == p.whole.Len() { // otherwise good commands would wait, too
		p.ticket.Waited += s.delayRefusal()
	}
	return nil
}

// step makes one attempt.
func (p *submission) step() error {
	s := p.s
	verdict, err := p.admit()
	if err != nil {
		return err
	}
	if verdict.Refusal.IsError() {
		p.add(p.refusal(verdict.Refusal), 0)
		return nil
	}
	if err := p.turn.await(s, p.rest, p.fetching()); err != nil {
		return err
	}
	g, gate := p.next(verdict.Send)
	if gate != nil && !gate.Enter() {
		s.srv.counts.Throttled.Add(1)
		p.throttled += g.Len()
		p.add(s.admission.Accept(&p.ticket, g, p.refusal(errThrottled)), 0)
		return nil
	}
	began := s.Now()
	replies, index, err := p.write(g)
	if err != nil {
		replies = nil
	}
	replies = p.accept(g, replies)
	wasted := p.reportOverruns(replies, began)
	if gate != nil {
		gate.Leave(wasted)
	}
	p.add(replies, index)
	return err
}

func (p *submission) admit() (admission.Verdict, error) {
	if p.pop != nil {
		p.s.admission.AdmitPop(p.rest)
		return admission.Verdict{}, nil
	}
	return p.s.admission.Admit(&p.ticket, p.rest, p.describe)
}

// describe returns the next request.
func (p *submission) describe() (r admission.Request) {
	if p.indivisible {
		for _, q := range p.queue {
			if q.Row.Command != nil {
				r.Add(q.Row.Command, q.Args)
			}
		}
		return r
	}
	w, at := &p.s.writes, p.done()
	args := p.rest.First()[w.wrapped[at]:]
	r = admission.Describe(w.rows[at].Command, args)
	r.Exempt = isJobAction(args) && (!p.s.srv.admission.Scarce() || pausesQueue(args))
	for r.Alike = 1; at+r.Alike < len(w.rows) && w.rows[at+r.Alike] == w.rows[at]; {
		r.Alike++
	}
	return r
}

// fetching returns how many of the remaining requests may have large replies.
func (p *submission) fetching() int {
	if !p.indivisible {
		places := p.s.writes.fetching
		first, _ := slices.BinarySearch(places, p.done())
		return len(places) - first
	}
	if p.pop != nil || p.turn.pops {
		return 1
	}
	return 0
}

// refusal returns the replies to the next request, if that is not sent.
func (p *submission) refusal(v resp.Value) []resp.Value {
	if !p.indivisible {
		return []resp.Value{v}
	}
	v.Str = fsm.ExecAbort + strings.TrimPrefix(v.Str, fsm.ExecAbort)
	return slices.Repeat([]resp.Value{v}, p.rest.Len())
}

// next returns what goes into the log now: at most so many requests, unless that is 0. A suspect goes alone, through a gate.
func (p *submission) next(most int) (*fsm.Group, *throttle.Gate) {
	t, n := &p.s.srv.throttle, p.rest.Len()
	if most > 0 && !p.indivisible {
		n = most
	}
	var gate *throttle.Gate
	if p.watched() {
		requests := p.identify()[p.done():]
		gate = t.Gate(requests[0])
		if at := slices.IndexFunc(requests, t.Suspects); at >= 0 && !p.indivisible {
			n = min(n, max(at, 1))
		}
	}
	if n < p.rest.Len() {
		return p.rest.Until(n), gate
	}
	return p.rest, gate
}

// write is Backend.Write.
func (p *submission) write(g *fsm.Group) (replies []resp.Value, index uint64, err error) {
	s := p.s
	if p.lua {
		s.srv.lua.logged.Add(1)
		defer s.srv.lua.logged.Add(-1)
	}
	if p.pop != nil {
		p.pop.place.await()
		defer p.pop.place.Leave()
		s.HoldPushes()
	}
	g.WorkLimit = s.workLimit()
	if s.Simple {
		return s.writeSimple(p.db, g)
	}
	replies, index, err = s.srv.opts.Backend.Write(s.Ctx, p.db, g)
	if err != nil && errors.Is(err, ErrFull) && g.Size() > clientmem.SurelyFits { // so that it waits like a small one
		return slices.Repeat(p.refusal(errFull)[:1], g.Len()), 0, nil
	}
	return replies, index, err
}

// accept returns the replies to those requests of a group that need not be sent again.
func (p *submission) accept(g *fsm.Group, replies []resp.Value) []resp.Value {
	replies = p.turn.accept(g, replies)
	switch {
	case !p.indivisible:
		return p.s.admission.Accept(&p.ticket, g, replies)
	case len(replies) < g.Len():
		return nil
	case p.pop == nil && strings.HasPrefix(replies[0].Str, fsm.ExecAbort):
		return p.s.admission.Accept(&p.ticket, g, replies)
	}
	return replies
}

// add takes the replies to the next commands. The state keeps them too, so they are not appended to.
func (p *submission) add(replies []resp.Value, index uint64) {
	if len(replies) == 0 {
		return
	}
	size := p.s.countReplies(replies)
	p.bytes += size
	p.turn.needs.Bytes = max(p.turn.needs.Bytes, size/len(replies)) // spares the rest of a pipeline a rollback
	if p.replies == nil {
		p.replies = slices.Clip(replies)
	} else {
		p.replies = append(p.replies, replies...)
	}
	p.index = max(p.index, index)
	if p.done() < p.whole.Len() {
		p.rest = p.rest.From(len(replies))
	}
}

// watched reports whether the throttle may suspect some of the rest. It never does a blocking pop.
func (p *submission) watched() bool {
	t := &p.s.srv.throttle
	switch {
	case t.Idle() || p.pop != nil:
		return false
	case p.indivisible:
		return t.Watches("EXEC")
	}
	return slices.ContainsFunc(p.s.writes.rows[p.done():], func(r *command.Row) bool { return t.Watches(r.Name) })
}

// reportOverruns tells the throttle how the next requests have ended, and returns the time that they have wasted.
func (p *submission) reportOverruns(replies []resp.Value, began time.Time) (wasted time.Duration) {
	if p.pop != nil || len(replies) == 0 {
		return 0
	}
	t, watched := &p.s.srv.throttle, p.watched()
	if p.indivisible {
		replies = replies[:1] // at a limit, all are the same
	}
	for i := range min(len(replies), p.rest.Len()) {
		if replies[i].Kind == resp.Error && fsm.AtLimit(replies[i]) || p.abandoned(replies[i:]) {
			wasted = time.Since(began)
			t.Overran(p.identify()[p.done()+i], wasted)
		} else if watched {
			t.Succeeded(p.identify()[p.done()+i])
		}
	}
	return wasted
}

// abandoned reports whether a lone script has taken many jobs for a client that has timed out. They return, so a
// scheduler would hold up the cluster with them again and again.
func (p *submission) abandoned(replies []resp.Value) bool {
	const manyJobs = 16 << 20 // bytes
	w := &p.s.writes
	return p.lua && len(w.rows) == 1 && len(w.pops) == 1 && len(replies) == 1 && budget.Size(&replies[0]) >= manyJobs && p.s.Out.ClientLeft()
}

// identify returns all requests, as the client sent them.
func (p *submission) identify() []throttle.Request {
	switch {
	case p.requests != nil:
	case p.indivisible:
		commands := make([]throttle.Command, len(p.queue))
		for i, q := range p.queue {
			commands[i] = throttleCommand(q.Row, q.Args)
		}
		p.requests = []throttle.Request{throttle.NewRequest(p.s.Who.User, p.db, "EXEC", commands...)}
	default:
		w, g := &p.s.writes, p.whole
		for i, r := range w.rows {
			p.requests = append(p.requests, throttle.NewRequest(p.s.Who.User, p.db, r.Name, throttleCommand(r, g.First()[w.wrapped[i]:])))
			g = g.From(1)
		}
	}
	return p.requests
}

package server

import (
	"cmp"
	"errors"
	"slices"
	"time"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/node/server/internal/admission"
	"github.com/trivetdb/trivet/node/server/internal/budget"
	"github.com/trivetdb/trivet/node/server/internal/clientmem"
	"github.com/trivetdb/trivet/node/server/internal/command"
	"github.com/trivetdb/trivet/node/server/internal/throttle"
	"github.com/trivetdb/trivet/resp"
)

// A submission takes a pipeline through the log. Its group usually goes whole. But admission, the turn for replies and the
// throttle may each hold its next request back or send it alone, and what the log hands back is judged again.
type submission struct {
	s           *session
	w           *pipeline
	whole, rest *fsm.Group

	ticket    admission.Ticket
	turn      replyTurn          // of rest
	requests  []throttle.Request // nil until they are needed
	throttled int                // requests that the throttle has refused

	answered int          // requests whose replies are queued
	replies  []resp.Value // to the requests between those and rest
	bytes    int          // of replies
	index    uint64
}

// done returns the number of requests before rest.
func (p *submission) done() int { return p.answered + len(p.replies) }

// left returns the number of requests in rest.
func (p *submission) left() int { return len(p.w.rows) - p.done() }

// commands returns how many commands some requests have, from a place on.
func (p *submission) commands(place, requests int) int {
	end := p.whole.Len()
	if next := place + requests; next < len(p.w.requests) {
		end = int(p.w.requests[next].start)
	}
	return end - int(p.w.requests[place].start)
}

// run gets replies to the rest. It stops early if they are large or the next request has to wait, so that they do not pile
// up. It does not for a tracking client, whose reads are announced for the whole group.
func (p *submission) run() error {
	s := p.s
	for p.left() > 0 {
		waits := p.turn.postponed || p.ticket.Holding() || p.bytes >= s.srv.usage.Small()
		if waits && len(p.replies) > 0 && !s.feeds.Tracking.On {
			break
		}
		switch err := p.step(); {
		case errors.Is(err, ErrNoLeader) && len(p.replies) > 0:
			p.add(slices.Repeat([]resp.Value{s.srv.notDone(err)}, p.left()), 0)
		case err != nil:
			return err
		}
	}
	if p.throttled == len(p.w.rows) { // otherwise good commands would wait, too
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
		p.add(p.refusals(verdict.Refusal, 1), 0)
		return nil
	}
	if err := p.turn.await(s, p.rest, p.fetching()); err != nil {
		return err
	}
	g, n, gate := p.next(verdict.Send)
	if gate != nil && !gate.Enter() {
		s.srv.counts.Throttled.Add(1)
		p.throttled += n
		p.add(s.admission.Accept(&p.ticket, g, p.refusals(errThrottled, n)), 0)
		return nil
	}
	began := s.Now()
	replies, index, err := p.write(g, n)
	replies = p.turn.accept(g, n, replies)
	if !p.w.isPop(p.done()) {
		replies = s.admission.Accept(&p.ticket, g, replies)
	}
	wasted := p.reportOverruns(replies, began)
	if gate != nil {
		gate.Leave(wasted)
	}
	p.add(replies, index)
	return err
}

func (p *submission) admit() (admission.Verdict, error) {
	if p.w.isPop(p.done()) {
		p.s.admission.AdmitPop(p.rest)
		return admission.Verdict{}, nil
	}
	return p.s.admission.Admit(&p.ticket, p.rest, p.describe)
}

// describe returns the next request.
func (p *submission) describe() (r admission.Request) {
	w, at := p.w, p.done()
	if tx := w.requests[at].tx; tx != nil {
		for _, q := range tx.Queue {
			if q.Row.Command != nil {
				r.Add(q.Row.Command, q.Args)
			}
		}
		r.Alike = 1
		return r
	}
	args := p.rest.First()[w.requests[at].wrapped:]
	r = admission.Describe(w.rows[at].Command, args)
	r.Exempt = isJobAction(args) && (!p.s.admission.Scarce() || pausesQueue(args))
	for r.Alike = 1; at+r.Alike < len(w.rows) && w.rows[at+r.Alike] == w.rows[at]; {
		r.Alike++
	}
	return r
}

// fetching returns how many of the remaining requests may have large replies.
func (p *submission) fetching() int {
	first, _ := slices.BinarySearch(p.w.fetching, p.done())
	return len(p.w.fetching) - first
}

// refusals returns the replies to so many of the next requests, if they are not sent.
func (p *submission) refusals(why resp.Value, n int) []resp.Value {
	replies := slices.Repeat([]resp.Value{why}, n)
	for i := range replies {
		if p.w.requests[p.done()+i].tx != nil {
			replies[i] = aborted(why)
		}
	}
	return replies
}

// next returns what goes into the log now, and how many requests that is: at most so many, unless that is 0. A suspect goes
// alone, through a gate.
func (p *submission) next(most int) (g *fsm.Group, n int, gate *throttle.Gate) {
	t, n := &p.s.srv.throttle, cmp.Or(most, p.left())
	if p.watched() {
		requests := p.identify()[p.done():]
		gate = t.Gate(requests[0])
		if at := slices.IndexFunc(requests, t.Suspects); at >= 0 {
			n = min(n, max(at, 1))
		}
	}
	if n < p.left() {
		return p.rest.Until(p.commands(p.done(), n)), n, gate
	}
	return p.rest, n, gate
}

// write is Backend.Write for a group of so many requests, with one reply for each.
func (p *submission) write(g *fsm.Group, n int) (replies []resp.Value, index uint64, err error) {
	s := p.s
	if p.w.lua {
		s.srv.lua.logged.Add(1)
		defer s.srv.lua.logged.Add(-1)
	}
	g.WorkLimit = s.workLimit()
	if s.Simple {
		replies, index, err = s.writeSimple(p.w.db, g)
	} else {
		replies, index, err = s.srv.opts.Backend.Write(s.Ctx, p.w.db, g)
	}
	switch {
	case err == nil && len(replies) > g.Len():
		s.srv.log.Error("a pipeline got more replies than it has commands, so its client is disconnected: please report this bug", "commands", g.Len(), "replies", len(replies))
		return nil, 0, ErrUnknown
	case err == nil:
		return p.byRequest(replies), index, nil
	case errors.Is(err, ErrFull) && g.Size() > clientmem.SurelyFits && !s.Simple: // so that it waits like a small one
		return p.refusals(errFull, n), 0, nil
	}
	return nil, 0, err
}

// byRequest turns the replies to commands into those to the next requests. An entry never ends within a request.
func (p *submission) byRequest(flat []resp.Value) (replies []resp.Value) {
	if !p.w.compound {
		return flat
	}
	for at := p.done(); len(flat) > 0; at++ {
		own := flat[:p.commands(at, 1)]
		flat = flat[len(own):]
		switch tx := p.w.requests[at].tx; {
		case tx != nil:
			replies = append(replies, tx.result(own))
		case p.w.isPop(at):
			replies = append(replies, p.w.pop.result(own))
		default:
			replies = append(replies, own[0])
		}
	}
	return replies
}

// add takes the replies to the next requests. The state keeps them too, so they are not appended to.
func (p *submission) add(replies []resp.Value, index uint64) {
	if len(replies) == 0 {
		return
	}
	if len(replies) < p.left() {
		p.rest = p.rest.From(p.commands(p.done(), len(replies)))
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
}

// watched reports whether the throttle may suspect some of the rest.
func (p *submission) watched() bool {
	t := &p.s.srv.throttle
	return !t.Idle() && slices.ContainsFunc(p.w.rows[p.done():], func(r *command.Row) bool { return t.Watches(r.Name) })
}

// reportOverruns tells the throttle how the next requests have ended, and returns the time that they have wasted. It never
// suspects a blocking pop.
func (p *submission) reportOverruns(replies []resp.Value, began time.Time) (wasted time.Duration) {
	t, watched := &p.s.srv.throttle, p.watched()
	for i := range replies {
		switch at := p.done() + i; {
		case p.w.isPop(at):
		case replies[i].Kind == resp.Error && fsm.AtLimit(replies[i]) || p.abandoned(replies[i:]):
			wasted = time.Since(began)
			t.Overran(p.identify()[at], wasted)
		case watched:
			t.Succeeded(p.identify()[at])
		}
	}
	return wasted
}

// abandoned reports whether a lone script has taken many jobs for a client that has timed out. They return, so a
// scheduler would hold up the cluster with them again and again.
func (p *submission) abandoned(replies []resp.Value) bool {
	const manyJobs = 16 << 20 // bytes
	w := p.w
	return w.lua && len(w.rows) == 1 && len(w.pops) == 1 && len(replies) == 1 && budget.Size(&replies[0]) >= manyJobs && p.s.Out.ClientLeft()
}

// identify returns all requests, as the client sent them.
func (p *submission) identify() []throttle.Request {
	if p.requests != nil {
		return p.requests
	}
	g := p.whole
	for at, r := range p.w.rows {
		var commands []throttle.Command
		if tx := p.w.requests[at].tx; tx != nil {
			for _, q := range tx.Queue {
				commands = append(commands, throttleCommand(q.Row, q.Args))
			}
		} else if !p.w.isPop(at) {
			commands = append(commands, throttleCommand(r, g.First()[p.w.requests[at].wrapped:]))
		}
		p.requests = append(p.requests, throttle.NewRequest(p.s.Who.User, p.w.db, r.Name, commands...))
		g = g.From(p.commands(at, 1))
	}
	return p.requests
}

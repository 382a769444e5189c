package server

import (
	"errors"
	"slices"
	"time"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/node/internal/task"
	"github.com/trivetdb/trivet/node/server/internal/budget"
	"github.com/trivetdb/trivet/node/server/internal/command"
	"github.com/trivetdb/trivet/node/server/internal/throttle"
	"github.com/trivetdb/trivet/resp"
)

// This file applies the server's Throttle to reads, writes and transactions. A suspect that gets
// no turn is refused instead of queued: its client would time out and reconnect, and the
// abandoned sessions would pile up.

const (
	// refusalDelay is how long a refusal is held back, so that a client that retries at once does not spin.
	refusalDelay = 100 * time.Millisecond
	// throttleSweep is how often old strikes are forgotten.
	throttleSweep = 10 * time.Second
)

var errThrottled = spec.ErrorID("throttled").Reply()

func throttleCommand(r *command.Row, args [][]byte) throttle.Command {
	c := throttle.Command{Name: r.Name, Args: args[1:]}
	if r.RunsLua() {
		c.Script = args[1]
	}
	if keys := r.KeysOf(args); len(keys) > 0 {
		c.Key = args[keys[0]]
	}
	return c
}

func (s *session) identify(db int, name string, commands ...throttle.Command) throttle.Request {
	return throttle.NewRequest(throttle.Client{Connection: s.ID, User: s.Who.User, DB: db}, name, commands...)
}

// throttled runs one request unless it is suspect and gets no turn, and reports whether it did. Run
// reports whether it has ended at a limit, and whether it has any outcome. Identify is called only
// if it has to be.
func (s *Server) throttled(name string, identify func() throttle.Request, run func() (overran, known bool)) (ran bool) {
	t := &s.throttle
	var wasted time.Duration
	var gate *throttle.Gate
	if t.Watches(name) {
		gate = t.Gate(identify())
	}
	if gate != nil {
		if !gate.Enter() {
			s.counts.Throttled.Add(1)
			return false
		}
		defer func() { gate.Leave(wasted) }()
	}
	began := time.Now()
	switch overran, known := run(); {
	case overran:
		wasted = time.Since(began)
		t.Overran(identify(), wasted)
	case known && t.Watches(name):
		t.Succeeded(identify())
	}
	return true
}

// delayRefusal waits for refusalDelay, and returns how long that took.
func (s *session) delayRefusal() time.Duration {
	began := time.Now()
	_ = task.Sleep(s.Ctx, refusalDelay) // a closed connection shows when the reply is sent
	return time.Since(began)
}

// readThrottled answers a heavy read, for a session that has waited for its slot: others like it
// may have ended at a limit meanwhile.
func (s *session) readThrottled(size readSize, r *command.Row, args [][]byte) (v resp.Value, err error) {
	identify := func() throttle.Request { return s.identify(s.Who.DB, r.Name, throttleCommand(r, args)) }
	ran := s.srv.throttled(r.Name, identify, func() (overran, known bool) {
		v, err = s.readUpTo(size, r, args)
		return fsm.AtLimit(v), err == nil && !tooLarge(v)
	})
	if ran {
		return v, err
	}
	s.leaveReads()
	s.call.waited += s.delayRefusal()
	return errThrottled, nil
}

func (tx *transaction) proposeOnce(s *session, db int, group *fsm.Group) (replies []resp.Value, index uint64, err error) {
	identify := func() throttle.Request {
		commands := make([]throttle.Command, len(tx.queue))
		for i, q := range tx.queue {
			commands[i] = throttleCommand(q.row, q.args)
		}
		return s.identify(db, "EXEC", commands...)
	}
	lua := slices.ContainsFunc(tx.queue, func(q queued) bool { return q.row.RunsLua() })
	group.Yields = group.Atomic
	turn := replyTurn{pops: len(tx.pops) > 0 || slices.ContainsFunc(tx.queue, func(q queued) bool { return q.row.Fetches(q.args) }), firm: !group.Atomic}
	turn.onlyTakes = !slices.ContainsFunc(tx.queue, func(q queued) bool { return q.row.OutlastsClient() })
	for len(replies) == 0 && err == nil {
		if err := turn.await(s, group, tx.question); err != nil {
			return nil, 0, err
		}
		ran := s.srv.throttled("EXEC", identify, func() (overran, known bool) {
			replies, index, err = s.propose(db, group, lua)
			replies = turn.accept(group, replies)
			return slices.ContainsFunc(replies, fsm.AtLimit), len(replies) > 0
		})
		if !ran {
			s.call.waited += s.delayRefusal()
			return []resp.Value{resp.Err(fsm.ExecAbort + errThrottled.Str)}, 0, nil
		}
	}
	if err == nil {
		s.hold(tx.question, replies)
	}
	return replies, index, err
}

// A pipeline is a session's group of writes on its way through the throttle. It usually goes into
// the log whole. Suspects go alone, and what the log hands back after an overrun is judged again.
type pipeline struct {
	s           *session
	whole, rest *fsm.Group
	requests    []throttle.Request // one for each command; nil until they are needed
	answered    int                // commands whose replies are queued
	replies     []resp.Value       // to the commands between those and rest
	bytes       int                // of replies
	index       uint64
	refused     int
	turn        replyTurn // of rest
	wait        spaceWait // of the last command
}

// done returns the number of commands before rest.
func (p *pipeline) done() int { return p.answered + len(p.replies) }

// propose is Backend.Write for the rest. It stops early if the replies are large, so that they do not pile
// up. It does not for a tracking client, whose reads are announced for the whole group.
func (p *pipeline) propose() error {
	s := p.s
	held := s.writes.batch.bytes
	if p.turn.parked = p.turn.pops && s.writes.batch.open && s.srv.parked.take(held); p.turn.parked {
		defer s.srv.parked.release(held)
	}
	for p.done() < p.whole.Len() && (p.bytes < s.srv.usage.Small() || s.feeds.tracking.On) {
		if p.turn.postponed && len(p.replies) > 0 { // they do not wait with the rest
			break
		}
		if err := p.turn.await(s, p.rest, func() budget.Question { return p.question(p.rest.Len()) }); err != nil {
			return err
		}
		switch err := p.advance(); {
		case errors.Is(err, ErrNoLeader) && len(p.replies) > 0:
			p.add(slices.Repeat([]resp.Value{s.srv.notDone(err)}, p.rest.Len()), 0)
		case err != nil:
			return err
		}
		if n := len(p.replies); p.done() == p.whole.Len() && p.replies[n-1].Kind == resp.Error {
			if err := p.awaitSpace(); err != nil {
				return err
			}
		}
	}
	if p.refused == p.whole.Len() { // otherwise good commands would wait, too
		s.writes.began = s.writes.began.Add(s.delayRefusal())
	}
	return nil
}

// advance deals with the next suspect, or with the commands before it.
func (p *pipeline) advance() error {
	t := &p.s.srv.throttle
	if t.Idle() || !slices.ContainsFunc(p.s.writes.rows[p.done():], func(r *command.Row) bool { return t.Watches(r.Name) }) {
		return p.proposeAll(p.rest)
	}
	switch n := slices.IndexFunc(p.identify()[p.done():], t.Suspects); {
	case n < 0:
		return p.proposeAll(p.rest)
	case n > 0:
		return p.proposeAll(p.rest.Until(n))
	}
	return p.proposeSuspect()
}

// proposeAll proposes the next commands, none of which is suspect.
func (p *pipeline) proposeAll(g *fsm.Group) error {
	s, t, began := p.s, &p.s.srv.throttle, p.s.Now()
	replies, index, err := s.propose(s.Who.DB, g, s.writes.lua)
	if err != nil {
		return err
	}
	replies = p.turn.accept(g, replies)
	for i := range min(len(replies), g.Len()) {
		if at := p.done() + i; replies[i].Kind == resp.Error && fsm.AtLimit(replies[i]) || p.abandoned(replies[i:]) {
			t.Overran(p.identify()[at], time.Since(began))
		} else if !t.Idle() && t.Watches(s.writes.rows[at].Name) {
			t.Succeeded(p.identify()[at])
		}
	}
	p.add(replies, index)
	return nil
}

func (p *pipeline) proposeSuspect() (err error) {
	s, request := p.s, p.identify()[p.done()]
	replies, index := []resp.Value{errThrottled}, uint64(0)
	ran := s.srv.throttled(s.writes.rows[p.done()].Name, func() throttle.Request { return request }, func() (overran, known bool) {
		one := p.rest.Until(1)
		replies, index, err = s.propose(s.Who.DB, one, s.writes.lua)
		replies = p.turn.accept(one, replies)
		return slices.ContainsFunc(replies, fsm.AtLimit) || p.abandoned(replies), len(replies) > 0
	})
	if !ran {
		p.refused++
	}
	if err == nil {
		p.add(replies, index)
	}
	return err
}

// abandoned reports whether a lone script has taken many jobs for a client that has timed out. They return, so a
// scheduler would hold up the cluster with them again and again.
func (p *pipeline) abandoned(replies []resp.Value) bool {
	const manyJobs = 16 << 20 // bytes
	w := &p.s.writes
	return w.lua && len(w.rows) == 1 && len(w.pops) == 1 && len(replies) == 1 && budget.Size(&replies[0]) >= manyJobs && p.s.Out.ClientLeft()
}

// add takes the replies to the next commands. The state keeps them too, so they are not appended to.
func (p *pipeline) add(replies []resp.Value, index uint64) {
	if len(replies) == 0 {
		return
	}
	p.bytes += p.s.hold(func() budget.Question { return p.question(len(replies)) }, replies)
	if p.replies == nil {
		p.replies = slices.Clip(replies)
	} else {
		p.replies = append(p.replies, replies...)
	}
	if p.index = max(p.index, index); p.done() < p.whole.Len() {
		p.rest = p.rest.From(len(replies))
	}
}

// identify returns the requests of all commands, as the client sent them.
func (p *pipeline) identify() []throttle.Request {
	if p.requests == nil {
		w, g := &p.s.writes, p.whole
		for i, r := range w.rows {
			p.requests = append(p.requests, p.s.identify(p.s.Who.DB, r.Name, throttleCommand(r, g.First()[w.wrapped[i]:])))
			g = g.From(1)
		}
	}
	return p.requests
}

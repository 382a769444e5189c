package server

import (
	"context"
	"errors"
	"math"
	"runtime"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/node/server/internal/budget"
	"github.com/trivetdb/trivet/node/server/internal/command"
	"github.com/trivetdb/trivet/node/server/internal/netio"
	"github.com/trivetdb/trivet/resp"
)

// slots bound how many heavy reads run at once. Otherwise any number of clients could keep
// all cores from applying the log, and have any number of large replies made at once.
type slots chan struct{}

// newSlots returns two slots per core: one read may wait for an entry to be applied while
// another one runs.
func newSlots() slots { return make(slots, 2*runtime.GOMAXPROCS(0)) }

// enter waits for a slot, and reports whether it got one before ctx ended.
func (s slots) enter(ctx context.Context) bool {
	select {
	case s <- struct{}{}:
		return true
	default:
	}
	select {
	case s <- struct{}{}:
		return true
	case <-ctx.Done():
		return false
	}
}

func (s slots) leave() { <-s }

// reads are what a session keeps between reads.
type reads struct {
	slot    bool        // it has a slot, until the reply is queued
	fresh   bool        // the state has all that was acknowledged before the client sent the commands at hand
	now     int64       // the time that linearizable reads see then
	lookups fsm.Lookups // of the last read
	scratch fsm.Scratch
	ahead   lookahead
	room    int // bytes that the reply to a modest read may have; 0 for any number
	dropped int // bytes of the last reply, if there was no memory to keep it
}

// A readSize says how much a read may take. One that needs more is repeated with the next size.
type readSize uint8

const (
	lightRead  readSize = iota // its reply is small; any number run at once
	modestRead                 // see fsm.Request.Modest; it needs a slot
	longRead                   // as much as any request; a node has memory for one at a time
)

// read answers a command from the node's state. If the reply needs more memory than the client has, it is
// dropped, and the read is repeated once it is the client's turn.
func (s *session) read(r *command.Row, args [][]byte) (resp.Value, error) {
	s.feeds.ShowMonitors(r, args)
	if !r.Heavy() {
		if v, err := s.readUpTo(lightRead, r, args); err != nil || !tooLarge(v) {
			return v, err
		}
	}
	limit := int(min(s.srv.usage.Limit(), math.MaxInt/2))
	s.reads.room = 0
	if limit > 0 {
		s.reads.room = max(limit/2/cap(s.srv.reads), budget.Small)
	}
	for {
		if err := s.enterReads(); err != nil {
			return resp.Nil, err
		}
		if v, err := s.readThrottled(modestRead, r, args); err != nil || !tooLarge(v) {
			return v, err
		}
		s.leaveReads()
		need := s.reads.dropped
		if need == 0 && s.reads.room >= limit/2 {
			return s.readLong(r, args, limit)
		} else if need == 0 {
			need = limit / 2
		}
		if err := s.memory.Take(budget.Expected, need+s.Out.Len()); err != nil {
			return resp.Nil, err
		}
		s.reads.room = max(s.reads.room, need)
	}
}

// readLong answers a read that may need as much as any request. So it first waits for more than the limit on
// all clients' memory, which one at a time can have.
func (s *session) readLong(r *command.Row, args [][]byte, limit int) (resp.Value, error) {
	if err := s.memory.Take(budget.Expected, 2*limit); err != nil {
		return resp.Nil, err
	}
	if !s.srv.longReads.enter(s.Ctx) {
		return resp.Nil, ErrNoLeader
	}
	defer s.srv.longReads.leave()
	return s.readThrottled(longRead, r, args)
}

// keepRead counts the reply to a read, and reports false if the client has to wait for that much memory.
func (s *session) keepRead(v *resp.Value, size readSize) bool {
	n, small := budget.Size(v), s.srv.usage.Small()
	if n >= small {
		n += s.Out.Len()
	}
	if size == longRead || n < small || int64(n) <= s.Usage.Get(budget.Expected) {
		s.Usage.Set(budget.Expected, n)
		return true
	}
	if s.memory.TryTake(budget.Expected, n) {
		return true
	}
	s.reads.dropped = n
	return false
}

// readUpTo answers a read of at most that size.
func (s *session) readUpTo(size readSize, r *command.Row, args [][]byte) (resp.Value, error) {
	s.reads.lookups, s.reads.dropped = fsm.Lookups{}, 0
	req := fsm.Request{Command: r.Command, Args: args, DB: s.Who.DB, Lookups: &s.reads.lookups, Scratch: &s.reads.scratch, Modest: size < longRead}
	req.WorkLimit, req.Peers = s.srv.settings.Load().WorkLimit(s.Who.User), cap(s.srv.reads)
	switch size {
	case lightRead:
		req.Light = netio.FlushAt
	case modestRead:
		req.Light = s.reads.room
	}
	if s.grants.Limited() {
		req.User = s.Who.User
	}
	if s.feeds.Tracking.On {
		s.feeds.TrackRead(&req)
	}
	var v resp.Value
	var err error
	if r.RunsLua() {
		v, err = s.readLua(r, req)
	} else {
		keys := s.reads.ahead.keys(s.Reader, s.pipelined)
		if keys != nil {
			req.Upcoming = *keys
		}
		v, err = s.ask(req)
		recycleKeys(keys)
	}
	if err == nil && (tooLarge(v) || !s.keepRead(&v, size)) {
		return fsm.TooLarge, nil
	}
	if n := s.reads.lookups.Hits; n > 0 {
		s.srv.counts.Hits.Add(n)
	}
	if n := s.reads.lookups.Misses; n > 0 {
		s.srv.counts.Misses.Add(n)
	}
	if err != nil && !errors.Is(err, ErrNoLeader) && s.Ctx.Err() == nil {
		s.srv.log.Warn("a read failed, so its client is disconnected", "err", err)
	}
	return v, err
}

// tooLarge reports whether a read must be repeated with the next size.
func tooLarge(v resp.Value) bool { return v.Kind == resp.Error && v.Str == fsm.TooLarge.Str }

// ask reads from the node's state, linearizably if the client wants that. Unlike read it
// takes no slot and counts nothing, which is right for small internal reads.
func (s *session) ask(req fsm.Request) (resp.Value, error) {
	if s.Who.Linearizable && !s.reads.fresh {
		if err := s.catchUp(); err != nil {
			return resp.Nil, err
		}
	}
	if s.Who.Linearizable {
		req.Now = s.reads.now
	}
	return s.srv.opts.Backend.Read(s.Ctx, req, false)
}

// enterReads waits until the state is as the client wants it, and then for a slot. A reader
// that waits for the leader must not keep a slot from others, hence the order.
func (s *session) enterReads() error {
	if err := s.catchUp(); err != nil {
		return err
	}
	if !s.srv.reads.enter(s.Ctx) {
		return ErrNoLeader
	}
	s.reads.slot = true
	return nil
}

// catchUp waits until the state is as the client wants it. For the linearizable reads of a
// pipeline it waits once: they all see what was acknowledged before the client sent them.
func (s *session) catchUp() error {
	linearizable := s.Who.Linearizable && !s.reads.fresh
	now, err := s.srv.opts.Backend.CatchUp(s.Ctx, linearizable)
	if err == nil && linearizable {
		s.reads.fresh, s.reads.now = true, now
	}
	return err
}

// leaveReads gives the slot back, if the session has one.
func (s *session) leaveReads() {
	if s.reads.slot {
		s.reads.slot = false
		s.srv.reads.leave()
	}
}

// upToDate has a local command that shows what all nodes share see it as a read would.
// Without a leader it shows what this node knows.
func upToDate(run localFunc) localFunc {
	return func(s *session, args [][]byte) resp.Value {
		_ = s.catchUp()
		return run(s, args)
	}
}

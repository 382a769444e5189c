package server

import (
	"time"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/node/internal/task"
	"github.com/trivetdb/trivet/node/server/internal/command"
	"github.com/trivetdb/trivet/node/server/internal/throttle"
	"github.com/trivetdb/trivet/resp"
)

// This file applies the server's Throttle to reads; for writes see submission.go. A suspect that gets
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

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
	c := throttle.Command{Name: r.Name}
	if r.RunsLua() {
		c.Script = args[1]
	}
	if keys := r.KeysOf(args); len(keys) > 0 {
		c.Key = args[keys[0]]
	}
	return c
}

// delayRefusal waits for refusalDelay, and returns how long that took.
func (s *session) delayRefusal() time.Duration {
	began := time.Now()
	_ = task.Sleep(s.Ctx, refusalDelay) // a closed connection shows when the reply is sent
	return time.Since(began)
}

// readThrottled answers a heavy read, for a session that has waited for its slot: others like it
// may have ended at a limit meanwhile.
func (s *session) readThrottled(size readSize, r *command.Row, args [][]byte) (resp.Value, error) {
	t := &s.srv.throttle
	identify := func() throttle.Request {
		return throttle.NewRequest(s.Who.User, s.Who.DB, r.Name, throttleCommand(r, args))
	}
	var gate *throttle.Gate
	if t.Watches(r.Name) {
		gate = t.Gate(identify())
	}
	var wasted time.Duration
	if gate != nil {
		if !gate.Enter() {
			s.srv.counts.Throttled.Add(1)
			s.leaveReads()
			s.call.waited += s.delayRefusal()
			return errThrottled, nil
		}
		defer func() { gate.Leave(wasted) }()
	}
	began := time.Now()
	v, err := s.readUpTo(size, r, args)
	switch {
	case fsm.AtLimit(v):
		wasted = time.Since(began)
		t.Overran(identify(), wasted)
	case err == nil && !tooLarge(v) && t.Watches(r.Name):
		t.Succeeded(identify())
	}
	return v, err
}

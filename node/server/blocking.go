package server

import (
	"context"
	"errors"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/node/server/internal/client"
	"github.com/trivetdb/trivet/node/server/internal/command"
	"github.com/trivetdb/trivet/resp"
)

// retryPause is how long a client waits before it tries again, if nothing else would wake it.
const retryPause = 250 * time.Millisecond

// The rows of package fsm that blocking needs.
var (
	txWoken = fsm.Lookup("TX|WOKEN")
	txLast  = fsm.Lookup("TX|LAST")
	exists  = fsm.Lookup("EXISTS")
)

// A blocked is a session's wait, with what it needs to carry out a blocking command.
type blocked struct {
	client.Wait
	s     *session
	typed []bool
	wait  fsm.Wait
	waiter
	polls bool // nothing would tell it when to try again
}

func newBlocked(s *session) *blocked {
	return &blocked{Wait: client.Wait{Conn: &s.Conn, Wake: make(chan struct{}, 1)}, s: s}
}

// block carries out a blocking command, after the writes at hand. Its arguments must be kept. It returns when the command would have begun if the
// client had not waited.
func (s *session) block(r *command.Row, args [][]byte, typed []bool) (v resp.Value, began time.Time, err error) {
	s.feeds.ShowMonitors(r, args)
	began = time.Now()
	w, fail := r.Command.Handler.Wait(args)
	if r.TakesJob && s.srv.drain.on.Load() && !fail.IsError() {
		s.End.Linger = true
		return resp.Nil, began, errors.Join(s.submit(), net.ErrClosed)
	}
	held := r.TakesJob && s.admission.HoldsJobs()
	if fail.IsError() || held || r.Flags&spec.Read != 0 {
		if err := s.submit(); err != nil || fail.IsError() {
			return fail, began, err
		}
	}
	defer func() {
		if err != nil {
			s.writes.batch.abort(s)
		}
	}()
	b := newBlocked(s)
	b.Row, b.DB, b.Args, b.typed = r, s.Who.DB, args, slices.Clone(typed)
	b.resolveIDs()
	if b.wait = w; w.Kind == fsm.WaitStream { // with those IDs
		b.wait, _ = r.Command.Handler.Wait(b.Args)
	}
	if w.Timeout > 0 && w.Timeout < client.Forever.Milliseconds() {
		b.Until = began.Add(time.Duration(w.Timeout) * time.Millisecond)
	}
	if held {
		admitted := false
		wait := func(ctx context.Context) { admitted = s.awaitJob(ctx, b.wait.Keys) }
		switch next, err := s.waitWhile(wait, b.Until); {
		case err != nil, next == client.TimedOut && !admitted:
			return resp.Value{Kind: resp.NullArray}, time.Now(), err
		case next == client.Interrupted:
			return errUnblocked, time.Now(), nil
		}
	}
	v, began, err = b.run()
	s.writes.timedOut = nullOf(v)
	return v, began, err
}

// resolveIDs replaces each $ by the last ID of its stream, after all writes before this
// command. Without a leader it is the last ID that this node knows, which at worst brings
// the client more than it asked for.
func (b *blocked) resolveIDs() {
	keys, ids := fsm.LastIDs(b.Args)
	for i := range ids {
		req := fsm.Request{Command: txLast, Args: [][]byte{nil, b.Args[keys[i]]}, DB: b.s.Who.DB}
		v, err := b.s.srv.opts.Backend.Read(b.s.Ctx, req, true)
		if err != nil {
			v, err = b.s.srv.opts.Backend.Read(b.s.Ctx, req, false)
		}
		if err == nil {
			b.Args[ids[i]] = []byte(v.Str)
		}
	}
}

// nullOf reports whether v is the reply of a blocking command that found nothing.
func nullOf(v resp.Value) bool { return v.Kind == resp.Null || v.Kind == resp.NullArray }

// run tries the command until it finds something, or the client gives up.
func (b *blocked) run() (v resp.Value, began time.Time, err error) {
	b.listen()
	defer func() { b.place.Leave() }()
	began = time.Now()
	if v, err = b.try(); err == nil {
		err = b.s.submit() // if it was not sent, the writes before it are still there
	}
	if err != nil || !nullOf(v) {
		b.withdraw()
		return v, began, err
	}
	b.s.Reader.Shed()
	defer b.s.Block(&b.Wait)() // not earlier, or a client that sees it blocked could overtake it
	defer b.withdraw()         // and no later, or one that sees it gone could push to it
	defer func() {
		if b.Served = !nullOf(v) && !v.IsError(); len(b.s.popped) > 0 {
			b.s.Out.RequireAck() // its machine may have gone while it waited
		}
	}()
	for {
		next, err := b.sleep()
		began = time.Now()
		switch {
		case err != nil:
			return resp.Nil, began, err
		case next == client.TimedOut:
			return b.giveUp(resp.Value{Kind: resp.NullArray}), began, nil
		case next == client.Interrupted:
			return b.giveUp(errUnblocked), began, nil
		}
		if v, err = b.try(); err != nil || !nullOf(v) {
			return v, began, err
		}
	}
}

// sleep waits for the next event.
func (b *blocked) sleep() (client.Event, error) {
	b.s.ReleasePushes()
	b.s.Gauges.SetArgs(b.Args)
	if err := b.s.flush(); err != nil {
		return client.Nothing, err
	}
	b.Writing.Store(b.queued)
	switch {
	case b.queued && !b.mayQueue(): // a pause has begun meanwhile, and has not seen the client yet
		b.wake()
	case b.polls || b.place.Behind():
		defer time.AfterFunc(retryPause, b.wake).Stop()
	default:
		b.place.Watch(b.queued)
	}
	return b.Await()
}

func (b *blocked) wake() { b.Notify(client.Turn) }

// giveUp returns a reply, unless the client turns out to have been served.
func (b *blocked) giveUp(v resp.Value) resp.Value {
	if served := b.leave(); !nullOf(served) {
		return served
	}
	return v
}

// try carries the command out once, unless the state has done so. Without a leader, or in a pause, it finds nothing.
// The error ends the session.
func (b *blocked) try() (v resp.Value, err error) {
	s := b.s
	if b.polls = false; b.queued && !b.mayQueue() {
		v = b.leave()
	} else {
		v = b.collect()
	}
	if !nullOf(v) {
		return v, nil
	}
	if fail := s.grants.Permit(b.Row, b.Args); fail.IsError() {
		return fail, nil
	}
	if b.Row.Flags&spec.Read != 0 {
		v, err := s.read(b.Row, b.Args)
		s.leaveReads() // before the client waits again
		if errors.Is(err, ErrNoLeader) {
			return resp.Nil, nil
		}
		return v, err
	}
	if !s.srv.opts.Backend.HasLeader() || !s.srv.conns.Pause.Admits(&b.Wait) {
		b.polls = true
		return resp.Nil, nil
	}
	if v, err = b.send(); err != nil {
		return resp.Nil, err
	}
	_, refused := fsm.RefusalOf(v)                                                        // BLMOVE and QUEUE TAKE write, and a worker may exit at an error
	cutover := v.IsError() && v.Str == fsm.ErrReadOnly.Str && s.srv.conns.Pause.On.Load() // it is about to disconnect the client
	if refused || cutover || v.IsError() && (v.Str == fsm.ErrReturned.Str || strings.HasPrefix(v.Str, "LOADING ")) {
		b.polls = true
		return resp.Nil, nil
	}
	return v, nil
}

// waitFor blocks the client until something other than data ends the wait: b.Until, or
// notify. The session reads on meanwhile, so the command's arguments must be kept first.
// The error ends the session.
func (s *session) waitFor(b *blocked) (client.Event, error) {
	if err := s.flush(); err != nil {
		return client.Nothing, err
	}
	defer s.Block(&b.Wait)()
	return b.Await()
}

// waitWhile is waitFor while do runs, in a goroutine of its own. The context ends with the
// wait.
func (s *session) waitWhile(do func(ctx context.Context), until time.Time) (client.Event, error) {
	b := newBlocked(s)
	b.Until = until
	ctx, cancel := context.WithCancel(s.Ctx)
	done := make(chan struct{})
	go func() {
		defer close(done)
		do(ctx)
		b.Notify(client.Turn)
	}()
	e, err := s.waitFor(b)
	cancel()
	<-done
	return e, err
}

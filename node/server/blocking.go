package server

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/node/internal/task"
	"github.com/trivetdb/trivet/node/server/internal/budget"
	"github.com/trivetdb/trivet/node/server/internal/client"
	"github.com/trivetdb/trivet/node/server/internal/command"
	"github.com/trivetdb/trivet/resp"
)

const (
	// registerTime is the least time that the leader gets to learn of a blocked client, even
	// if the client's own timeout is shorter: what was there when it came is for it.
	registerTime = 500 * time.Millisecond
	// retryPause is how long a client that could not be served waits before it tries again.
	retryPause = 250 * time.Millisecond
)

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
	since time.Time
	place turnPlace
}

func newBlocked(s *session) *blocked {
	wake := make(chan struct{}, 1)
	return &blocked{Wait: client.Wait{Conn: &s.Conn, Wake: wake}, s: s, place: turnPlace{line: &s.srv.turns, first: wake}}
}

// block carries out a blocking command. It returns when the command would have begun if the
// client had not waited. Ready has it tried at once, without a place in the queue, if nobody
// waits for the same.
func (s *session) block(r *command.Row, args [][]byte, typed []bool) (v resp.Value, began time.Time, err error) {
	s.feeds.ShowMonitors(r, args)
	began = time.Now()
	w, fail := r.Command.Handler.Wait(args)
	if fail.IsError() {
		return fail, began, nil
	}
	defer func() {
		if err != nil {
			s.writes.batch.abort(s)
		}
	}()
	b := newBlocked(s)
	b.Row, b.DB, b.typed, b.since = r, s.Who.DB, slices.Clone(typed), began
	b.Args = s.call.keep(args)
	b.resolveIDs()
	w, _ = r.Command.Handler.Wait(b.Args) // its keys are parts of the arguments
	if w.Timeout > 0 && w.Timeout < client.Forever.Milliseconds() {
		b.Until = began.Add(time.Duration(w.Timeout) * time.Millisecond)
	}
	if r.TakesJob && s.srv.admission.HoldsJobs() {
		admitted := false
		wait := func(ctx context.Context) { admitted = s.awaitJob(ctx, w.Keys) }
		switch next, err := s.waitWhile(wait, b.Until); {
		case err != nil, next == client.TimedOut && !admitted:
			return resp.Value{Kind: resp.NullArray}, time.Now(), err
		case next == client.Interrupted:
			return errUnblocked, time.Now(), nil
		}
		began = time.Now()
	}
	if s.srv.opts.Backend.Ready(s.Who.DB, w) {
		if v, err := b.try(false); err != nil || !nullOf(v) {
			return v, began, err
		}
	}
	return b.wait(w)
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

// wait queues the client until it is served, or gives up.
func (b *blocked) wait(w fsm.Wait) (v resp.Value, began time.Time, err error) {
	if err := b.s.flush(); err != nil {
		return resp.Nil, time.Now(), err
	}
	place := b.s.srv.opts.Backend.Queue(b.s.Who.DB, w, b.turn)
	defer b.s.Block(&b.Wait)() // not earlier, or a client that sees it blocked could overtake it
	defer place.Leave()
	defer b.place.end()
	for {
		next, err := b.Await()
		if err == nil && next == client.TimedOut {
			next = b.lastChance(place)
		}
		began = time.Now()
		switch {
		case err != nil:
			return resp.Nil, began, err
		case next == client.TimedOut:
			return resp.Value{Kind: resp.NullArray}, began, nil
		case next == client.Interrupted:
			return errUnblocked, began, nil
		}
		if v, err = b.try(next == client.Turn); err != nil || !nullOf(v) {
			return v, began, err
		}
		// Others were faster, or the elements have expired.
		place.Stay()
	}
}

// try has the command applied. Without a leader, or in a pause, it finds nothing.
// A woken client gets null instead of WRONGTYPE if the key has changed its type, as in
// Redis (TX|WOKEN). All errors but ErrNoLeader end the session.
func (b *blocked) try(woken bool) (v resp.Value, _ error) {
	s := b.s
	defer func() {
		if nullOf(v) { // or they follow the reply; see finish
			s.ReleasePushes()
			b.Writing.Store(false)
		}
	}()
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
	if !s.srv.conns.Pause.Admits(&b.Wait) {
		b.place.Leave()
		_ = task.Sleep(s.Ctx, retryPause) // the turn comes again at once
		return resp.Nil, nil
	}
	group := groups.Get().(*fsm.Group)
	if woken {
		group.Add(txWoken, [][]byte{nil}, nil)
	}
	number := s.popNumber(b.Row, b.Args)
	group.AddPop(number, b.Row.Command, b.Args, b.typed)
	replies, index, err := b.propose(group, number != 0)
	switch {
	case errors.Is(err, ErrNoLeader):
		return resp.Nil, nil
	case err != nil:
		if number != 0 {
			s.srv.pops.Decide(false, number)
		}
		return resp.Nil, errors.Join(ErrUnknown, err)
	}
	recycleGroup(group)
	s.writes.acked = max(s.writes.acked, index)
	v = replies[len(replies)-1]
	if v.IsError() && v.Str == fsm.ErrReadOnly.Str && s.srv.conns.Pause.On.Load() { // a cutover is about to disconnect the client
		v = resp.Nil
	}
	if _, refused := fsm.RefusalOf(v); refused { // BLMOVE and QUEUE TAKE write, and a worker may exit at an error
		v = resp.Nil
		_ = task.Sleep(s.Ctx, retryPause) // a closed connection shows when the client waits on
	}
	if !nullOf(v) {
		s.feeds.AwaitInvalidations(nil)
	}
	if b.Row.MayTake(b.Args) {
		s.took(b.Row.Taken(&v))
	}
	if number == 0 {
		return v, nil
	}
	if v.Str == fsm.ErrReturned.Str {
		return resp.Nil, nil // the client waits on
	}
	s.brings(numbered{row: b.Row, number: number}, &v)
	return v, nil
}

// propose has the group applied.
func (b *blocked) propose(group *fsm.Group, numbered bool) ([]resp.Value, uint64, error) {
	group.Yields, group.Place = true, &b.place
	p := submission{s: b.s, db: b.DB, whole: group, rest: group, indivisible: true, pop: b}
	p.turn = replyTurn{pops: numbered, onlyTakes: true, place: &b.place}
	err := p.run()
	if p.bytes == 0 {
		b.s.Usage.Set(budget.Expected, 0)
	}
	return p.replies, p.index, err
}

// lastChance waits for a turn if the client's time was over before the leader knew of it.
// Otherwise BLPOP with a short timeout could miss an element that has been there all the
// time.
func (b *blocked) lastChance(place Place) client.Event {
	timeout := time.After(time.Until(b.since.Add(registerTime)))
	for over := false; ; {
		next := b.Take()
		if over || next != client.Nothing {
			return cmp.Or(next, client.TimedOut)
		}
		select {
		case <-b.Wake:
		case <-place.Known():
			over = true
		case <-timeout:
			over = true
		case <-b.s.Ctx.Done():
			over = true
		}
	}
}

// turn tells the session to try.
func (b *blocked) turn(first bool) {
	if b.Row.Flags&spec.Read == 0 {
		b.place.join()
	}
	if first {
		b.Notify(client.FirstTurn)
	} else {
		b.Notify(client.Turn)
	}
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

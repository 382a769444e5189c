package server

import (
	"cmp"
	"context"
	"errors"
	"net"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/num"
	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/node/internal/task"
	"github.com/trivetdb/trivet/node/server/internal/budget"
	"github.com/trivetdb/trivet/node/server/internal/command"
	"github.com/trivetdb/trivet/node/server/internal/reply"
	"github.com/trivetdb/trivet/resp"
)

const (
	// maxBlockedInput is how much a blocked client may send before the session stops
	// reading. Past it the session notices only later that the client has gone.
	maxBlockedInput = 64 << 10
	// registerTime is the least time that the leader gets to learn of a blocked client, even
	// if the client's own timeout is shorter: what was there when it came is for it.
	registerTime = 500 * time.Millisecond
	// forever is a timeout that nobody lives to see.
	forever = 100 * 365 * 24 * time.Hour
)

// The rows of package fsm that blocking needs.
var (
	txWoken = fsm.Lookup("TX|WOKEN")
	txLast  = fsm.Lookup("TX|LAST")
	exists  = fsm.Lookup("EXISTS")
)

// A blocked is what a session waits with: for data, or for anything else that ends by
// notify. Other goroutines call turn and notify only. The session sleeps in a read of its
// connection, so that it notices when the client goes. Notify ends that read by a deadline in
// the past. To lose no event, the session looks at next under mu before each read.
type blocked struct {
	s     *session
	row   *command.Row // nil for a client that does not wait for data
	db    int
	args  [][]byte // copies
	typed []bool
	since time.Time
	until time.Time // zero for ever
	firm  bool      // CLIENT UNBLOCK has no effect
	wake  chan struct{}
	place turnPlace

	writing atomic.Bool // the command is on its way through the log, or has been served

	mu      sync.Mutex // guards what follows
	reading bool       // the session reads from the connection, up to a deadline
	next    event
}

func newBlocked(s *session) *blocked {
	wake := make(chan struct{}, 1)
	return &blocked{s: s, wake: wake, place: turnPlace{line: &s.srv.turns, first: wake}}
}

// An event wakes a blocked session. A higher one replaces a lower one.
type event uint8

const (
	nothing event = iota
	turn          // the client should try
	firstTurn
	timedOut    // by itself or by CLIENT UNBLOCK
	interrupted // by CLIENT UNBLOCK ERROR
)

// block carries out a blocking command. It returns when the command would have begun if the
// client had not waited. Ready has it tried at once, without a place in the queue, if nobody
// waits for the same.
func (s *session) block(r *command.Row, args [][]byte, typed []bool) (v resp.Value, began time.Time, err error) {
	s.showMonitors(r, args)
	began = time.Now()
	w, fail := fsm.WaitOf(r.Command, args)
	if fail.IsError() {
		return fail, began, nil
	}
	defer func() {
		if err != nil {
			s.writes.batch.abort(s)
		}
	}()
	b := newBlocked(s)
	b.row, b.db, b.typed, b.since = r, s.who.db, slices.Clone(typed), began
	b.args = s.call.keep(args)
	b.resolveIDs()
	w, _ = fsm.WaitOf(r.Command, b.args) // its keys are parts of the arguments
	if w.Timeout > 0 && w.Timeout < forever.Milliseconds() {
		b.until = began.Add(time.Duration(w.Timeout) * time.Millisecond)
	}
	gate, place := &s.srv.popGate, &s.holds.upload.place
	if paced := takesJob(r) && place.paced() && !gate.writes.admits(); paced || takesJob(r) && !gate.enter() {
		ready := func() bool {
			return !gate.endangers(w.Keys[0]) && localData{s.ctx, s.srv.opts.Backend, b.db}.hasAny(w.Keys...)
		}
		admitted := false
		wait := func(ctx context.Context) { admitted = (!paced || gate.writes.await(ctx)) && gate.await(ctx, ready) }
		switch next, err := s.waitWhile(wait, b.until); {
		case err != nil, next == timedOut && !admitted: // the gate's next turn may be minutes away
			return resp.Value{Kind: resp.NullArray}, time.Now(), err
		case next == interrupted:
			return errUnblocked, time.Now(), nil
		}
		began = time.Now()
	}
	place.pops++
	defer func() {
		if takesJob(r) && nullOf(v) {
			s.srv.popGate.results.noteJobs(-1)
		}
	}()
	if s.srv.opts.Backend.Ready(s.who.db, w) {
		if v, err := b.try(false); err != nil || !nullOf(v) {
			return v, began, err
		}
	}
	return b.wait(w)
}

// enterBlocked marks the session as blocked until the function that it returns is called.
func (s *session) enterBlocked(b *blocked) (leave func()) {
	s.blocked.Store(b)
	s.srv.counts.Blocked.Add(1)
	return func() {
		s.srv.counts.Blocked.Add(-1)
		s.blocked.Store(nil)
	}
}

// resolveIDs replaces each $ by the last ID of its stream, after all writes before this
// command. Without a leader it is the last ID that this node knows, which at worst brings
// the client more than it asked for.
func (b *blocked) resolveIDs() {
	keys, ids := fsm.LastIDs(b.args)
	for i := range ids {
		req := fsm.Request{Command: txLast, Args: [][]byte{nil, b.args[keys[i]]}, DB: b.s.who.db}
		v, err := b.s.srv.opts.Backend.Read(b.s.ctx, req, true)
		if err != nil {
			v, err = b.s.srv.opts.Backend.Read(b.s.ctx, req, false)
		}
		if err == nil {
			b.args[ids[i]] = []byte(v.Str)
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
	place := b.s.srv.opts.Backend.Queue(b.s.who.db, w, b.turn)
	defer b.s.enterBlocked(b)() // not earlier, or a client that sees it blocked could overtake it
	defer place.Leave()
	defer b.place.end()
	for {
		next, err := b.await()
		if err == nil && next == timedOut {
			next = b.lastChance(place)
		}
		began = time.Now()
		switch {
		case err != nil:
			return resp.Nil, began, err
		case next == timedOut:
			return resp.Value{Kind: resp.NullArray}, began, nil
		case next == interrupted:
			return errUnblocked, began, nil
		}
		if v, err = b.try(next == turn); err != nil || !nullOf(v) {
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
			s.releasePushes()
			b.writing.Store(false)
		}
	}()
	if fail := s.permit(b.row, b.args); fail.IsError() {
		return fail, nil
	}
	if b.row.Flags&spec.Read != 0 {
		v, err := s.read(b.row, b.args)
		s.leaveReads() // before the client waits again
		if errors.Is(err, ErrNoLeader) {
			return resp.Nil, nil
		}
		return v, err
	}
	if !s.srv.pause.admits(b) {
		b.place.Leave()
		_ = task.Sleep(s.ctx, reclaimPause) // the turn comes again at once
		return resp.Nil, nil
	}
	group := groups.Get().(*fsm.Group)
	if woken {
		group.Add(txWoken, [][]byte{nil}, nil)
	}
	number := s.popNumber(b.row, b.args)
	group.AddPop(number, b.row.Command, b.args, b.typed)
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
	if v.IsError() && v.Str == fsm.ErrReadOnly.Str && s.srv.pause.on.Load() { // a cutover is about to disconnect the client
		v = resp.Nil
	}
	if full, behind := lackOf(v); (behind || full && takesJob(b.row)) && s.sender.canBorrow() { // BLMOVE and QUEUE TAKE write. RQ's workers exit at an error.
		v = resp.Nil
		_ = task.Sleep(s.ctx, reclaimPause) // a closed connection shows when the client waits on
	}
	if !nullOf(v) {
		s.awaitInvalidations(nil)
	}
	if number == 0 {
		return v, nil
	}
	if v.Str == fsm.ErrReturned.Str {
		return resp.Nil, nil // the client waits on
	}
	s.brings(numbered{row: b.row, number: number}, &v)
	return v, nil
}

// propose is Backend.Write, once there is memory for what the client is likely to get.
func (b *blocked) propose(group *fsm.Group, numbered bool) (replies []resp.Value, index uint64, err error) {
	s := b.s
	group.WorkLimit, group.Worker, group.Yields, group.Place = s.workLimit(), s.isWorker(), true, &b.place
	turn := replyTurn{pops: numbered, onlyTakes: true, place: &b.place}
	for len(replies) < group.Len() && err == nil {
		if err = turn.await(s, group, b.question); err == nil {
			b.place.await()
			s.holdPushes()
			replies, index, err = s.srv.opts.Backend.Write(s.ctx, s.who.db, group)
			b.place.Leave()
			replies = turn.accept(group, replies)
		}
	}
	if err != nil || nullOf(replies[len(replies)-1]) { // an empty queue says nothing about its jobs
		s.usage.Set(budget.Expected, 0)
	} else {
		s.hold(b.question, replies)
	}
	return replies, index, err
}

// await returns the next event. Meanwhile it reads from the connection, to notice when the
// client goes; what the client sends stays for later. The error ends the session.
func (b *blocked) await() (event, error) {
	b.s.usage.Set(budget.Expected, 0)
	for {
		next, read, err := b.look()
		if err != nil || next != nothing {
			return next, err
		}
		if !read {
			if b.rest(); b.s.out.ClientLeft() {
				return nothing, net.ErrClosed
			}
			continue
		}
		err = b.s.reader.Await()
		b.mu.Lock()
		b.reading = false
		b.mu.Unlock()
		if err != nil && !errors.Is(err, os.ErrDeadlineExceeded) {
			return nothing, err
		}
	}
}

// lastChance waits for a turn if the client's time was over before the leader knew of it.
// Otherwise BLPOP with a short timeout could miss an element that has been there all the
// time.
func (b *blocked) lastChance(place Place) event {
	timeout := time.After(time.Until(b.since.Add(registerTime)))
	for over := false; ; {
		b.mu.Lock()
		next := b.next
		b.next = nothing
		b.mu.Unlock()
		if over || next != nothing {
			return cmp.Or(next, timedOut)
		}
		select {
		case <-b.wake:
		case <-place.Known():
			over = true
		case <-timeout:
			over = true
		case <-b.s.ctx.Done():
			over = true
		}
	}
}

// look takes the event that is there. If there is none, it sets the connection's deadline
// and says whether to read.
func (b *blocked) look() (next event, read bool, err error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	late := !b.until.IsZero() && !time.Now().Before(b.until)
	read = b.next == nothing && !late && b.s.reader.Buffered() < maxBlockedInput
	deadline := time.Time{}
	if read {
		deadline = b.until
	}
	b.s.conn.SetReadDeadline(deadline)
	if b.s.ending() { // that may have replaced the deadline by which leave ends reads
		b.s.conn.SetReadDeadline(time.Unix(1, 0))
		return nothing, false, net.ErrClosed
	}
	b.reading = read
	next, b.next = b.next, nothing
	if next == nothing && late {
		next = timedOut
	}
	return next, read, nil
}

// rest waits a while without reading.
func (b *blocked) rest() {
	pause := leftPoll
	if !b.until.IsZero() {
		pause = min(pause, time.Until(b.until))
	}
	select {
	case <-b.wake:
	case <-time.After(pause):
	case <-b.s.ctx.Done():
		b.notify(timedOut)
	}
}

// turn tells the session to try.
func (b *blocked) turn(first bool) {
	if b.row.Flags&spec.Read == 0 {
		b.place.join()
	}
	if first {
		b.notify(firstTurn)
	} else {
		b.notify(turn)
	}
}

// notify wakes the session.
func (b *blocked) notify(e event) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.next = max(b.next, e)
	if b.reading {
		b.s.conn.SetReadDeadline(time.Unix(1, 0))
	}
	select {
	case b.wake <- struct{}{}:
	default:
	}
}

// waitFor blocks the client until something other than data ends the wait: b.until, or
// notify. The session reads on meanwhile, so the command's arguments must be kept first.
// The error ends the session.
func (s *session) waitFor(b *blocked) (event, error) {
	if err := s.flush(); err != nil {
		return nothing, err
	}
	defer s.enterBlocked(b)()
	return b.await()
}

// waitWhile is waitFor while do runs, in a goroutine of its own. The context ends with the
// wait.
func (s *session) waitWhile(do func(ctx context.Context), until time.Time) (event, error) {
	b := newBlocked(s)
	b.until = until
	ctx, cancel := context.WithCancel(s.ctx)
	done := make(chan struct{})
	go func() {
		defer close(done)
		do(ctx)
		b.notify(turn)
	}()
	e, err := s.waitFor(b)
	cancel()
	<-done
	return e, err
}

// clientUnblock runs on all nodes, as the client may be connected to any; see everywhere.
func clientUnblock(s *session, args [][]byte) resp.Value {
	e := timedOut
	switch {
	case len(args) > 4:
		return reply.SubcommandSyntax(args)
	case len(args) == 4 && resp.Is(args[3], "ERROR"):
		e = interrupted
	case len(args) == 4 && !resp.Is(args[3], "TIMEOUT"):
		return errUnblockReason
	}
	id, ok := num.Parse(args[2])
	if !ok {
		return errNotInteger
	}
	if other := s.srv.conns.find(id); other != nil {
		if b := other.blocked.Load(); b != nil && !b.firm {
			b.notify(e)
			return resp.Int(1)
		}
	}
	return resp.Int(0)
}

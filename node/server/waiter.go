package server

import (
	"strconv"
	"time"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/resp"
)

// A blocking pop that finds nothing waits in the replicated state, which runs it again as soon as there is something. So
// from then on an element may be on its way to the client, until the state has ended the wait. Whenever the session
// cannot find out, it reports the wait's number as undelivered, which ends the wait and returns the element.

const (
	// leavePatience is how long a client waits for the state to end its wait.
	leavePatience = time.Second
	// manyBlocked is the number of blocked clients from which idle ones share their log entries.
	manyBlocked = 16
)

var txUnwait = fsm.Lookup("TX|UNWAIT")

// A waiter is the part of a blocked client that concerns the log.
type waiter struct {
	number uint64 // of its wait, and of its pop
	place  Place
	queued bool       // it may be waiting in the state
	takes  bool       // and the state may pop for it
	tried  bool       // from now on a key of another type is no error, as in Redis
	prefix bool       // its request begins with TX|WAIT
	reply  resp.Value // to that request
}

// listen gives the client a new number.
func (b *blocked) listen() {
	if b.place != nil {
		b.place.Leave()
	}
	b.number = b.s.srv.pops.Number()
	b.place = b.s.srv.opts.Backend.Listen(b.number, b.DB, b.wait, b.wake)
}

// mayQueue reports whether the client may wait in the state.
func (b *blocked) mayQueue() bool {
	return !b.s.srv.conns.Pause.Lasts() && !b.place.Behind() && fsm.FeatureWaiters.On(b.s.srv.opts.Backend.Level())
}

// send submits the command with the writes at hand, and returns its reply.
func (b *blocked) send() (resp.Value, error) {
	waited := b.queued
	tracked := b.addRequest()
	if err := b.s.submit(); err != nil {
		b.abandon()
		return resp.Nil, err
	}
	v := b.reply
	if nullOf(v) && waited && !b.queued { // the wait had ended already
		b.wake()
		return b.settle(), nil
	}
	if v.IsError() && (v.Str == fsm.ErrReturned.Str || !fsm.AtLimit(v)) {
		return v, nil
	}
	b.tried = true
	b.receive(&v, tracked)
	return v, nil
}

// addRequest appends the command to the pipeline, and reports whether the state will keep what it takes.
func (b *blocked) addRequest() (tracked bool) {
	s, w := b.s, &b.s.writes
	alone := w.group == nil
	w.begin(s, b.Args[0])
	w.add(b.Row, 0, true)
	w.pop, w.compound = b, true
	number := uint64(0)
	switch b.prefix = b.queued || b.mayQueue(); {
	case b.queued:
		w.group.AddWait(b.number, fsm.WaitAgain)
		tracked = b.takes
	case b.prefix:
		mode := fsm.WaitForTurn
		if b.takes = b.mayBeServed(); b.takes {
			mode = fsm.WaitToTake
		}
		w.group.AddWait(b.number, mode)
		w.group.Rides = alone && w.timedOut && b.amongMany() && s.peek(exists, b.wait.Keys...).Int == 0
		tracked = b.takes && b.Row.Pops
	default:
		if b.tried {
			w.group.Add(txWoken, [][]byte{nil}, nil)
		}
		if tracked = s.tracksPops(b.Row, b.Args); tracked {
			number = b.number
		}
	}
	w.tracked = w.tracked || tracked
	w.group.AddPop(number, b.Row.Command, b.Args, b.typed)
	return tracked
}

// mayBeServed reports whether the state may run the command for the client. One that caches moves its element itself, since
// the invalidation of the destination has to follow the reply.
func (b *blocked) mayBeServed() bool {
	s := b.s
	if s.Classic || s.feeds.Tracking.On && !b.Row.Pops {
		return false
	}
	return fsm.Undoable(b.Row.Command, &b.wait) && s.wantsReturns(b.Row, b.Args)
}

func (b *blocked) amongMany() bool { return b.s.srv.counts.Blocked.Load() >= manyBlocked }

// result returns the reply to the command, given those to its request.
func (b *blocked) result(own []resp.Value) resp.Value {
	if b.prefix && own[0].Kind == resp.Integer {
		b.queued = own[0].Int == 1
	}
	return own[len(own)-1]
}

// receive notes what a reply brings.
func (b *blocked) receive(v *resp.Value, tracked bool) {
	if b.Row.MayTake(b.Args) {
		b.s.took(b.Row.Taken(v))
	}
	if tracked {
		b.s.brings(numbered{row: b.Row, number: b.number}, v)
	}
}

// collect returns the reply that the state has sent, or null.
func (b *blocked) collect() resp.Value {
	if !b.queued {
		return resp.Nil
	}
	v, index := b.place.Served()
	if index == 0 {
		return resp.Nil
	}
	return b.accept(v, index)
}

func (b *blocked) accept(v resp.Value, index uint64) resp.Value {
	s := b.s
	if b.place.Stale() { // the node was frozen or cut off
		_, _ = s.srv.opts.Backend.CatchUp(s.Ctx, true) // if it fails, the job may come twice
	}
	if b.place.Returned() {
		b.abandon()
		return resp.Nil
	}
	if fail := s.grants.Permit(b.Row, b.Args); fail.IsError() { // its user has changed meanwhile
		b.abandon()
		return fail
	}
	b.queued, s.writes.acked = false, max(s.writes.acked, index)
	b.receive(&v, true)
	return v
}

// leave ends the wait in the state. It returns the reply if the client was served first, and otherwise null.
func (b *blocked) leave() resp.Value {
	if v := b.collect(); !b.queued {
		return v
	}
	switch waited, known := b.unwait(); {
	case !known:
		b.abandon()
	case !waited:
		return b.settle()
	}
	b.queued = false
	return resp.Nil
}

// withdraw is leave for a client that will not get an element any more.
func (b *blocked) withdraw() {
	if !b.queued {
		return
	}
	if waited, _ := b.unwait(); !waited {
		b.abandon()
	}
}

// unwait reports whether the state still had the wait that it has ended, and whether that is known.
func (b *blocked) unwait() (waited, known bool) {
	node, ctx := b.s.srv.opts.Backend, b.s.srv.ctx
	if !node.HasLeader() {
		return false, false
	}
	g := fsm.Group{Rides: b.amongMany() && !b.s.srv.conns.Pause.On.Load()}
	g.Add(txUnwait, [][]byte{nil, strconv.AppendUint(nil, b.number, 10)}, nil)
	answer := make(chan []resp.Value, 1)
	go func() { // a write outlasts its context
		replies, _, _ := node.Write(ctx, 0, &g)
		answer <- replies
	}()
	select {
	case replies := <-answer:
		known = len(replies) == 1 && replies[0].Kind == resp.Integer
		return known && replies[0].Int == 1, known
	case <-time.After(leavePatience):
		return false, false
	}
}

// settle is for a wait that the state has ended by itself. It returns the reply if the client was served, and otherwise null.
func (b *blocked) settle() resp.Value {
	if !b.place.Behind() {
		_, _ = b.s.srv.opts.Backend.CatchUp(b.s.Ctx, false) // if it fails, the element returns
	}
	if v, index := b.place.Served(); index != 0 {
		return b.accept(v, index)
	}
	b.abandon() // it was dismissed, or a snapshot has replaced the entry that served it
	return resp.Nil
}

// abandon has the state end the wait, and take back whatever it has popped for it.
func (b *blocked) abandon() {
	b.s.srv.pops.Decide(false, b.number)
	b.queued = false
	b.listen()
}

package server

import (
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/node/queues/workarounds"
	"github.com/trivetdb/trivet/node/server/internal/budget"
	"github.com/trivetdb/trivet/node/server/internal/command"
	"github.com/trivetdb/trivet/node/server/internal/netio"
	"github.com/trivetdb/trivet/resp"
)

const (
	maxGroupBytes    = 256 << 10 // a group of writes this large is submitted
	maxGroupCommands = 10_000
	keepRows         = 1024 // capacity that an idle session keeps
)

// groups are pooled, since thousands of idle connections must be cheap.
var groups = sync.Pool{New: func() any { return new(fsm.Group) }}

// recycleGroup returns a group to the pool, unless it has grown large.
func recycleGroup(g *fsm.Group) {
	if g.Size() <= netio.KeepBuffer {
		g.Reset()
		groups.Put(g)
	}
}

// writes are the requests that were read and not submitted yet. They go into the log as one group, with nothing in
// between. A request is a command, a transaction, or a blocking pop, which comes last. Only the session's goroutine uses them.
type writes struct {
	pipeline
	name []byte // of the first command, as the client sent it

	sent     submission // the group that is being submitted; kept here to save an allocation
	acked    uint64     // log index of the last write that the client was told of
	batch    popBatch
	timedOut bool // the last blocking pop has
}

// A pipeline is the part of writes that begins anew with each group. A place is that of a request in rows.
type pipeline struct {
	group    *fsm.Group // nil for none
	db       int
	began    time.Time
	rows     []*command.Row
	requests []extent    // for each row
	fetching []int       // the places of the requests whose replies may be large
	taking   []int       // and of the commands that may take jobs
	pops     []numbered  // the commands whose delivery is watched, in order
	actions  []jobAction // to be logged
	ready    []readyReply
	pop      *blocked // nil for none
	// receivers are the replies to PUBLISH by place: the subscribers when the command was read. Nil for none.
	receivers map[int]int64

	reads    int  // that have joined the writes
	compound bool // some request has several commands
	tracked  bool // there are numbered pops, or a transaction that returns data
	outlasts bool // something is worth running for a client that has left
	lua      bool // there is a script
	users    bool // there is a change of users
}

// An extent says where a request is in the group.
type extent struct {
	start   int32      // its first command
	wrapped uint8      // the arguments that precede its own; see access.Grants.Outgoing and fsm.PopArgs
	tx      *execution // nil unless it is a transaction
}

// A readyReply needs nothing from the log, but must not overtake the requests before a place.
type readyReply struct {
	place int
	v     resp.Value
}

// reset empties the pipeline, and keeps its memory.
func (p *pipeline) reset() {
	clear(p.requests)
	*p = pipeline{rows: p.rows[:0], requests: p.requests[:0], fetching: p.fetching[:0], taking: p.taking[:0], pops: p.pops[:0]}
}

// shrink frees what an idle connection has no use for.
func (w *writes) shrink() {
	if cap(w.rows) > keepRows && w.group == nil {
		w.pipeline = pipeline{}
	}
}

// begin makes sure that there is a group.
func (w *writes) begin(s *session, name []byte) {
	if w.group == nil {
		w.group, w.db, w.began = groups.Get().(*fsm.Group), s.Who.DB, s.Now()
		w.name = append(w.name[:0], name...)
	}
}

// add appends a request whose commands are about to be added to the group.
func (p *pipeline) add(r *command.Row, wrapped int, fetches bool) {
	if fetches {
		p.fetching = append(p.fetching, len(p.rows))
	}
	p.rows = append(p.rows, r)
	p.requests = append(p.requests, extent{start: int32(p.group.Len()), wrapped: uint8(wrapped)})
}

// isPop reports whether the request at a place is a blocking pop.
func (p *pipeline) isPop(place int) bool { return p.pop != nil && place == len(p.rows)-1 }

// write adds a command to the group at hand. Its reply comes with submit.
func (s *session) write(r *command.Row, args [][]byte, typed []bool) error {
	if r.TakesJob {
		s.Gauges.Sources.Note(r, args)
	}
	s.feeds.ShowMonitors(r, args)
	s.feeds.TrackLogged(r, args)
	if r.Special && workarounds.IsPoll(r.Command, args) {
		args = workarounds.LimitPoll(args, s.peek, &s.admission)
	}
	c, name, sent, number := r.Command, args[0], len(args), s.popNumber(r, args)
	fetches, takes := r.Fetches(args), r.MayTake(args)
	if r.Special {
		var fail resp.Value
		var err error
		if c, args, fail, err = s.prepare(r, args); err != nil || fail.IsError() {
			return errors.Join(err, s.refuseOutgoing(r, fail))
		}
		typed = nil
	}
	w := &s.writes
	w.begin(s, name)
	place, wrapped := len(w.rows), 0
	if c != r.Command {
		wrapped = len(args) - sent
	}
	if number != 0 {
		wrapped += fsm.PopArgs
		w.pops, w.tracked = append(w.pops, numbered{r, place, number}), true
	}
	if takes {
		w.taking = append(w.taking, place)
	}
	if r.Flags&spec.PubSub != 0 {
		if w.receivers == nil {
			w.receivers = map[int]int64{}
		}
		w.receivers[place] = s.srv.Receivers(r, args)
	}
	if r.RunsLua() {
		w.lua, w.actions = true, appendJobAction(w.actions, place, args[len(args)-sent:])
	}
	w.users = w.users || r.ChangesUsers
	w.outlasts = w.outlasts || r.OutlastsClient()
	w.add(r, wrapped, fetches)
	if s.memory.Request() > 0 {
		w.group.Grow(encodedBytes(args))
	}
	w.group.AddPop(number, c, args, typed)
	return s.submitIfFull()
}

func (s *session) submitIfFull() error {
	if g := s.writes.group; g.Size() >= maxGroupBytes || g.Len() >= maxGroupCommands {
		return s.submit()
	}
	return nil
}

// replyInOrder is reply for a command that need not wait for the writes at hand.
func (s *session) replyInOrder(v resp.Value) error {
	w := &s.writes
	if w.group == nil {
		return s.reply(v)
	}
	w.ready = append(w.ready, readyReply{len(w.rows), v})
	return nil
}

// encodedBytes returns at least how many bytes a command adds to a group.
func encodedBytes(args [][]byte) int {
	const wrappers, head = 128, 4
	n := wrappers
	for _, arg := range args {
		n += head + len(arg)
	}
	return n
}

// submit has the group at hand applied, and queues the replies. The error ends the session.
// A command whose outcome is unknown gets no reply: the connection closes.
func (s *session) submit() error {
	w := &s.writes
	group := w.group
	if group == nil {
		return nil
	}
	w.group = nil
	room := w.pops
	s.End.Changing.Store(w.users)
	defer func() {
		s.logUnansweredJobActions()
		s.loseUnanswered()
		w.pops, w.sent = room, submission{}
		w.reset()
		s.End.Changing.Store(false)
	}()
	if !group.Atomic { // which the transaction's queue counts for
		s.Usage.Set(budget.Writes, group.Size()-s.memory.Request())
	}
	s.Gauges.Args.Store(int64(group.Size()))
	s.HoldPushes()
	if w.pop == nil { // its reply is yet to come
		defer s.ReleasePushes()
		defer s.Usage.Set(budget.Expected, 0)
	}
	group.Yields, group.MayRead = true, w.pop == nil && !s.feeds.Tracking.On
	w.sent = submission{s: s, w: &w.pipeline, whole: group, rest: group}
	w.sent.turn = replyTurn{
		pops: w.tracked, onlyTakes: len(w.fetching) > 0 && !w.outlasts, alone: len(w.rows) == 1,
		firm: s.feeds.Tracking.On && len(w.rows) > 1, // see submission.run
	}
	for w.sent.answered < len(w.rows) {
		if err := s.submitSome(&w.sent); err != nil {
			return err
		}
	}
	if s.End.Retired.Load() {
		return errQuit
	}
	return nil
}

// loseUnanswered has the pops of the pipeline return whose replies were not queued.
func (s *session) loseUnanswered() {
	w := &s.writes
	s.lose(w.pops)
	if !w.compound {
		return
	}
	for _, r := range w.requests {
		if r.tx != nil {
			s.lose(r.tx.pops)
		}
	}
}

// submitSome has the rest of a pipeline applied and answers it, or a part if that has large replies.
func (s *session) submitSome(p *submission) error {
	w := &s.writes
	held := w.batch.bytes
	p.turn.parked = p.turn.pops && w.batch.open && s.srv.parked.take(held)
	err := p.run()
	if p.turn.parked {
		s.srv.parked.release(held)
	}
	s.feeds.AwaitInvalidations(err)
	from, to, replies := p.answered, p.done(), p.replies
	switch {
	case errors.Is(err, ErrNoLeader):
		to, w.pops = len(w.rows), nil
	case err != nil:
		return errors.Join(ErrUnknown, err)
	}
	p.answered, p.replies, p.bytes = to, nil, 0
	w.acked = max(w.acked, p.index)
	took := time.Since(w.began) - p.ticket.Waited
	if to == len(w.rows) {
		s.Usage.Set(budget.Writes, 0)
		s.logSlowGroup(took, p.whole)
		recycleGroup(p.whole)
		p.whole, p.rest = nil, nil
	}
	if w.users {
		s.awaitUsers()
	}
	return s.replyToWrites(from, to, replies, err, took)
}

// replyToWrites answers a range of a group's requests. Replies are nil if they were not applied,
// which err tells.
func (s *session) replyToWrites(first, end int, replies []resp.Value, err error, took time.Duration) error {
	w := &s.writes
	for from, to := first, first; from < end && !w.isPop(from); from = to {
		for to < end && w.rows[to] == w.rows[from] && !w.isPop(to) {
			to++
		}
		s.countCalls(w.rows[from], took, uint64(to-from))
	}
	for i := first; i < end; i++ {
		var v resp.Value
		if replies == nil {
			v = s.srv.notDone(err)
		} else if w.rows[i].Flags&spec.PubSub != 0 {
			v = resp.Int(w.receivers[i])
		} else {
			v = replies[i-first]
		}
		switch tx := w.requests[i].tx; {
		case w.isPop(i):
			w.pop.reply = v
			return nil
		case tx != nil:
			v = tx.finish(s, v, took)
		default:
			s.finishWrite(i, &v)
		}
		w.rows[i].Stats.Answered(v)
		if err := s.reply(v); err != nil {
			return err
		}
		for ; len(w.ready) > 0 && w.ready[0].place == i+1; w.ready = w.ready[1:] {
			if err := s.reply(w.ready[0].v); err != nil {
				return err
			}
		}
	}
	return nil
}

// finishWrite notes what the command at a place has taken, and turns its reply into the client's.
func (s *session) finishWrite(place int, v *resp.Value) {
	w := &s.writes
	taken := 0
	if _, takes := slices.BinarySearch(w.taking, place); takes {
		taken = w.rows[place].Taken(v)
	}
	if len(w.pops) > 0 && w.pops[0].place == place {
		taken += s.brings(w.pops[0], v)
		w.pops = w.pops[1:]
	}
	if len(w.actions) > 0 && w.actions[0].place == place { // an operator's, and no worker's
		s.logJobAction(w.actions[0], *v)
		w.actions, taken = w.actions[1:], 0
	}
	s.took(taken)
}

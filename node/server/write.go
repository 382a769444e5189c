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

// writes are the commands that were read and not submitted yet. They go into the log as one
// group, with nothing in between. Only the session's goroutine uses them.
type writes struct {
	group    *fsm.Group     // nil for none
	rows     []*command.Row // of the commands in group
	name     []byte         // of the first command, as the client sent it
	wrapped  []uint8        // for each row, the arguments that precede its own; see access.Grants.Outgoing and fsm.PopArgs
	fetching []int          // the places in rows of the commands whose replies may be large
	taking   []int          // and of those that may take jobs
	began    time.Time
	lua      bool // there is a script among them
	users    bool // there is a change of users among them
	// receivers are the replies to PUBLISH by place in rows: the subscribers on this node
	// when the command was read. Nil for none.
	receivers map[int]int64
	pops      []numbered  // those whose delivery is watched, in order
	actions   []jobAction // to be logged

	sent   submission // the group that is being submitted; kept here to save an allocation
	acked  uint64     // log index of the last write that the client was told of
	batch  popBatch
	pushed lastPush
}

// shrink frees what an idle connection has no use for.
func (w *writes) shrink() {
	if cap(w.rows) > keepRows {
		w.rows, w.wrapped, w.fetching, w.taking, w.pops = nil, nil, nil, nil, nil
	}
}

// write adds a command to the group at hand. Its reply comes with submit.
func (s *session) write(r *command.Row, args [][]byte, typed []bool) error {
	if r.TakesJob {
		s.Gauges.Sources.Note(r, args)
	}
	s.feeds.ShowMonitors(r, args)
	s.feeds.TrackLogged(r, args)
	if r.Special && workarounds.IsPoll(r.Command, args) {
		args = workarounds.LimitPoll(args, s.peek, s.srv.admission)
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
	wrapped := 0
	if c != r.Command {
		wrapped = len(args) - sent
	}
	if number != 0 {
		wrapped += fsm.PopArgs
		w.pops = append(w.pops, numbered{r, len(w.rows), number})
	}
	w.users = w.users || r.ChangesUsers
	if w.group == nil {
		w.group = groups.Get().(*fsm.Group)
		w.began = s.Now()
		w.name = append(w.name[:0], name...)
		w.wrapped, w.fetching, w.taking = w.wrapped[:0], w.fetching[:0], w.taking[:0]
	}
	if takes {
		w.taking = append(w.taking, len(w.rows))
	}
	if fetches {
		w.fetching = append(w.fetching, len(w.rows))
	}
	if s.memory.Request() > 0 {
		w.group.Grow(encodedBytes(args))
	}
	w.group.AddPop(number, c, args, typed)
	w.pushed.note(r, args)
	if r.Flags&spec.PubSub != 0 {
		if w.receivers == nil {
			w.receivers = map[int]int64{}
		}
		w.receivers[len(w.rows)] = s.srv.Receivers(r, args)
	}
	if r.RunsLua() {
		w.lua, w.actions = true, appendJobAction(w.actions, len(w.rows), args[len(args)-sent:])
	}
	w.rows, w.wrapped = append(w.rows, r), append(w.wrapped, uint8(wrapped))
	if w.group.Size() >= maxGroupBytes || w.group.Len() >= maxGroupCommands {
		return s.submit()
	}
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
	room := w.pops[:0]
	s.End.Changing.Store(w.users)
	defer func() {
		w.rows, w.receivers, w.lua, w.users = w.rows[:0], nil, false, false
		s.logUnansweredJobActions()
		s.lose(w.pops)
		w.pops, w.sent = room, submission{}
		s.End.Changing.Store(false)
	}()
	s.Usage.Set(budget.Writes, group.Size()-s.memory.Request())
	s.Gauges.Args.Store(int64(group.Size()))
	s.HoldPushes()
	defer s.ReleasePushes()
	group.Yields = true
	w.sent = submission{s: s, db: s.Who.DB, whole: group, rest: group, lua: w.lua}
	w.sent.turn = replyTurn{
		pops: len(w.pops) > 0, onlyTakes: len(w.fetching) > 0 && !slices.ContainsFunc(w.rows, (*command.Row).OutlastsClient),
		firm: s.feeds.Tracking.On && len(w.rows) > 1, // see submission.run
	}
	for w.sent.answered < len(w.rows) {
		if err := s.submitSome(&w.sent); err != nil {
			return err
		}
	}
	if s.Usage.Set(budget.Expected, 0); s.End.Retired.Load() {
		return errQuit
	}
	return nil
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
	case to > len(w.rows):
		s.srv.log.Error("a pipeline got more replies than it has commands, so its client is disconnected: please report this bug", "commands", len(w.rows), "replies", to)
		return ErrUnknown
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

// replyToWrites answers a range of a group's commands. Replies are nil if they were not applied,
// which err tells.
func (s *session) replyToWrites(first, end int, replies []resp.Value, err error, took time.Duration) error {
	w := &s.writes
	for from, to := first, first; from < end; from = to {
		for to < end && w.rows[to] == w.rows[from] {
			to++
		}
		s.countCalls(w.rows[from], took, uint64(to-from))
	}
	for i := first; i < end; i++ {
		r := w.rows[i]
		var v resp.Value
		if replies == nil {
			v = s.srv.notDone(err)
		} else if r.Flags&spec.PubSub != 0 {
			v = resp.Int(w.receivers[i])
		} else {
			v = replies[i-first]
		}
		taken := 0
		if _, takes := slices.BinarySearch(w.taking, i); takes {
			taken = r.Taken(&v)
		}
		if len(w.pops) > 0 && w.pops[0].place == i {
			taken += s.brings(w.pops[0], &v)
			w.pops = w.pops[1:]
		}
		if len(w.actions) > 0 && w.actions[0].place == i { // an operator's, and no worker's
			s.logJobAction(w.actions[0], v)
			w.actions, taken = w.actions[1:], 0
		}
		s.took(taken)
		r.Stats.Answered(v)
		if err := s.reply(v); err != nil {
			return err
		}
	}
	return nil
}

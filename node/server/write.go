package server

import (
	"errors"
	"sync"
	"time"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/node/server/netio"
	"github.com/trivetdb/trivet/resp"
)

const (
	maxGroupBytes    = 256 << 10 // a group of writes this large is submitted
	maxGroupCommands = 10_000
	keepRows         = 1024    // capacity that an idle session keeps
	maxPushed        = 1 << 10 // bytes of a key's name that a session remembers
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
	group   *fsm.Group // nil for none
	rows    []*row     // of the commands in group
	name    []byte     // of the first command, as the client sent it
	wrapped []uint8    // for each row, the arguments that precede its own; see outgoing and fsm.PopArgs
	began   time.Time
	lua     bool // there is a script among them
	users   bool // there is a change of users among them
	// receivers are the replies to PUBLISH by place in rows: the subscribers on this node
	// when the command was read. Nil for none.
	receivers map[int]int64
	pops      []numbered  // those whose delivery is watched, in order
	actions   []jobAction // to be logged

	acked  uint64 // log index of the last write that the client was told of
	pushed []byte // the key that the last write added elements to; empty for none
}

// shrink frees what an idle connection has no use for.
func (w *writes) shrink() {
	if cap(w.rows) > keepRows {
		w.rows, w.wrapped, w.pops = nil, nil, nil
	}
}

// write adds a command to the group at hand. Its reply comes with submit.
func (s *session) write(r *row, args [][]byte, typed []bool) error {
	s.showMonitors(r, args)
	s.trackLogged(r, args)
	c, name, sent, number := r.command, args[0], len(args), s.popNumber(r, args)
	if r.special {
		var fail resp.Value
		var err error
		if c, args, fail, err = s.prepare(r, args); err != nil || fail.IsError() {
			return errors.Join(err, s.refuseOutgoing(r, fail))
		}
		typed = nil
	}
	w := &s.writes
	wrapped := 0
	if c != r.command {
		wrapped = len(args) - sent
	}
	if number != 0 {
		wrapped += fsm.PopArgs
		w.pops = append(w.pops, numbered{r, len(w.rows), number})
	}
	w.users = w.users || changesUsers(c)
	if w.group == nil {
		w.group = groups.Get().(*fsm.Group)
		w.began = time.Now()
		w.name, w.wrapped = append(w.name[:0], name...), w.wrapped[:0]
	}
	w.group.AddPop(number, c, args, typed)
	if r.brings && len(args[r.Keys.First]) <= maxPushed {
		w.pushed = append(w.pushed[:0], args[r.Keys.First]...)
	}
	if r.Flags&spec.PubSub != 0 {
		if w.receivers == nil {
			w.receivers = map[int]int64{}
		}
		w.receivers[len(w.rows)] = s.srv.receivers(r, args)
	}
	if runsLua(r) {
		w.lua, w.actions = true, appendJobAction(w.actions, len(w.rows), args[len(args)-sent:])
	}
	w.rows, w.wrapped = append(w.rows, r), append(w.wrapped, uint8(wrapped))
	if w.group.Size() >= maxGroupBytes || w.group.Len() >= maxGroupCommands {
		return s.submit()
	}
	return nil
}

// submit has the group at hand applied, and queues the replies. The error ends the session.
// No reply to them was queued before. If the outcome is unknown, none is: the connection
// closes.
func (s *session) submit() error {
	w := &s.writes
	group := w.group
	if group == nil {
		return nil
	}
	w.group = nil
	room := w.pops[:0]
	s.end.changing.Store(w.users)
	defer func() {
		w.rows, w.receivers, w.lua, w.users = w.rows[:0], nil, false, false
		s.logUnansweredJobActions()
		s.lose(w.pops)
		w.pops = room
		s.end.changing.Store(false)
	}()
	s.usage.Set(netio.UsedByWrites, group.Size())
	s.gauges.args.Store(int64(group.Size()))
	s.holdPushes()
	defer s.releasePushes()
	replies, index, err := s.proposeWrites(group)
	s.awaitInvalidations(err)
	s.usage.Set(netio.UsedByWrites, 0)
	switch {
	case errors.Is(err, ErrNoLeader):
		replies, w.pops = nil, nil
	case err != nil:
		return errors.Join(ErrUnknown, err)
	case len(replies) != len(w.rows):
		s.srv.log.Error("a group's replies do not fit", "commands", len(w.rows), "replies", len(replies))
		return ErrUnknown
	}
	w.acked = max(w.acked, index)
	took := time.Since(w.began)
	s.paceRefusals(replies)
	s.logSlowGroup(took, group)
	recycleGroup(group)
	if w.users {
		s.awaitUsers()
	}
	if err := s.replyToWrites(replies, err, took); err != nil {
		return err
	}
	if s.end.retired.Load() {
		return errQuit
	}
	return nil
}

// replyToWrites answers the commands of a group. Replies are nil if it was not applied,
// which err tells.
func (s *session) replyToWrites(replies []resp.Value, err error, took time.Duration) error {
	w := &s.writes
	for from, to := 0, 0; from < len(w.rows); from = to {
		for to < len(w.rows) && w.rows[to] == w.rows[from] {
			to++
		}
		s.countCalls(w.rows[from], took, uint64(to-from))
	}
	for i, r := range w.rows {
		var v resp.Value
		if replies == nil {
			v = s.srv.notDone(err)
		} else if n, ok := w.receivers[i]; ok {
			v = resp.Int(n)
		} else {
			v = replies[i]
		}
		if len(w.pops) > 0 && w.pops[0].place == i {
			v = s.brings(w.pops[0], v)
			w.pops = w.pops[1:]
		}
		if len(w.actions) > 0 && w.actions[0].place == i {
			s.logJobAction(w.actions[0], v)
			w.actions = w.actions[1:]
		}
		r.stats.Answered(v)
		if err := s.reply(v); err != nil {
			return err
		}
	}
	return nil
}

// propose is Backend.Write. Lua says that the group has a script.
func (s *session) propose(db int, group *fsm.Group, lua bool) ([]resp.Value, uint64, error) {
	if lua {
		s.srv.lua.logged.Add(1)
		defer s.srv.lua.logged.Add(-1)
	}
	group.WorkLimit, group.Worker = s.workLimit(), s.isWorker()
	if s.simple {
		return s.writeSimple(db, group)
	}
	return s.srv.opts.Backend.Write(s.ctx, db, group)
}

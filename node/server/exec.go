package server

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/acl"
	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/node/queues/workarounds"
	"github.com/trivetdb/trivet/node/server/internal/access"
	"github.com/trivetdb/trivet/node/server/internal/client"
	"github.com/trivetdb/trivet/node/server/internal/clientmem"
	"github.com/trivetdb/trivet/node/server/internal/command"
	"github.com/trivetdb/trivet/resp"
)

// An execution is a transaction between EXEC and its reply. Its local commands run first, which nobody can tell, as they
// need only the connection. The others go into the log, after txAdmit if maxmemory may refuse them, and txWatch if keys
// are watched. Either has the state skip all that follows.
type execution struct {
	transaction
	db      int   // at EXEC
	joins   bool  // it shares its group with other requests, instead of being an atomic one
	admits  bool  // it begins with txAdmit
	at      []int // the place of each command among those in the log, -1 if it has its reply already, or afterGroup
	replies []resp.Value
	pops    []numbered // those whose delivery is watched
}

// afterGroup is the place of a command that runs once the group has taken effect.
const afterGroup = -2

// exec carries out the open transaction. Its reply comes with submit. The error ends the session.
func (s *session) exec(r *command.Row, args [][]byte) error {
	defer s.updateGauges()
	joins := s.execJoins()
	if !joins {
		if err := s.submit(); err != nil {
			return err
		}
	}
	if s.feeds.Fed() { // as in runLocal
		s.awaitWrites(s.Who.Linearizable)
	}
	start := s.Now()
	tx, fail, err := s.beginExec(joins)
	if err != nil {
		return err
	}
	group := groups.Get().(*fsm.Group)
	if !fail.IsError() {
		fail = tx.encode(s, group)
	}
	s.feeds.ShowMonitors(r, args)
	if fail.IsError() || group.Len() == 0 {
		s.srv.Tracked.EndExpecting(&s.feeds.Tracking)
		if err := s.submit(); err != nil {
			return err
		}
		return s.finish(r, args, start, tx.finish(s, fail, 0), s.takeFault())
	}
	if tx.addTo(s, r, group); joins {
		return s.submitIfFull()
	}
	if err = cmp.Or(s.submit(), s.takeFault()); err == nil && s.End.Quit {
		return errQuit
	}
	return err
}

// beginExec ends the open transaction, and returns it with the error of EXEC if it may not run.
func (s *session) beginExec(joins bool) (tx *execution, fail resp.Value, err error) {
	if !s.tx.failed {
		fail, err = s.memory.Restore(s.srv.table)
	}
	tx = &execution{transaction: s.tx, db: s.Who.DB, joins: joins}
	s.tx.end()
	switch {
	case fail.IsError():
		fail = errExecBecause(fail)
	case tx.failed:
		fail, tx.errorInside = errExecAbort, false
	case slices.ContainsFunc(tx.Queue, func(q clientmem.Queued) bool { return s.refusesWrites(q.Row) }):
		fail = errExecBecause(fsm.ErrReadOnly)
	}
	return tx, fail, err
}

// encode runs the local commands, and puts the others into an empty group. If it fails, nothing may be carried out.
func (tx *execution) encode(s *session, group *fsm.Group) (fail resp.Value) {
	s.call.inExec = true
	defer func() { s.call.inExec = false }()
	if tx.admits = s.srv.limited() && tx.grows(); tx.admits {
		group.Add(txAdmit, [][]byte{nil}, nil)
	}
	if len(tx.watched) > 0 {
		group.Add(txWatch, tx.watchArgs(), nil)
	}
	tx.at, tx.replies = make([]int, len(tx.Queue)), make([]resp.Value, len(tx.Queue))
	large := tx.Resident() >= maxGroupBytes
	if large {
		group.Grow(tx.encodedBytes())
	}
	if fail = tx.build(s, group); large && !fail.IsError() {
		tx.shareArgs(group)
	}
	return fail
}

// addTo makes the transaction a request of the session's pipeline.
func (tx *execution) addTo(s *session, exec *command.Row, commands *fsm.Group) {
	w := &s.writes
	w.begin(s, nil)
	fetches := len(tx.pops) > 0
	for _, q := range tx.Queue {
		fetches = fetches || q.Row.Fetches(q.Args)
		w.lua = w.lua || q.Row.RunsLua()
		w.users = w.users || q.Row.ChangesUsers
		w.outlasts = w.outlasts || q.Row.OutlastsClient()
	}
	w.add(exec, 0, fetches)
	w.requests[len(w.requests)-1].tx = tx
	w.compound, w.tracked, w.db = true, w.tracked || fetches, tx.db
	if tx.joins {
		w.group.AddTransaction(commands)
	} else {
		w.group, commands = commands, w.group
		w.group.Atomic = fsm.FeatureBounds.On(s.srv.opts.Backend.Level())
	}
	recycleGroup(commands)
}

// result turns the replies to the transaction's commands into one: an error if it was rolled back, and otherwise their list.
func (tx *execution) result(own []resp.Value) resp.Value {
	switch first := own[0]; {
	case strings.HasPrefix(first.Str, fsm.ExecAbort), tx.joins && first.IsError():
		return aborted(first)
	case tx.joins:
		own = own[1:]
	}
	return resp.List(own...)
}

// aborted returns an error as the reason why a transaction has no effect.
func aborted(why resp.Value) resp.Value {
	why.Str = fsm.ExecAbort + strings.TrimPrefix(why.Str, fsm.ExecAbort)
	return why
}

// finish returns the reply to EXEC, given what result has returned.
func (tx *execution) finish(s *session, result resp.Value, took time.Duration) resp.Value {
	fail, ok := tx.outcome(result)
	if ok {
		tx.answer(s, result.Elems, took)
		tx.unsubscribe(s)
		return resp.List(tx.replies...)
	}
	if !tx.joins {
		s.Set(func(who *client.Identity) { who.DB = tx.db }) // a queued SELECT has no effect
	}
	if tx.errorInside && fail.IsError() {
		return workarounds.ErrorInside(fail, tx.Len())
	}
	return fail
}

// outcome reports whether the transaction took effect, and what EXEC answers if not.
func (tx *execution) outcome(result resp.Value) (fail resp.Value, ok bool) {
	got := result.Elems
	switch {
	case result.IsError():
		return result, false
	case tx.admits && got[0].IsError():
		return errExecOOM, false
	case tx.admits:
		got = got[1:]
	}
	if len(tx.watched) > 0 && got[0].Kind == resp.NullArray {
		return got[0], false
	}
	return resp.Nil, true
}

// answer puts the replies from the log among those of EXEC, and counts the commands. The state keeps what is in got, so
// that must not be changed.
func (tx *execution) answer(s *session, got []resp.Value, took time.Duration) {
	for i, n := range tx.at {
		if n < 0 {
			continue
		}
		q := &tx.Queue[i]
		v := got[n]
		if len(tx.pops) > 0 && tx.pops[0].place == n {
			s.took(s.brings(tx.pops[0], &v))
			tx.pops = tx.pops[1:]
		}
		if q.Row.MayTake(q.Args) {
			s.took(q.Row.Taken(&v))
		}
		if q.Row.Flags&spec.PubSub == 0 { // build has counted the subscribers
			tx.replies[i] = v
		}
		s.observe(q.Row, took, v)
	}
}

// unsubscribe runs the commands that end subscriptions. They come last, so that the client still gets what
// the transaction has published.
func (tx *execution) unsubscribe(s *session) {
	s.call.inExec = true
	defer func() { s.call.inExec = false }()
	for i, q := range tx.Queue {
		if tx.at[i] == afterGroup {
			s.awaitWrites(false)
			tx.replies[i] = s.local(q.Row, q.Args)
		}
	}
}

// firstLogged returns the first of the commands that are not local, and their number.
func (tx *execution) firstLogged() (first clientmem.Queued, count int) {
	for _, q := range slices.Backward(tx.Queue) {
		if q.Row.Command != nil {
			first, count = q, count+1
		}
	}
	return first, count
}

func (tx *execution) encodedBytes() (n int) {
	for _, q := range tx.Queue {
		n += encodedBytes(q.Args)
	}
	return n
}

// shareArgs frees the queue's copies of the arguments that are in the group, which may have to wait long.
func (tx *execution) shareArgs(group *fsm.Group) {
	at, place := tx.at, 0
	for i, q := range tx.Queue {
		if at[i] >= 0 && !q.Row.ChangesUsers {
			group, place = group.From(at[i]-place), at[i]
			sent := group.First()
			copy(q.Args[1:], sent[len(sent)-len(q.Args)+1:])
		}
	}
}

// grows reports whether some queued command may make the data grow.
func (tx *execution) grows() bool {
	return slices.ContainsFunc(tx.Queue, func(q clientmem.Queued) bool { return q.Row.Flags&spec.DenyOOM != 0 })
}

// build runs the queued commands that are local, and adds the others to the group.
func (tx *execution) build(s *session, group *fsm.Group) (fail resp.Value) {
	var users *acl.Users // as the commands will find them
	at, replies, db := tx.at, tx.replies, tx.db
	for i, q := range tx.Queue {
		at[i] = -1
		why, fail := s.grants.Judge(s.Who.DB, q.Row, q.Args)
		switch {
		case fail.IsError():
			return fail
		case why == acl.DeniedPattern:
			replies[i] = fsm.SortDenied(q.Args)
			continue
		case why != acl.Allowed:
			replies[i] = access.ErrDeniedNow(why)
			continue
		}
		s.feeds.ShowMonitors(q.Row, q.Args)
		if q.Row.EndsSubscription() {
			at[i] = afterGroup
			continue
		}
		if q.Row.Command == nil {
			replies[i] = s.local(q.Row, q.Args)
			continue
		}
		if s.Who.DB != db {
			db = s.Who.DB
			group.Add(txSelect, [][]byte{nil, strconv.AppendInt(nil, int64(db), 10)}, nil)
		}
		c, args, typed := q.Row.Command, q.Args, q.Typed
		if q.Row.Special {
			if users == nil && q.Row.ChangesUsers {
				users = s.srv.KnownUsers()
			}
			if c, args, replies[i] = s.grants.Outgoing(q.Row, args, &users); replies[i].IsError() {
				continue
			}
			typed = nil
		}
		if q.Row.Flags&spec.PubSub != 0 { // now, since a subscriber may leave as soon as it has the message
			replies[i] = resp.Int(s.srv.Receivers(q.Row, q.Args))
		}
		s.feeds.TrackLogged(q.Row, q.Args)
		at[i] = group.Len()
		number := s.popNumber(q.Row, q.Args)
		if number != 0 {
			tx.pops = append(tx.pops, numbered{q.Row, at[i], number})
		}
		group.AddPop(number, c, args, typed)
	}
	return resp.Nil
}

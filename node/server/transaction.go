package server

import (
	"errors"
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

// A session queues the commands of a transaction, and EXEC sends them as one group. Nothing
// is locked meanwhile.
var transactionCode = code{
	"MULTI":   multi,
	"DISCARD": discard,
	"EXEC":    execCommand,
	"WATCH":   watch,
	"UNWATCH": unwatch,
}

// The rows of package fsm that transactions are made of.
var (
	txAdmit    = fsm.Lookup("TX|ADMIT")
	txWatch    = fsm.Lookup("TX|WATCH")
	txSelect   = fsm.Lookup("TX|SELECT")
	txRevision = fsm.Lookup("TX|REVISION")
)

// A transaction is what a session has queued and watches. Nothing of it is in the log before
// EXEC. EXEC and DISCARD replace it by an empty one.
type transaction struct {
	clientmem.Transaction
	open        bool
	failed      bool // a command was refused, so EXEC refuses all
	errorInside bool // see workarounds.ErrorInside
	watched     []client.Watched
	known       map[client.Key]bool // those in watched
	pops        []numbered          // those of EXEC whose delivery is watched
}

// end replaces the transaction by an empty one.
func (tx *transaction) end() {
	tx.End()
	*tx = transaction{}
}

func multi(s *session, _ [][]byte) resp.Value {
	if s.tx.open {
		return errNestedMulti
	}
	s.tx.open = true
	return resp.OK
}

func discard(s *session, _ [][]byte) resp.Value {
	if !s.tx.open {
		return errNoDiscard
	}
	s.tx.end()
	return resp.OK
}

func unwatch(s *session, _ [][]byte) resp.Value {
	for _, w := range s.tx.watched {
		s.tx.Unwatch(w.Name)
	}
	s.tx.watched, s.tx.known = nil, nil
	return resp.OK
}

// watch notes the keys' revisions as this node knows them. If the node is behind, the
// transaction fails, and the client tries again, as it must be ready to. EXEC sends the
// revisions along, and the state compares them when it applies the group. So a change by any
// node's client is found.
func watch(s *session, args [][]byte) resp.Value {
	if s.tx.open {
		return errWatchInMulti
	}
	if fail := s.memory.CannotKeep(args); fail.IsError() {
		return fail
	}
	for _, key := range args[1:] {
		w := client.Watched{Key: client.Key{DB: s.Who.DB, Name: string(key)}}
		if s.tx.known[w.Key] {
			continue
		}
		if s.tx.known == nil {
			s.tx.known = map[client.Key]bool{}
		}
		req := fsm.Request{Command: txRevision, Args: [][]byte{nil, key}, DB: w.DB}
		v, err := s.ask(req)
		if err != nil {
			return s.srv.loading()
		}
		w.Revision = v.Int
		s.tx.known[w.Key] = true
		s.tx.watched = append(s.tx.watched, w)
		s.tx.Watch(w.Name)
	}
	return resp.OK
}

// enqueue adds a command to the open transaction.
func (s *session) enqueue(r *command.Row, args [][]byte, typed []bool) error {
	v := resp.Status("QUEUED")
	switch {
	case r.Flags&spec.NoMulti != 0, r.BeginsSubscription(): // no subscription can begin in the middle of a log entry
		v = errNotInMulti
	case r.Flags&spec.DenyOOM != 0 && s.srv.limited() && s.srv.full(s.Ctx):
		v = errOOM
	case routeOf(r.Flags, s.redirected()) == toOther:
		addr, err := s.leader()
		switch {
		case err != nil:
			v = s.srv.loading()
		case addr != "":
			v = errMoved(addr)
		}
	}
	if fail := s.memory.CannotKeep(args); fail.IsError() {
		s.tx.end()
		s.tx.open, v = true, fail
	}
	if s.tx.failed = s.tx.failed || v.IsError(); s.tx.failed {
		return s.reply(v)
	}
	if s.tx.Len() == 0 {
		s.tx.errorInside = r.Command != nil && workarounds.IgnoresFailedExec(r.Command, args)
	}
	s.memory.Enqueue(r, args, typed)
	return s.reply(v)
}

func execCommand(s *session, _ [][]byte) resp.Value {
	inside, commands := s.tx.errorInside && !s.tx.failed, s.tx.Len()
	v := execTransaction(s)
	if inside && errors.Is(s.call.fault, ErrNoLeader) {
		v, s.call.fault = s.srv.notDone(s.call.fault), nil
	}
	if inside && v.IsError() {
		return workarounds.ErrorInside(v, commands)
	}
	return v
}

// execTransaction carries the transaction out as one group. Its local commands run first,
// which nobody can tell, as they need only the connection. The group begins with txAdmit if
// maxmemory may refuse it, and txWatch if keys are watched. Either has the state skip all
// that follows.
func execTransaction(s *session) resp.Value {
	if !s.tx.failed {
		if fail, err := s.memory.Restore(s.srv.table); err != nil || fail.IsError() {
			s.tx.end()
			s.call.fault = err
			return errExecBecause(fail)
		}
	}
	tx := s.tx
	s.tx.end()
	s.call.inExec = true
	defer func() { s.call.inExec = false }()
	switch {
	case !tx.open:
		return errNoExec
	case tx.failed:
		return errExecAbort
	case slices.ContainsFunc(tx.Queue, func(q clientmem.Queued) bool { return s.refusesWrites(q.Row) }):
		return errExecBecause(fsm.ErrReadOnly)
	}
	db := s.Who.DB
	group := fsm.Group{Atomic: fsm.FeatureBounds.On(s.srv.opts.Backend.Level())}
	admits := s.srv.limited() && tx.grows()
	if admits {
		group.Add(txAdmit, [][]byte{nil}, nil)
	}
	if len(tx.watched) > 0 {
		group.Add(txWatch, tx.watchArgs(), nil)
	}
	replies := make([]resp.Value, len(tx.Queue))
	large := tx.Resident() >= maxGroupBytes
	if large {
		group.Grow(tx.encodedBytes())
	}
	at, fail := tx.build(s, &group, db, replies)
	if large && !fail.IsError() {
		tx.shareArgs(&group, at)
	}
	defer func() { s.lose(tx.pops) }()
	defer s.srv.Tracked.EndExpecting(&s.feeds.Tracking) // if the group is not proposed
	switch {
	case fail.IsError():
		return fail
	case group.Len() == 0:
		tx.unsubscribe(s, at, replies)
		return resp.List(replies...)
	}
	began := time.Now()
	if len(at) == 1 && at[0] >= 0 && tx.redundant(s) {
		tx.answer(s, []resp.Value{resp.Int(0)}, []int{0}, replies, time.Since(began))
		return resp.List(replies...)
	}
	s.End.Changing.Store(slices.ContainsFunc(tx.Queue, func(q clientmem.Queued) bool { return q.Row.ChangesUsers }))
	defer s.End.Changing.Store(false)
	s.HoldPushes() // until EXEC is answered; see finish
	got, index, err := tx.propose(s, db, &group)
	s.feeds.AwaitInvalidations(err)
	if fail, ok := tx.outcome(s, got, index, err, admits); !ok {
		s.Set(func(who *client.Identity) { who.DB = db }) // a queued SELECT has no effect
		return fail
	}
	if s.End.Changing.Load() {
		s.awaitUsers()
		s.End.Quit = s.End.Quit || s.End.Retired.Load()
	}
	tx.answer(s, got, at, replies, time.Since(began))
	tx.unsubscribe(s, at, replies)
	return resp.List(replies...)
}

// propose has the group applied.
func (tx *transaction) propose(s *session, db int, group *fsm.Group) ([]resp.Value, uint64, error) {
	group.Yields = group.Atomic
	p := submission{s: s, db: db, whole: group, rest: group, indivisible: true, queue: tx.Queue}
	p.turn = replyTurn{pops: len(tx.pops) > 0, onlyTakes: true, firm: !group.Atomic}
	for _, q := range tx.Queue {
		p.lua = p.lua || q.Row.RunsLua()
		p.turn.pops = p.turn.pops || q.Row.Fetches(q.Args)
		p.turn.onlyTakes = p.turn.onlyTakes && !q.Row.OutlastsClient()
	}
	err := p.run()
	s.call.waited += p.ticket.Waited
	return p.replies, p.index, err
}

// afterGroup is the place of a command that runs once the group has taken effect.
const afterGroup = -2

// unsubscribe runs the commands that end subscriptions. They come last, so that the client still gets what
// the transaction has published.
func (tx *transaction) unsubscribe(s *session, at []int, replies []resp.Value) {
	for i, q := range tx.Queue {
		if at[i] == afterGroup {
			s.awaitWrites(false)
			replies[i] = s.local(q.Row, q.Args)
		}
	}
}

// outcome reports whether the group took effect, and what EXEC answers if not. Admits says
// that the group begins with txAdmit.
func (tx *transaction) outcome(s *session, got []resp.Value, index uint64, err error, admits bool) (fail resp.Value, ok bool) {
	null := resp.Value{Kind: resp.NullArray}
	watch := 0
	if admits {
		watch = 1
	}
	switch {
	case err != nil:
		if !errors.Is(err, ErrNoLeader) {
			err = errors.Join(ErrUnknown, err)
		}
		s.call.fault = err
		return null, false
	case strings.HasPrefix(got[0].Str, fsm.ExecAbort):
		fail = got[0]
	case admits && got[0].IsError():
		fail = errExecOOM
	case len(tx.watched) > 0 && got[watch].Kind == resp.NullArray:
		return null, false
	default:
		ok = true
	}
	s.writes.acked = max(s.writes.acked, index)
	return fail, ok
}

// answer puts the group's replies into those of EXEC, and counts the commands. The state keeps
// what is in got, so that must not be changed. At has the
// place of each command in the group, as build returns it.
func (tx *transaction) answer(s *session, got []resp.Value, at []int, replies []resp.Value, took time.Duration) {
	for i, n := range at {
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
		replies[i] = v
		s.writes.pushed.note(q.Row, q.Args)
		if q.Row.Flags&spec.PubSub != 0 {
			replies[i] = resp.Int(s.srv.Receivers(q.Row, q.Args))
		}
		s.observe(q.Row, took, v)
	}
	tx.logSlow(s, took)
}

func (tx *transaction) encodedBytes() (n int) {
	for _, q := range tx.Queue {
		n += encodedBytes(q.Args)
	}
	return n
}

// shareArgs frees the queue's copies of the arguments that are in the group, which may have to wait long.
func (tx *transaction) shareArgs(group *fsm.Group, at []int) {
	place := 0
	for i, q := range tx.Queue {
		if at[i] >= 0 && !q.Row.ChangesUsers {
			group, place = group.From(at[i]-place), at[i]
			sent := group.First()
			copy(q.Args[1:], sent[len(sent)-len(q.Args)+1:])
		}
	}
}

// grows reports whether some queued command may make the data grow.
func (tx *transaction) grows() bool {
	return slices.ContainsFunc(tx.Queue, func(q clientmem.Queued) bool { return q.Row.Flags&spec.DenyOOM != 0 })
}

// build runs the queued commands that are local, and adds the others to the group. It
// returns the place of each command in the group, -1 for those whose reply is in replies
// already, or afterGroup. If it fails, nothing may be carried out.
func (tx *transaction) build(s *session, group *fsm.Group, db int, replies []resp.Value) (at []int, fail resp.Value) {
	var users *acl.Users // as the commands will find them
	at = make([]int, len(tx.Queue))
	for i, q := range tx.Queue {
		at[i] = -1
		why, fail := s.grants.Judge(q.Row, q.Args)
		switch {
		case fail.IsError():
			return nil, fail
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
		s.feeds.TrackLogged(q.Row, q.Args)
		at[i] = group.Len()
		number := s.popNumber(q.Row, q.Args)
		if number != 0 {
			tx.pops = append(tx.pops, numbered{q.Row, at[i], number})
		}
		group.AddPop(number, c, args, typed)
	}
	return at, resp.Nil
}

func (tx *transaction) watchArgs() [][]byte {
	args := [][]byte{nil}
	for _, w := range tx.watched {
		args = append(args, strconv.AppendInt(nil, int64(w.DB), 10), []byte(w.Name), strconv.AppendInt(nil, w.Revision, 10))
	}
	return args
}

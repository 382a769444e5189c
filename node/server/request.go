package server

import (
	"bytes"
	"errors"
	"strings"
	"time"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/node/internal/backend"
	"github.com/trivetdb/trivet/node/server/internal/access"
	"github.com/trivetdb/trivet/node/server/internal/budget"
	"github.com/trivetdb/trivet/node/server/internal/classic"
	"github.com/trivetdb/trivet/node/server/internal/command"
	"github.com/trivetdb/trivet/resp"
)

var (
	// errQuit ends a session whose client asked for it.
	errQuit = errors.New("quit")
	// errHTTP ends a session whose client is a browser.
	errHTTP = errors.New("the client speaks HTTP")
)

// nextCommand reads and handles one command of a Redis client.
func (s *session) nextCommand() error {
	args, err := s.Reader.ReadCommand()
	switch {
	case err == resp.ErrSkip:
		return s.refuse(s.srv.table.Unknown, s.memory.Refusal)
	case err != nil:
		return err
	}
	r, fail := s.resolve(args)
	switch {
	case r == s.srv.table.Unknown && isHTTP(args[0]):
		s.srv.log.Warn("closed a connection that speaks HTTP; this is the Redis port, so point HTTP clients at the --http port", "client", s.Net.RemoteAddr())
		return errHTTP
	case fail.IsError():
		return s.refuse(r, fail)
	}
	return s.dispatch(r, args, nil)
}

// nextClassic reads and handles one request of a classic client. Only bytes that make no
// value end the connection, as what follows them cannot be understood.
func (s *session) nextClassic() error {
	v, err := s.Reader.ReadValue()
	if err != nil {
		return err
	}
	request, args, fail := classic.Parse(v)
	if fail.IsError() {
		return s.refuse(s.srv.table.Unknown, fail)
	}
	r, fail := s.resolve(args)
	if fail.IsError() {
		return s.refuse(r, fail)
	}
	typed, fail := classic.Encode(r.Row, request, args)
	if fail.IsError() {
		return s.refuse(r, fail)
	}
	return s.dispatch(r, args, typed)
}

// isHTTP recognizes a browser, which a page from elsewhere could make send commands in the
// body of a request. Redis looks for the same words.
func isHTTP(name []byte) bool {
	return bytes.EqualFold(name, []byte("POST")) || bytes.EqualFold(name, []byte("Host:"))
}

// resolve finds the row of a command, and makes all checks that need only the row, the
// user and the session's state. If it refuses the command, r is the row to count that for.
func (s *session) resolve(args [][]byte) (r *command.Row, fail resp.Value) {
	t := s.srv.table
	switch r = s.Gauges.Last.Load(); {
	case s.Simple:
		r = t.FindSimple(args[0])
	case r == nil || s.Classic || r.Parent != nil || r.Name != string(args[0]): // clients often repeat a command
		r = t.Find(args[0], s.Classic)
	}
	switch {
	case r == nil && s.Classic:
		return t.Unknown, command.ErrUnknownClassic(args[0])
	case r == nil, s.srv.sentinel.lacks(&s.Port, r):
		return t.Unknown, command.ErrUnknown(args)
	case r.Flags&spec.Container != 0 && len(args) > 1:
		sub := r.Sub(args[1])
		if sub == nil || s.srv.sentinel.lacks(&s.Port, sub) {
			return t.Unknown, command.ErrUnknownSubcommand(r.Name, args[1])
		}
		r = sub
	}
	if r.Feature != nil {
		if fail := s.early(r, args); fail.IsError() {
			return t.Unknown, fail
		}
	}
	public := s.srv.sentinel.isPublic(&s.Port, r)
	switch {
	case !r.ArityOK(len(args)):
		return r, r.ErrArity()
	case !s.Who.Authed && r.Flags&spec.NoAuth == 0 && !s.grants.Admit() && !public:
		return r, access.ErrNoAuth
	case r.MembersOnly && s.srv.removed.Load():
		s.End.Leaving.Store(true)
		return r, errRemoved
	case r.MembersOnly && s.srv.quarantined.Load():
		s.End.Leaving.Store(true)
		return r, errDiverged
	}
	if s.Gauges.Last.Load() != r { // an atomic store costs far more than a load
		s.Gauges.Last.Store(r)
	}
	if s.grants.NeedsCheck() && !public {
		if fail := s.grants.PermitIn(s.tx.nextDB(s.Who.DB), r, args); fail.IsError() {
			return r, fail
		}
	}
	switch {
	case s.feeds.SubscriberMode() && r.Flags&spec.Subscriber == 0:
		return r, errSubscriber(r.Row)
	case s.feeds.Monitor && r.Flags&(spec.Read|spec.Write|spec.Logged) != 0:
		return r, errMonitorReads
	case s.mayPop(r) && !fsm.FeatureTrackedPops.On(s.srv.opts.Backend.Level()):
		return r, s.awaitTracking()
	}
	return r, resp.Value{}
}

// early refuses a command that not all nodes know yet. A node that has just started does not know
// the cluster's level, and first waits for its state.
func (s *session) early(r *command.Row, args [][]byte) resp.Value {
	if r.Feature.On(s.srv.opts.Backend.Level()) {
		return resp.Nil
	}
	if _, err := s.srv.opts.Backend.CatchUp(s.Ctx, false); err != nil {
		return s.srv.loading()
	}
	container, _, sub := strings.Cut(r.Name, "|")
	switch {
	case backend.Reached(s.Ctx, s.srv.opts.Backend, r.Feature.Level()):
		return resp.Nil
	case sub:
		return command.ErrUnknownSubcommand(container, args[1])
	}
	return command.ErrUnknown(args)
}

// refuse answers a request that is not carried out. Replies to earlier writes go first. In a
// transaction it makes EXEC fail, as in Redis.
func (s *session) refuse(r *command.Row, fail resp.Value) error {
	if s.tx.failed = s.tx.open; r == s.srv.table.Exec {
		s.tx.end()
		s.updateGauges()
		fail = errExecBecause(fail)
	}
	if err := s.submit(); err != nil {
		return err
	}
	r.Stats.Rejected.Add(1)
	s.feeds.EndCaching(r)
	return s.reply(fail)
}

// dispatch carries out a command that resolve has accepted, or queues it. Typed tells
// which arguments of a classic client are encoded values. Writes join the group at hand and
// are answered later, and so does what join.go allows. All else first submits that group, so the client's commands take effect
// in the order in which it sent them.
func (s *session) dispatch(r *command.Row, args [][]byte, typed []bool) error {
	s.ComeIn()
	s.call.kept, s.call.waited, s.memory.Waited, s.Asked = nil, 0, 0, 0
	args, err := s.holdBack(r, args)
	if err != nil {
		return err
	}
	if s.refusesWrites(r) { // after the pause, by which a cutover spares clients the error
		return s.refuse(r, fsm.ErrReadOnly)
	}
	switch {
	case s.tx.open && r.Flags&spec.Unqueued == 0:
		defer s.updateGauges()
		return s.enqueue(r, args, typed)
	case s.tx.open && r == s.srv.table.Exec:
		return s.exec(r, args)
	case s.writes.group != nil && r.Name == "MULTI" && s.mayJoin():
		v, _ := s.runLocal(r, args) // it cannot fail
		s.observe(r, 0, v)
		return s.replyInOrder(v)
	}
	to := routeOf(r.Flags, s.redirected())
	switch {
	case (to == toLog || to == toState) && r.Command.Waits(args):
		to = toQueue
	case to == toLog:
		return s.write(r, args, typed)
	case to == toState && s.readJoins(r, args):
		s.writes.reads++
		return s.write(r, args, typed)
	}
	if to != toQueue { // a blocking pop joins them, too
		if err := s.submit(); err != nil {
			return err
		}
	}
	s.Gauges.SetArgs(args)
	start := s.Now()
	if to == toOther {
		addr, err := s.leader()
		switch {
		case err != nil || addr != "":
			return s.finish(r, args, start, errMoved(addr), err)
		case !r.Command.Waits(args): // this node was elected meanwhile, or the leader has no port for this client
			return s.write(r, args, typed)
		}
		to = toQueue
	}
	var v resp.Value
	switch {
	case to == toNode:
		v, err = s.runLocal(r, args)
	case to == toQueue:
		s.Gauges.Sources.Note(r, args)
		args = s.call.keep(args)
		v, start, err = s.block(r, args, typed)
	case s.Simple:
		v, err = s.readSimple(r, args)
	default:
		v, err = s.read(r, args)
	}
	return s.finish(r, args, start, v, err)
}

// runLocal carries out a command that needs the session or the node.
func (s *session) runLocal(r *command.Row, args [][]byte) (resp.Value, error) {
	if s.feeds.Fed() { // what earlier writes send it comes before the reply
		s.awaitWrites(s.Who.Linearizable)
	}
	v := s.local(r, args)
	if s.call.kept != nil {
		args = s.call.kept
	}
	s.feeds.ShowMonitors(r, args)
	s.updateGauges()
	return v, s.takeFault()
}

// takeFault returns the error that a local command has left, if any.
func (s *session) takeFault() error {
	err := s.call.fault
	s.call.fault = nil
	return err
}

// keep copies arguments that must outlive the next read from the connection. Arguments are
// parts of the reader's buffer, which the next read overwrites.
func (c *currentCall) keep(args [][]byte) [][]byte {
	c.kept = make([][]byte, len(args))
	all := bytes.Join(args, nil)
	for i, arg := range args {
		c.kept[i], all = all[:len(arg):len(arg)], all[len(arg):]
	}
	return c.kept
}

// finish counts a command that was carried out, and answers it. An error other than
// ErrNoLeader ends the session without a reply.
func (s *session) finish(r *command.Row, args [][]byte, start time.Time, v resp.Value, err error) error {
	switch {
	case errors.Is(err, ErrNoLeader):
		v = s.srv.notDone(err)
	case err != nil:
		return err
	}
	if s.call.kept != nil { // the session has read on, over args
		args = s.call.kept
	}
	took := time.Since(start) - s.call.waited - s.memory.Waited - s.Asked
	s.observe(r, took, v)
	s.logSlow(r, took, args)
	if v.Kind != noReply.Kind {
		if err := s.reply(v); err != nil {
			return err
		}
	}
	s.ReleasePushes()
	if s.End.Quit {
		return errQuit
	}
	return nil
}

// passed is called after each command, for what lasts until the next one.
func (s *session) passed() error {
	s.ComeIn()
	if g := s.writes.group; g != nil && s.memory.Request() > 0 { // or the next in line gets the memory of this copy
		s.Usage.Set(budget.Writes, g.Size())
	}
	s.memory.Release()
	s.feeds.EndCaching(s.Gauges.Last.Load())
	switch s.replies {
	case skipNext:
		s.replies = skipThis
	case skipThis:
		err := s.submit()
		s.replies = repliesOn
		return err
	}
	return nil
}

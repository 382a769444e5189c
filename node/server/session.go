package server

import (
	"errors"
	"net"
	"runtime/debug"
	"time"

	"github.com/trivetdb/trivet/fsm/acl"
	"github.com/trivetdb/trivet/node/server/internal/access"
	"github.com/trivetdb/trivet/node/server/internal/admission"
	"github.com/trivetdb/trivet/node/server/internal/client"
	"github.com/trivetdb/trivet/node/server/internal/clientmem"
	"github.com/trivetdb/trivet/node/server/internal/feed"
	"github.com/trivetdb/trivet/node/server/internal/operator"
	"github.com/trivetdb/trivet/resp"
)

// A session reads the requests of one connection and carries them out, in one goroutine. Other goroutines
// know only its Conn.
type session struct {
	client.Conn
	srv    *Server
	grants access.Grants // what its user may do

	call      currentCall // the command at hand
	memory    clientmem.Client
	reads     reads
	writes    writes
	tx        transaction
	replies   replyMode
	pipelined int64    // commands since the last read of the connection
	popped    []uint64 // numbers of pops that the next reply answers
	admission admission.Client
	feeds     feed.Client       // what is pushed to the client
	admin     *operator.Session // nil before its first command of that package
}

// A currentCall is what there is to know of the command at hand.
type currentCall struct {
	kept   [][]byte      // copies of its arguments, made before the session read on; nil for none
	waited time.Duration // time spent waiting on purpose, which is not slowness
	fault  error         // of a local command without a reply: ErrNoLeader, or what ends the session
	inExec bool          // it is one of EXEC's, and must not wait
}

// newSession returns a session that has read nothing yet. Its client is a newcomer and may
// only send small requests.
func newSession(srv *Server, conn net.Conn, port Port) *session {
	s := &session{srv: srv}
	srv.conns.Open(&s.Conn, conn, resp.NewReader(source{s}, resp.DefaultLimits))
	srv.usage.Open(&s.memory, &s.Conn, &s.admission, &s.tx.Transaction, s.submit)
	s.Port, s.Simple = port, port.Classic && srv.opts.SimpleDB
	s.admission = srv.admission.NewClient(s.Ctx, admitted{s}, hostOf(conn))
	s.grants = access.NewGrants(srv.Control, &s.Conn)
	channels := srv.Service
	if port.Sentinel {
		channels = srv.sentinel.events
	}
	s.feeds = feed.NewClient(channels, &s.Conn, s)
	s.Become(acl.Default)
	switch {
	case s.Simple:
		s.Who.Dialect = resp.SimpleDB
		s.Reader.Speak(resp.SimpleDB)
		s.Who.Linearizable = true // its clients know one server, not a cluster
	case s.Classic:
		s.Who.Dialect = resp.Classic
	}
	s.Trust(false)
	if v, inside := conn.(visit); inside {
		s.welcome(v.Visitor)
	}
	return s
}

// Run serves the connection until it ends. A command that panics ends its client's
// connection, not the node.
func (s *session) Run() {
	defer s.release()
	if s.Handshake() != nil {
		return
	}
	if fail := s.grants.Protection(); fail.IsError() {
		s.srv.counts.Rejected.Add(1)
		s.Out.Push(fail, s.Who.Dialect)
		s.End.Linger = true
		s.SendRest()
		return
	}
	s.grants.Admit() // not earlier: from now on changes of users reach the session
	defer func() {
		if p := recover(); p != nil {
			s.srv.log.Error("a command panicked, so its client is disconnected: please report this bug", "panic", p, "stack", string(debug.Stack()))
		}
	}()
	err := s.serve()
	s.End.Over.Store(true)
	var broken resp.ProtocolError
	if errors.As(err, &broken) {
		if err = s.refuse(s.srv.table.Unknown, resp.Err(broken.Text)); err == nil {
			err = errQuit
		}
	}
	if errors.Is(err, errQuit) || errors.Is(err, ErrUnknown) {
		s.End.Linger = true
	}
	s.SendRest()
}

// serve handles requests until one of them, or the connection, ends the session.
func (s *session) serve() error {
	next := s.nextCommand
	switch {
	case s.Simple:
		next = s.nextSimple
	case s.Classic:
		next = s.nextClassic
	}
	for {
		if err := next(); err != nil {
			return err
		}
		s.pipelined++
		if err := s.passed(); err != nil {
			return err
		}
	}
}

// release gives back what the session holds, and closes the connection.
func (s *session) release() {
	if s.admin != nil {
		s.admin.Close()
	}
	s.admission.Close()
	s.feeds.Leave()
	s.leaveReads()
	if s.Out.Keeps() { // a large pop, which takes from what the state protects until it is back
		defer s.srv.pops.AfterReturns(func() { s.Usage.End() })
	} else {
		s.Usage.End()
	}
	s.memory.Close()
	s.Out.Settle(func() bool { return s.Ctx.Err() != nil || s.Ending() })
	s.srv.pops.End(s.Out, !s.Ending() && s.Out.BrokeOff())
	s.Close()
}

// updateGauges is called after all that may change them: local commands, and queueing. Others
// read the gauges instead of the session's own fields, which have no lock.
func (s *session) updateGauges() {
	g := &s.Gauges
	s.feeds.UpdateGauges()
	g.InTx.Store(s.tx.open)
	if len(s.tx.watched) != len(g.WatchedKeys()) { // a command adds keys or drops all
		keys := s.tx.watched
		g.Watched.Store(&keys)
	}
	s.memory.CountKept()
	s.memory.CountSubscriptions(s.feeds.Bytes())
}

package server

import (
	"container/list"
	"context"
	"errors"
	"io"
	"net"
	"runtime/debug"
	"sync"
	"sync/atomic"
	"time"

	"github.com/trivetdb/trivet/fsm/acl"
	"github.com/trivetdb/trivet/node/internal/backend"
	"github.com/trivetdb/trivet/node/server/internal/budget"
	"github.com/trivetdb/trivet/node/server/internal/netio"
	"github.com/trivetdb/trivet/node/server/internal/operator"
	"github.com/trivetdb/trivet/resp"
	"github.com/trivetdb/trivet/transport"
)

// A session serves one connection in one goroutine. Other goroutines may call kill, leave,
// retire, endFor and Push, and use what is atomic or has a lock of its own. Most fields are
// parts with a name, each with its own rule of who may use it.
type session struct {
	srv *Server
	id  int64
	link
	origin
	who    identity // what the client has set of its connection
	grants grants   // what its user may do
	gauges gauges   // what CLIENT LIST shows besides

	call      currentCall // the command at hand
	holds     holdings
	reads     reads
	writes    writes
	tx        transaction
	replies   replyMode
	pipelined int64    // commands since the last read of the connection
	popped    []uint64 // numbers of pops that the next reply answers
	sender    sender
	feeds     feeds                   // what is pushed to the client
	blocked   atomic.Pointer[blocked] // nil while the client does not wait
	admin     *operator.Session       // nil before its first command of that package
	end       ending
}

// A link is the connection to the client.
type link struct {
	conn   net.Conn
	ctx    context.Context      // ends with the connection
	acting backend.ActorContext // what ctx points to
	cancel context.CancelFunc
	reader *resp.Reader
	ahead  netio.ReadAhead // what reader reads before it reads from conn
	out    *netio.Output
	usage  *budget.Account
	addr   string // see address
}

// address returns the client's address. It is for the session alone.
func (l *link) address() string {
	if l.addr == "" {
		l.addr = l.conn.RemoteAddr().String()
	}
	return l.addr
}

// An origin says who the client is to the server.
type origin struct {
	classic  bool // came by a classic port
	simple   bool // a classic client that speaks simpledb's dialect
	operator bool // came by the socket in the data directory: no limit on clients applies
	visitor  bool // came by HTTP; see Visitor
	proxy    bool // stands for a client of another member, and has no link; see Server.Answer

	newcomer *list.Element // in conns.newcomers, nil for none; guarded by conns.mu
	isNew    bool          // the session's own copy of newcomer != nil; it may be outdated
}

// An ending says that the session is to end, and how. Quit and linger are the session's own.
// Others set what is atomic.
type ending struct {
	quit     bool        // once the command at hand is answered
	linger   bool        // the client may not have read all replies; see netio.Linger
	leaving  atomic.Bool // once everything that was read is answered; see leave
	changing atomic.Bool // the client has asked for a change of users
	retired  atomic.Bool // once that is answered; see retire
	over     atomic.Bool // no more requests are read
}

// A currentCall is what there is to know of the command at hand.
type currentCall struct {
	kept   [][]byte      // copies of its arguments, made before the session read on; nil for none
	waited time.Duration // time spent waiting on purpose, which is not slowness
	fault  error         // of a local command without a reply: ErrNoLeader, or what ends the session
	inExec bool          // it is one of EXEC's, and must not wait
}

// An identity is what a client has set of its connection. The session alone changes it, by
// set; other goroutines read it under the lock.
type identity struct {
	mu           sync.Mutex
	dialect      resp.Dialect
	db           int
	user         string
	authed       bool
	linearizable bool
	leaderAware  bool // CLUSTER has told it the topology
	name         string
	libName      string
	libVer       string
	capa         string // letters, by CLIENT CAPA
	born         time.Time
}

// now is time.Now for measuring durations, at half the cost: it reads the monotonic clock alone.
func (who *identity) now() time.Time { return who.born.Add(time.Since(who.born)) }

// set changes the identity. It is for the session alone.
func (who *identity) set(change func(*identity)) {
	who.mu.Lock()
	defer who.mu.Unlock()
	change(who)
}

// userAndDialect is for any goroutine.
func (who *identity) userAndDialect() (user string, d resp.Dialect) {
	who.mu.Lock()
	defer who.mu.Unlock()
	return who.user, who.dialect
}

// newSession returns a session that has read nothing yet. Its client is a newcomer and may
// only send small requests.
func newSession(srv *Server, conn net.Conn, classic bool) *session {
	s := &session{srv: srv, id: srv.conns.lastID.Add(1)}
	s.conn, s.usage = conn, srv.usage.NewAccount()
	s.acting.Context, s.cancel = context.WithCancel(srv.ctx)
	s.ctx = &s.acting // outermost, since every write looks for it
	s.reader = resp.NewReader(source{s}, resp.DefaultLimits)
	s.reader.Admit(s.admitRequest)
	s.out = netio.NewOutput(netio.Config{
		Conn: conn, Try: transport.TryWriter(conn), Unacked: func() (int, error) { return transport.Unacked(conn) },
		Timeout: srv.opts.WriteTimeout, Abort: s.kill, Account: s.usage, Untracked: srv.warnUntracked, Patient: s.patient,
		Bytes: &srv.counts.Out, Writes: &srv.counts.Writes, TimedOut: &srv.counts.Silent,
	})
	_, local := conn.RemoteAddr().(*net.UnixAddr)
	s.origin = origin{classic: classic, simple: classic && srv.opts.SimpleDB, operator: local, isNew: true}
	s.sender = sender{srv: srv, host: hostOfConn(conn), barred: s.simple}
	s.who.born = time.Now()
	s.who.user = acl.Default
	s.actAs(acl.Default)
	s.who.linearizable = srv.opts.Linearizable
	switch {
	case s.simple:
		s.who.dialect = resp.SimpleDB
		s.reader.Speak(resp.SimpleDB)
		s.who.linearizable = true // its clients know one server, not a cluster
	case classic:
		s.who.dialect = resp.Classic
	}
	s.trust(false)
	if v, inside := conn.(visit); inside {
		s.welcome(v.Visitor)
	}
	s.gauges.active.Store(s.who.born.UnixMilli())
	s.gauges.redirect.Store(-1)
	return s
}

// kill closes the connection at once. It skips TLS's goodbye, as that waits for the client
// to read.
func (l *link) kill() {
	l.cancel()
	l.out.Close()
}

// run serves the connection until it ends. A command that panics ends its client's
// connection, not the node.
func (s *session) run() {
	defer s.release()
	if s.handshake() != nil {
		return
	}
	if fail := s.protection(); fail.IsError() {
		s.srv.counts.Rejected.Add(1)
		s.out.Push(fail, s.who.dialect)
		s.end.linger = true
		s.sendRest()
		return
	}
	s.admit() // not earlier: from now on changes of users reach the session
	defer func() {
		if p := recover(); p != nil {
			s.srv.log.Error("a command panicked, so its client is disconnected: please report this bug", "panic", p, "stack", string(debug.Stack()))
		}
	}()
	err := s.serve()
	s.end.over.Store(true)
	var broken resp.ProtocolError
	if errors.As(err, &broken) {
		if err = s.refuse(s.srv.table.Unknown, resp.Err(broken.Text)); err == nil {
			err = errQuit
		}
	}
	if errors.Is(err, errQuit) || errors.Is(err, ErrUnknown) {
		s.end.linger = true
	}
	s.sendRest()
}

// serve handles requests until one of them, or the connection, ends the session.
func (s *session) serve() error {
	next := s.nextCommand
	switch {
	case s.simple:
		next = s.nextSimple
	case s.classic:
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

// sendRest sends the replies that are left, before the connection closes.
func (s *session) sendRest() {
	if s.out.Flush() == nil && s.out.Drain() == nil && s.end.linger {
		s.out.CloseWrite()
		netio.Linger(s.conn)
	}
}

// release gives back what the session holds, and closes the connection.
func (s *session) release() {
	if s.admin != nil {
		s.admin.Close()
	}
	s.sender.leave()
	s.leaveMonitors()
	s.srv.tracked.Stop(&s.feeds.tracking)
	s.leaveChannels()
	s.leaveReads()
	if s.out.Keeps() { // a large pop, which takes from what the state protects until it is back
		defer s.srv.pops.AfterReturns(func() { s.usage.End() })
	} else {
		s.usage.End()
	}
	s.holds.upload.end()
	s.tx.end()
	s.out.Settle(func() bool { return s.ctx.Err() != nil || s.ending() })
	s.srv.pops.End(s.out)
	s.cancel()
	s.conn.Close()
}

// handshakeTime is how long a client may take for the TLS handshake.
const handshakeTime = 10 * time.Second

// handshake does the TLS handshake, if the listener speaks TLS. A failure is counted,
// unless the client said nothing at all: that may be a probe of the port.
func (s *session) handshake() error {
	conn, ok := s.conn.(interface{ HandshakeContext(context.Context) error })
	if !ok {
		return nil
	}
	ctx, cancel := context.WithTimeout(s.ctx, handshakeTime)
	defer cancel()
	err := conn.HandshakeContext(ctx)
	if err != nil && !errors.Is(err, io.EOF) && s.ctx.Err() == nil {
		s.srv.counts.Handshakes.Add(1)
		s.srv.log.Debug("no TLS with a client", "client", s.conn.RemoteAddr(), "err", err)
	}
	return err
}

package transport

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"sync"
	"sync/atomic"
	"time"
)

// Options tune a [Mux]. The zero value works.
type Options struct {
	// Cluster returns the identity of the cluster, up to 255 bytes, which is sent at each
	// dial. Default: empty.
	Cluster func() string
	// Admit decides whether a peer may connect, by the kind of connection ([KindRaft], [KindAppends] or
	// [KindCall]), the peer's cluster, and the identity of the node that it wants to reach,
	// empty for any. The text of the error is sent to the peer. Default: all may.
	Admit func(kind byte, cluster, node string) error
	// Introduce describes this node to its peers. Default: the zero value.
	Introduce func() Introduction
	// Recognize decides like Admit, and after it, by what the peer says about itself. That is nil
	// for a version without introductions, which it also decides whether to dial. Default: all may connect.
	Recognize func(from *Introduction) error
	// Reached is told who has answered a dial, even if that peer then refuses it. Default: nobody is.
	Reached func(Introduction)
	// TLS authenticates all connections with certificates, both ways. Default: none.
	TLS *Certificates
	// Secrets are the cluster's, at least one. Peers must prove that they know one of them,
	// and connections with a proof are encrypted.
	// Default: nil, no proofs.
	Secrets *Secrets
	// Unproved also admits, and dials, peers without a proof, for an upgrade from a version
	// that has none. A peer with a wrong secret is still refused.
	Unproved bool
	// Self reports whether an address that a peer dialed is this node's. Default: it is.
	Self func(addr string) bool
	// Route returns where to dial a node that is wanted at addr, or why it must not be dialed. The
	// node is "" for calls. Default: at addr.
	Route func(addr, node string) (string, error)
	// Quick reports whether the handler answers a request without waiting for anything. It then
	// runs in the goroutine that reads the connection. Default: it does not.
	Quick func(req []byte) bool
	// Logger logs refused connections. Default: none.
	Logger *slog.Logger

	HelloTimeout time.Duration // for the proof and hello of an accepted connection; default 3 s
	DialTimeout  time.Duration // for a dial with its hello; default 2 s
	PingEvery    time.Duration // interval of pings on a call connection; default 1 s
	DeadAfter    time.Duration // silence after which a call connection is broken; default 3 s
	MaxHandlers  int           // concurrent calls per connection, after which reading pauses; default 4096
	MaxStrangers int           // accepted connections before the end of their hello; default 64
}

func (o *Options) setDefaults() error {
	if o.Cluster == nil {
		o.Cluster = func() string { return "" }
	}
	if o.Admit == nil {
		o.Admit = func(_ byte, _, _ string) error { return nil }
	}
	if o.Introduce == nil {
		o.Introduce = func() Introduction { return Introduction{} }
	}
	if o.Recognize == nil {
		o.Recognize = func(*Introduction) error { return nil }
	}
	if o.Reached == nil {
		o.Reached = func(Introduction) {}
	}
	if o.Route == nil {
		o.Route = func(addr, _ string) (string, error) { return addr, nil }
	}
	if o.Self == nil {
		o.Self = func(string) bool { return true }
	}
	if o.Quick == nil {
		o.Quick = func([]byte) bool { return false }
	}
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}
	o.HelloTimeout = cmp.Or(o.HelloTimeout, 3*time.Second)
	o.DialTimeout = cmp.Or(o.DialTimeout, 2*time.Second)
	o.PingEvery = cmp.Or(o.PingEvery, time.Second)
	o.DeadAfter = cmp.Or(o.DeadAfter, 3*time.Second)
	if min(o.HelloTimeout, o.DialTimeout, o.PingEvery, o.DeadAfter) < 0 {
		return errors.New("negative duration")
	}
	if o.DeadAfter <= o.PingEvery {
		return fmt.Errorf("DeadAfter %v must exceed PingEvery %v", o.DeadAfter, o.PingEvery)
	}
	o.MaxHandlers = cmp.Or(o.MaxHandlers, 4096)
	o.MaxStrangers = cmp.Or(o.MaxStrangers, 64)
	if o.MaxHandlers < 0 || o.MaxStrangers < 0 {
		return errors.New("negative MaxHandlers or MaxStrangers")
	}
	return nil
}

// A Mux owns a node's port for peers and all call connections. All methods may be called
// concurrently. An accepted connection passes three stages: a stranger until its hello is
// checked, then raft's, which the mux hands over for good, or one of calls, which the mux
// serves until it breaks.
type Mux struct {
	network  Network
	opts     Options
	listener net.Listener
	streams  map[byte]*raftListener // by kind
	ctx      context.Context        // ends with Close
	cancel   context.CancelFunc
	tasks    sync.WaitGroup // all goroutines of the mux

	anonymous *tls.Config // for dialers that ask for TLS without certificates
	strangers *Strangers
	lines     throttle      // of log lines
	unproved  atomic.Uint64 // see Unproved
	refused   atomic.Uint64 // see Refused

	serving sync.Once
	served  chan struct{} // closed once handler is set
	handler Handler

	mu     sync.Mutex // guards what follows
	closed bool
	links  map[string]*Link
}

// Listen listens on addr and starts to accept. Call connections wait for [Mux.Serve], raft's
// for an Accept on [Mux.Raft].
func Listen(network Network, addr string, opts Options) (*Mux, error) {
	if err := opts.setDefaults(); err != nil {
		return nil, fmt.Errorf("transport options: %w", err)
	}
	anonymous, err := newAnonymousServer()
	if err != nil {
		return nil, err
	}
	ln, err := network.Listen(addr)
	if err != nil {
		return nil, fmt.Errorf("listen for peers: %w", err)
	}
	m := &Mux{
		network:  network,
		opts:     opts,
		listener: ln,
		streams:  map[byte]*raftListener{KindRaft: newRaftListener(ln.Addr()), KindAppends: newRaftListener(ln.Addr())},
		served:   make(chan struct{}),
		links:    make(map[string]*Link),

		anonymous: anonymous,
		strangers: NewStrangers(opts.MaxStrangers),
	}
	m.ctx, m.cancel = context.WithCancel(context.Background())
	m.spawn(m.accept)
	return m, nil
}

// Addr is the address that the mux listens on.
func (m *Mux) Addr() net.Addr { return m.listener.Addr() }

// Unproved returns how many peers were admitted without a proof although this node has a
// secret, see [Options].
func (m *Mux) Unproved() uint64 { return m.unproved.Load() }

// Refused returns how many accepted connections were refused.
func (m *Mux) Refused() uint64 { return m.refused.Load() }

// Raft returns the listener of raft's connections. Closing it does not affect calls.
func (m *Mux) Raft() net.Listener { return m.streams[KindRaft] }

// Appends is like Raft, for the connections of [Mux.DialAppends].
func (m *Mux) Appends() net.Listener { return m.streams[KindAppends] }

// Serve sets the handler of calls. Later calls of Serve have no effect. Until the first one
// peers wait, up to HelloTimeout.
func (m *Mux) Serve(h Handler) {
	m.serving.Do(func() {
		m.handler = h
		close(m.served)
	})
}

// DialRaft connects to the raft listener of the mux at addr. node is the identity of the node
// that must be there, or empty for any. The caller owns the connection, which stays open when
// the mux closes. A refusal is a [*RefusedError].
func (m *Mux) DialRaft(ctx context.Context, addr, node string) (net.Conn, error) {
	return m.dial(ctx, KindRaft, addr, node)
}

// DialAppends is like DialRaft, for the listener [Mux.Appends]. A version without that hangs up.
func (m *Mux) DialAppends(ctx context.Context, addr, node string) (net.Conn, error) {
	return m.dial(ctx, KindAppends, addr, node)
}

// Link returns the link to addr, the same each time. It does not dial. Links are never
// removed: there are as many as addresses of nodes.
func (m *Mux) Link(addr string) *Link {
	m.mu.Lock()
	defer m.mu.Unlock()
	l := m.links[addr]
	if l == nil {
		l = &Link{mux: m, addr: addr}
		m.links[addr] = l
	}
	return l
}

// Close stops listening, closes all call connections and waits for all handlers, so a handler
// must not call it. It leaves raft's connections open.
func (m *Mux) Close() error {
	m.mu.Lock()
	first := !m.closed
	m.closed = true
	m.mu.Unlock()
	if !first {
		m.tasks.Wait()
		return nil
	}
	m.cancel()
	for _, l := range m.streams {
		l.Close()
	}
	err := m.listener.Close()
	m.tasks.Wait()
	return err
}

// spawn runs f in a goroutine that Close waits for. After Close it returns false instead.
func (m *Mux) spawn(f func()) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.closed {
		return false
	}
	m.tasks.Go(f)
	return true
}

// accept runs until Close. An error of the listener does not end it: a node that accepts no
// peers would be lost to its cluster.
func (m *Mux) accept() {
	for {
		conn, err := m.listener.Accept()
		if err == nil {
			if !m.spawn(func() { m.receive(conn) }) {
				conn.Close()
			}
			continue
		}
		if m.ctx.Err() != nil {
			return
		}
		// Usually too many open files, which passes.
		m.opts.Logger.Warn("cannot accept a connection from a peer; trying again", "err", err)
		select {
		case <-m.ctx.Done():
			return
		case <-time.After(50 * time.Millisecond):
		}
	}
}

// receive runs an accepted connection: the hello, and then raft or calls. Once raft has a
// connection, Close must leave it alone; stop reports whether it has.
func (m *Mux) receive(raw net.Conn) {
	stop := context.AfterFunc(m.ctx, func() { raw.Close() })
	defer stop()
	raw.SetDeadline(time.Now().Add(m.opts.HelloTimeout))
	m.strangers.Enter(raw)
	conn, kind, err := m.welcome(raw)
	m.strangers.Leave(raw)
	end := func() {
		raw.Close()
		m.opts.Secrets.forget(raw)
	}
	if err != nil {
		end()
		if !errors.Is(err, errSilent) && m.ctx.Err() == nil {
			m.refused.Add(1)
			m.complain("rejected a connection to the peer port", raw.RemoteAddr().String(), err)
		}
		return
	}
	raw.SetDeadline(time.Time{})
	timer := time.NewTimer(m.opts.HelloTimeout)
	defer timer.Stop()
	if l := m.streams[kind]; l != nil {
		if !stop() || !l.deliver(conn, timer.C) {
			end()
		}
		return
	}
	select {
	case <-m.served:
		m.serveCalls(conn, m.handler)
	case <-timer.C:
	case <-m.ctx.Done():
	}
	end()
}

// complain logs a fault of a peer, a limited number of times per second.
func (m *Mux) complain(what, peer string, err error) {
	if ok, left := m.lines.pass(time.Now()); ok {
		m.opts.Logger.Warn(what, "peer", peer, "err", err, "left_out", left)
	}
}

// A raftListener returns raft's connections after their hello.
type raftListener struct {
	addr  net.Addr
	conns chan net.Conn
	done  chan struct{}
	once  sync.Once
}

func newRaftListener(addr net.Addr) *raftListener {
	return &raftListener{addr: addr, conns: make(chan net.Conn), done: make(chan struct{})}
}

// deliver hands conn to an Accept. It reports false if none comes before give fires.
func (l *raftListener) deliver(conn net.Conn, give <-chan time.Time) bool {
	select {
	case l.conns <- conn:
		return true
	case <-l.done:
	case <-give:
	}
	return false
}

func (l *raftListener) Accept() (net.Conn, error) {
	select {
	case conn := <-l.conns:
		return conn, nil
	case <-l.done:
		return nil, net.ErrClosed
	}
}

func (l *raftListener) Close() error {
	l.once.Do(func() { close(l.done) })
	return nil
}

func (l *raftListener) Addr() net.Addr { return l.addr }

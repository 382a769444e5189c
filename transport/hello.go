package transport

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"time"
)

// The first byte of a connection.
const (
	KindRaft    byte = 'R' // a stream that belongs to raft
	KindAppends byte = 'A' // a stream for raft's AppendEntries alone
	KindCall    byte = 'C' // frames of calls and replies
)

// What the acceptor answers to a hello.
const (
	helloAdmitted  byte = 0
	helloRefused   byte = 1 // a length byte and the reason follow
	helloChallenge byte = 2 // answer to a proof: the acceptor's nonce follows
	helloProved    byte = 3 // answer to a proof: the acceptor's own proof follows
	helloNoSecret  byte = 4 // answer to a proof: the acceptor has no secret
)

// maxText is the longest identity or reason, as the length is one byte.
const maxText = 255

// A RefusedError says that the peer runs and refuses this node, for example because it belongs
// to another cluster.
type RefusedError struct{ Reason string }

func (e *RefusedError) Error() string { return "refused by peer: " + e.Reason }

// dial connects to addr and says hello. node is the identity of the node that must be there, or
// empty for any. It tries one secret after another, each on a new connection. If proofs are
// optional, it tries last without one: a version that knows no proofs hangs up on ours, and a peer
// in mixed mode rejects a derived secret.
func (m *Mux) dial(ctx context.Context, kind byte, addr, node string) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, m.opts.DialTimeout)
	defer cancel()
	defer context.AfterFunc(m.ctx, cancel)()
	ring := m.opts.Secrets.current()
	h := hello{kind: kind, addr: addr, node: node, optional: m.opts.Unproved || ring.optional}
	var conn net.Conn
	var err error
	for _, h.key = range ring.keys {
		if conn, err = m.dialOnce(ctx, h); !errors.Is(err, errNotTaken) && !errors.Is(err, errNoSecret) {
			break
		}
	}
	if len(ring.keys) == 0 || h.optional && errors.Is(err, errHungUp) || ring.optional && errors.Is(err, errNotTaken) {
		h.key = nil
		conn, err = m.dialOnce(ctx, h)
	}
	if unproved := (*ProofError)(nil); errors.As(err, &unproved) {
		m.complain("cannot connect to a peer", addr, err)
	}
	return conn, err
}

// Probe returns nil if the port at addr accepts connections. The kernel does that even while the
// process is paused. Nothing is sent, so the peer neither logs nor counts the connection.
func (m *Mux) Probe(ctx context.Context, addr string) error {
	conn, err := m.network.Dial(ctx, addr)
	if err != nil {
		return fmt.Errorf("dial %s: %w", addr, err)
	}
	return conn.Close()
}

// A hello is what a dialer says first.
type hello struct {
	kind       byte
	addr, node string // see dial
	key        []byte // of the proof that comes first; nil for none
	optional   bool   // whether to go on if the peer shares no secret
}

// dialOnce makes one connection and greets on it. It leaves no deadline behind, since raft
// sets its own.
func (m *Mux) dialOnce(ctx context.Context, h hello) (net.Conn, error) {
	if m.ctx.Err() != nil {
		return nil, fmt.Errorf("dial %s: %w", h.addr, net.ErrClosed)
	}
	raw, err := m.network.Dial(ctx, h.addr)
	if err != nil {
		return nil, fmt.Errorf("dial %s: %w", h.addr, err)
	}
	// When ctx ends, reads and writes fail by a deadline in the past.
	stop := context.AfterFunc(ctx, func() { raw.SetDeadline(time.Unix(1, 0)) })
	conn, err := m.greet(ctx, raw, h)
	if !stop() && err == nil {
		err = ctx.Err()
	}
	if err != nil {
		raw.Close()
		if ctx.Err() != nil {
			err = ctx.Err() // the deadline error would hide it
		}
		return nil, fmt.Errorf("greet %s: %w", h.addr, err)
	}
	return conn, nil
}

// greet is the dialer's side of TLS, proof and hello, in this order. It returns the
// connection to go on with, which is the TLS session if there is one.
func (m *Mux) greet(ctx context.Context, conn net.Conn, h hello) (net.Conn, error) {
	if m.opts.TLS != nil {
		host, _, err := net.SplitHostPort(h.addr)
		if err != nil {
			return nil, err
		}
		session := tls.Client(conn, m.opts.TLS.ClientConfig(host))
		if err := session.HandshakeContext(ctx); err != nil {
			return nil, err
		}
		conn = session
	}
	if h.key != nil {
		err := prove(conn, h.addr, h.key)
		if err != nil && !(h.optional && errors.Is(err, errNoSecret)) {
			return nil, err
		}
	}
	said := []byte{h.kind}
	for _, text := range []string{m.opts.Cluster(), h.node} {
		if len(text) > maxText {
			return nil, fmt.Errorf("identity of %d bytes exceeds %d", len(text), maxText)
		}
		said = append(append(said, byte(len(text))), text...)
	}
	if _, err := conn.Write(said); err != nil {
		return nil, err
	}
	return conn, readStatus(conn, helloAdmitted)
}

// readStatus reads the acceptor's answer, and returns nil if it is the wanted one.
func readStatus(conn net.Conn, want byte) error {
	var status [1]byte
	if _, err := io.ReadFull(conn, status[:]); err != nil {
		return err
	}
	switch status[0] {
	case want:
		return nil
	case helloRefused:
		reason, err := readText(conn)
		if err != nil {
			return err
		}
		return &RefusedError{Reason: reason}
	case helloNoSecret:
		return errNoSecret
	}
	return fmt.Errorf("unknown handshake reply %d; check that the address is a trivet peer port", status[0])
}

// refuse sends the reason to the dialer and returns it. Closing a connection with unread bytes
// would reset it before the dialer has read the reason, so it reads what may still come.
func refuse(conn net.Conn, why error) error {
	reason := why.Error()
	reason = reason[:min(len(reason), maxText)]
	if _, err := conn.Write(append([]byte{helloRefused, byte(len(reason))}, reason...)); err == nil {
		io.CopyN(io.Discard, conn, 4*maxText)
	}
	return why
}

// errSilent is for connections that end without a byte, such as the probes of load balancers
// and kubelets. They are not logged.
var errSilent = errors.New("no hello")

// welcome is the acceptor's side of the hello. The caller has set a deadline. It returns the
// connection to go on with, and its kind.
func (m *Mux) welcome(raw net.Conn) (net.Conn, byte, error) {
	conn := raw
	if m.opts.TLS != nil {
		session := tls.Server(conn, m.opts.TLS.ServerConfig())
		if err := session.HandshakeContext(m.ctx); err != nil {
			if errors.Is(err, io.EOF) {
				err = errSilent
			}
			return nil, 0, err
		}
		conn = session
	}
	kind, proved, err := m.firstByte(conn)
	if err != nil {
		return nil, 0, err
	}
	switch {
	case proved, m.opts.Secrets == nil:
	case m.opts.Unproved:
		m.unproved.Add(1)
	case !m.opts.Secrets.tolerate(raw):
		return nil, 0, refuse(conn, m.opts.Secrets.current().refusal(errNoProof))
	case kind != KindCall:
		conn = toleratedConn{conn, func() { m.opts.Secrets.forget(raw) }}
	}
	cluster, err := readText(conn)
	if err != nil {
		return nil, 0, err
	}
	node, err := readText(conn)
	if err != nil {
		return nil, 0, err
	}
	if err := m.opts.Admit(kind, cluster, node); err != nil {
		return nil, 0, fmt.Errorf("not admitted: %w", refuse(conn, err))
	}
	_, err = conn.Write([]byte{helloAdmitted})
	return conn, kind, err
}

// firstByte returns the kind of the connection, and whether a valid proof came before it.
func (m *Mux) firstByte(conn net.Conn) (_ byte, proved bool, err error) {
	var kind [1]byte
	if _, err := io.ReadFull(conn, kind[:]); err != nil {
		return 0, false, errSilent
	}
	if kind[0] == kindProof {
		if proved, err = m.checkProof(conn); err != nil {
			return 0, false, err
		}
		if _, err := io.ReadFull(conn, kind[:]); err != nil {
			return 0, false, err
		}
	}
	if m.streams[kind[0]] == nil && kind[0] != KindCall {
		return 0, false, fmt.Errorf("unknown first byte %#x: not a trivet peer, or its TLS setting differs", kind[0])
	}
	return kind[0], proved, nil
}

// readText reads a length byte and as many bytes, without a buffer: the bytes after them may
// be raft's.
func readText(r io.Reader) (string, error) {
	var buf [1 + maxText]byte
	if _, err := io.ReadFull(r, buf[:1]); err != nil {
		return "", err
	}
	text := buf[1 : 1+int(buf[0])]
	if _, err := io.ReadFull(r, text); err != nil {
		return "", err
	}
	return string(text), nil
}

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
	helloAccepted  byte = 5 // answer to an offer
)

// maxText is the longest identity or reason, as the length is one byte.
const maxText = 255

// A RefusedError says that the peer runs and refuses this node, for example because it belongs
// to another cluster.
type RefusedError struct{ Reason string }

func (e *RefusedError) Error() string { return "refused by peer: " + e.Reason }

// dial connects to a node where [Options.Route] says. node is the identity of the node that must be
// there, or empty for any.
func (m *Mux) dial(ctx context.Context, kind byte, addr, node string) (net.Conn, error) {
	addr, err := m.opts.Route(addr, node)
	if err != nil {
		return nil, err
	}
	return m.connect(ctx, hello{kind: kind, addr: addr, node: node, cluster: m.opts.Cluster(), self: m.opts.Introduce(), reached: m.opts.Reached})
}

// connect says hello. It tries one secret after another, each on a new connection. If proofs are
// optional, it tries last without one, since a peer in mixed mode rejects a derived secret. Release
// f45931dc asks a dialer without a secret for a proof, and may yet admit one that makes no offer.
func (m *Mux) connect(ctx context.Context, h hello) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, m.opts.DialTimeout)
	defer cancel()
	defer context.AfterFunc(m.ctx, cancel)()
	ring := m.opts.Secrets.current()
	h.optional = m.opts.Unproved || ring.optional
	var conn net.Conn
	var err error
	for _, h.key = range ring.keys {
		if conn, err = m.dialOnce(ctx, h); !errors.Is(err, errNotTaken) && !errors.Is(err, errNoSecret) {
			break
		}
	}
	if len(ring.keys) == 0 || ring.optional && errors.Is(err, errNotTaken) {
		h.key = nil
		conn, err = m.dialOnce(ctx, h)
	}
	if errors.Is(err, errNeedsProof) {
		h.bare = true
		conn, err = m.dialOnce(ctx, h)
	}
	if unproved := (*ProofError)(nil); errors.As(err, &unproved) {
		m.complain("cannot connect to a peer", h.addr, err)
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
	cluster    string
	self       Introduction
	reached    func(Introduction) // gets the peer's
	key        []byte             // of the proof; nil for none
	optional   bool               // whether to go on if the peer shares no secret
	bare       bool               // with neither offer nor proof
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
	conn, err := m.greet(raw, h)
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

// greet is the dialer's side of TLS, offer, proof and hello. It returns the connection to go on
// with, which is the TLS session if there is one.
func (m *Mux) greet(conn net.Conn, h hello) (net.Conn, error) {
	if m.opts.TLS != nil {
		host, _, err := net.SplitHostPort(h.addr)
		if err != nil {
			return nil, err
		}
		s := newSession(tls.Client, conn, m.opts.TLS.ClientConfig(host))
		if err := s.Handshake(); err != nil {
			return nil, err
		}
		conn = s
	}
	for _, text := range []string{h.addr, h.cluster, h.node} {
		if len(text) > maxText {
			return nil, fmt.Errorf("identity or address of %d bytes exceeds %d", len(text), maxText)
		}
	}
	if !h.bare {
		offer := newOffer(h.key != nil && m.opts.TLS == nil)
		err := proveByNonces(conn, h.addr, h.key, offer)
		if errors.Is(err, errAccepted) {
			return h.introduce(conn, offer)
		}
		if h.fails(err) {
			return nil, err
		}
	}
	if err := m.opts.Recognize(nil); err != nil {
		m.complain("cannot connect to a peer", h.addr, err)
		return nil, err
	}
	if _, err := conn.Write(h.appendTo(nil)); err != nil {
		return nil, err
	}
	return conn, readStatus(conn, helloAdmitted)
}

// introduce goes on after the peer has accepted the offer. Proof, hello and introduction take one round
// trip together, since an election may be waiting for the connection.
func (h hello) introduce(conn net.Conn, offer nonce) (net.Conn, error) {
	if offer.encrypts() {
		s := anonymousClient(conn)
		if err := s.Handshake(); err != nil {
			return nil, err
		}
		conn = s
	}
	binding, err := bindingOf(conn)
	if err != nil {
		return nil, err
	}
	t := talk{addr: h.addr, binding: binding}
	var said []byte
	if h.key != nil {
		said = t.appendClaim([]byte{kindProof}, h.key)
	}
	if _, err := conn.Write(h.self.appendTo(h.appendTo(said))); err != nil {
		return nil, err
	}
	if h.key != nil {
		if err := t.checkAnswer(conn, h.key); h.fails(err) {
			return nil, err
		}
	}
	if err := readStatus(conn, helloAccepted); err != nil {
		return nil, err
	}
	peer, err := readIntroduction(conn)
	if err != nil {
		return nil, err
	}
	h.reached(peer)
	return conn, readStatus(conn, helloAdmitted)
}

// fails reports whether the outcome of a proof ends the connection.
func (h hello) fails(err error) bool {
	return err != nil && !(h.optional && errors.Is(err, errNoSecret))
}

func (h hello) appendTo(b []byte) []byte {
	b = append(b, h.kind)
	for _, text := range []string{h.cluster, h.node} {
		b = append(append(b, byte(len(text))), text...)
	}
	return b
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
	case helloAccepted:
		return errAccepted
	}
	return fmt.Errorf("unknown handshake reply %d; check that the address is a trivet peer port", status[0])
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

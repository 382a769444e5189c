package transport

import (
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
)

// refuse sends the reason to the dialer and returns it. Closing a connection with unread bytes
// would reset it before the dialer has read the reason, so it reads what may still come.
func refuse(conn net.Conn, why error) error {
	reason := why.Error()
	reason = reason[:min(len(reason), maxText)]
	if _, err := conn.Write(append([]byte{helloRefused, byte(len(reason))}, reason...)); err == nil {
		io.CopyN(io.Discard, conn, 4*maxText+maxIntroduction)
	}
	return why
}

// errSilent is for connections that end without a byte, such as the probes of load balancers
// and kubelets. They are not logged.
var errSilent = errors.New("no hello")

// An arrival is an accepted connection, with what is known of it before the hello.
type arrival struct {
	conn    net.Conn // the TLS session, if there is one
	kind    byte
	offered bool // so the dialer will introduce itself
	proved  bool
}

// welcome is the acceptor's side of the hello. The caller has set a deadline. It returns the
// connection to go on with, and its kind.
func (m *Mux) welcome(raw net.Conn) (net.Conn, byte, error) {
	a := arrival{conn: raw}
	if m.opts.TLS != nil {
		if err := a.encrypt(m.opts.TLS.ServerConfig()); errors.Is(err, io.EOF) {
			return nil, 0, errSilent
		} else if err != nil {
			return nil, 0, err
		}
	}
	if err := m.authenticate(&a); err != nil {
		return nil, 0, err
	}
	switch {
	case a.proved, m.opts.Secrets == nil:
	case m.opts.Unproved:
		m.unproved.Add(1)
	case !m.opts.Secrets.tolerate(raw):
		return nil, 0, refuse(a.conn, m.opts.Secrets.current().refusal(errNoProof))
	case a.kind != KindCall:
		a.conn = toleratedConn{a.conn, func() { m.opts.Secrets.forget(raw) }}
	}
	return a.conn, a.kind, m.answerHello(a)
}

func (a *arrival) encrypt(config *tls.Config) error {
	s := newSession(tls.Server, a.conn, config)
	a.conn = s
	return s.Handshake()
}

// authenticate answers the offer and the proof, where the dialer makes them, and reads the kind of
// the connection.
func (m *Mux) authenticate(a *arrival) (err error) {
	a.kind, err = readByte(a.conn)
	if err != nil {
		return errSilent
	}
	if a.kind == kindProof {
		if err := m.answerStart(a); err != nil {
			return err
		}
	}
	if m.streams[a.kind] == nil && a.kind != KindCall {
		return fmt.Errorf("unknown first byte %#x: not a trivet peer, or its TLS setting differs", a.kind)
	}
	return nil
}

// answerStart goes on after a first byte kindProof, until it has read the kind.
func (m *Mux) answerStart(a *arrival) error {
	start, err := readProofStart(a.conn)
	if err != nil {
		return err
	}
	a.offered = start.isOffer()
	if a.offered {
		if err := m.acceptOffer(a, start); err != nil || a.kind != kindProof {
			return err
		}
		a.proved, err = m.checkProof(a.conn, talk{})
	} else {
		a.proved, err = m.challenge(a.conn, start)
	}
	if err != nil {
		return err
	}
	a.kind, err = readByte(a.conn)
	return err
}

// acceptOffer starts TLS if the offer asks for it, and reads the next byte.
func (m *Mux) acceptOffer(a *arrival, offer nonce) (err error) {
	if _, err := a.conn.Write([]byte{helloAccepted}); err != nil {
		return err
	}
	if offer.encrypts() {
		if err := a.encrypt(m.anonymous); err != nil {
			return err
		}
	}
	a.kind, err = readByte(a.conn)
	return err
}

// answerHello reads the rest of the hello, exchanges introductions, and admits or refuses the dialer.
func (m *Mux) answerHello(a arrival) error {
	cluster, err := readText(a.conn)
	if err != nil {
		return err
	}
	node, err := readText(a.conn)
	if err != nil {
		return err
	}
	var from *Introduction
	if a.offered {
		said, err := readIntroduction(a.conn)
		if err != nil {
			return err
		}
		from = &said
		if _, err := a.conn.Write(m.opts.Introduce().appendTo([]byte{helloAccepted})); err != nil {
			return err
		}
	}
	err = m.opts.Admit(a.kind, cluster, node)
	if err == nil {
		err = m.opts.Recognize(from)
	}
	if err != nil {
		return fmt.Errorf("not admitted: %w", refuse(a.conn, err))
	}
	_, err = a.conn.Write([]byte{helloAdmitted})
	return err
}

func readByte(r io.Reader) (byte, error) {
	var b [1]byte
	_, err := io.ReadFull(r, b[:])
	return b[0], err
}

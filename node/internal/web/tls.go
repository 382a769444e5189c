package web

import (
	"bytes"
	"crypto/tls"
	"io"
	"net"
	"sync"
	"time"
)

// AllowTLS returns a listener that also takes TLS: a connection's first byte tells which it
// is. So browsers can be safe, while probes and Prometheus need no certificate.
func AllowTLS(l net.Listener, config *tls.Config) net.Listener {
	e := &either{Listener: l, config: config, conns: make(chan net.Conn), errs: make(chan error), closed: make(chan struct{})}
	go e.accept()
	return e
}

type either struct {
	net.Listener
	config *tls.Config
	conns  chan net.Conn
	errs   chan error
	closed chan struct{}
	once   sync.Once
}

// Accept implements net.Listener.
func (e *either) Accept() (net.Conn, error) {
	select {
	case conn := <-e.conns:
		return conn, nil
	case err := <-e.errs:
		return nil, err
	case <-e.closed:
		return nil, net.ErrClosed
	}
}

// Close implements net.Listener.
func (e *either) Close() error {
	e.once.Do(func() { close(e.closed) })
	return e.Listener.Close()
}

func (e *either) accept() {
	for {
		conn, err := e.Listener.Accept()
		if err == nil {
			go e.sort(conn)
			continue
		}
		select {
		case e.errs <- err: // its reader decides whether to go on
		case <-e.closed:
			return
		}
	}
}

const (
	firstByteTime = 10 * time.Second
	tlsHandshake  = 0x16 // the first byte of TLS, and of no HTTP request
)

// sort waits for the first byte of a connection, and hands the connection over.
func (e *either) sort(conn net.Conn) {
	first := make([]byte, 1)
	_ = conn.SetReadDeadline(time.Now().Add(firstByteTime))
	if _, err := conn.Read(first); err != nil {
		conn.Close()
		return
	}
	_ = conn.SetReadDeadline(time.Time{})
	conn = &begun{conn, io.MultiReader(bytes.NewReader(first), conn)}
	if first[0] == tlsHandshake {
		conn = tls.Server(conn, e.config)
	}
	select {
	case e.conns <- conn:
	case <-e.closed:
		conn.Close()
	}
}

// A begun connection returns again what was read of it.
type begun struct {
	net.Conn
	all io.Reader
}

// Read implements net.Conn.
func (b *begun) Read(p []byte) (int, error) { return b.all.Read(p) }

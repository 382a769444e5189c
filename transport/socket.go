//go:build linux || darwin

package transport

import (
	"io"
	"net"
	"os"
	"sync"
	"sync/atomic"
	"syscall"
)

// Direct returns a TCP connection that reads and writes without telling Go's scheduler of each
// system call. Other kinds of connections are returned as they are.
//
// These calls never wait, since sockets do not block. But the scheduler does not know that: in
// a process that was idle it wakes a second thread to watch the call, which costs more than a
// small message does.
func Direct(conn net.Conn) net.Conn {
	tcp, ok := conn.(*net.TCPConn)
	if !ok {
		return conn
	}
	raw, err := tcp.SyscallConn()
	if err != nil {
		return conn
	}
	s := &socket{TCPConn: tcp, raw: raw}
	s.in.step, s.out.step = s.in.read, s.out.write
	return s
}

type socket struct {
	*net.TCPConn
	raw     syscall.RawConn
	in, out transfer
	written atomic.Int64
}

// A transfer is the read or the write that is under way.
type transfer struct {
	step func(fd uintptr) (done bool) // read or write, as a value that is allocated once

	mu  sync.Mutex // guards what follows
	b   []byte
	n   int
	err error
}

// Read implements net.Conn.
func (s *socket) Read(b []byte) (int, error) {
	n, err := s.move("read", &s.in, s.raw.Read, b)
	if n == 0 && err == nil && len(b) > 0 {
		err = io.EOF
	}
	return n, err
}

// Write implements net.Conn.
func (s *socket) Write(b []byte) (int, error) {
	n, err := s.move("write", &s.out, s.raw.Write, b)
	s.written.Add(int64(n))
	return n, err
}

// Written returns how many bytes Write has sent. Beneath TLS that is the position on the wire, which
// is what the peer's kernel acknowledges.
func (s *socket) Written() int64 { return s.written.Load() }

// move repeats a transfer's step whenever the socket is ready, until it is done.
func (s *socket) move(op string, t *transfer, repeat func(func(uintptr) bool) error, b []byte) (int, error) {
	if len(b) == 0 {
		return 0, nil
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.b, t.n, t.err = b, 0, nil
	err := repeat(t.step)
	if t.b = nil; err == nil && t.err != nil {
		err = &net.OpError{Op: op, Net: "tcp", Source: s.LocalAddr(), Addr: s.RemoteAddr(), Err: os.NewSyscallError(op, t.err)}
	}
	return t.n, err
}

func (t *transfer) read(fd uintptr) bool {
	for t.err = syscall.EINTR; t.err == syscall.EINTR; {
		t.n, t.err = readNow(fd, t.b)
	}
	return t.err != syscall.EAGAIN
}

func (t *transfer) write(fd uintptr) bool {
	for t.err = nil; t.n < len(t.b) && (t.err == nil || t.err == syscall.EINTR); {
		var n int
		n, t.err = writeNow(fd, t.b[t.n:])
		t.n += n
	}
	return t.err != syscall.EAGAIN
}

//go:build linux || darwin

package transport

import (
	"cmp"
	"net"
	"syscall"

	"golang.org/x/sys/unix"
)

// TryWriter returns a function that sends as many bytes as the kernel has room for and never
// blocks. It returns nil for a connection that is no plain socket, such as TLS.
func TryWriter(conn net.Conn) func([][]byte) (int, error) {
	socket, ok := conn.(syscall.Conn)
	if !ok {
		return nil
	}
	raw, err := socket.SyscallConn()
	if err != nil {
		return nil
	}
	w := &rawWriter{raw: raw}
	w.once = w.write
	return w.send
}

// A rawWriter must be used by one goroutine at a time.
type rawWriter struct {
	raw  syscall.RawConn
	once func(fd uintptr) bool // the method write, as a value that is allocated once
	bufs [][]byte
	n    int
	err  error
}

func (w *rawWriter) send(bufs [][]byte) (int, error) {
	w.bufs, w.n, w.err = bufs, 0, nil
	err := w.raw.Write(w.once)
	w.bufs = nil
	return w.n, cmp.Or(err, w.err)
}

// write sends once, as the kernel has no room for what is left then. It returns true so that
// RawConn does not wait for room.
func (w *rawWriter) write(fd uintptr) bool {
	for {
		if len(w.bufs) == 1 {
			w.n, w.err = writeNow(fd, w.bufs[0])
		} else {
			w.n, w.err = unix.Writev(int(fd), w.bufs)
		}
		w.n = max(w.n, 0)
		switch w.err {
		case unix.EINTR:
			continue
		case unix.EAGAIN:
			w.err = nil
		}
		return true
	}
}

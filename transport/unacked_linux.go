package transport

import (
	"cmp"
	"crypto/tls"
	"net"
	"syscall"

	"golang.org/x/sys/unix"
)

// Unacked returns how many bytes the kernel has for the peer that the peer's kernel has not
// acknowledged. For TLS they are encrypted bytes, so a little more than what was written. It
// fails once the connection is closed on this side.
func Unacked(conn net.Conn) (n int, err error) {
	if secure, ok := conn.(*tls.Conn); ok {
		conn = secure.NetConn()
	}
	if own, ok := conn.(unacker); ok {
		return own.Unacked()
	}
	if s, ok := conn.(*socket); ok {
		conn = s.TCPConn
	}
	tcp, ok := conn.(*net.TCPConn)
	if !ok {
		return 0, nil // a Unix socket: the peer is on this machine
	}
	raw, err := tcp.SyscallConn()
	if err != nil {
		return 0, err
	}
	var failed error
	err = raw.Control(func(fd uintptr) { n, failed = unix.IoctlGetInt(int(fd), syscall.TIOCOUTQ) }) // tcp(7) calls it SIOCOUTQ
	return n, cmp.Or(err, failed)
}

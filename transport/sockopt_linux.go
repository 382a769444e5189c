package transport

import (
	"cmp"
	"net"
	"time"

	"golang.org/x/sys/unix"
)

// setUserTimeout has the kernel break the connection after unacknowledged bytes have waited
// for d; see peerTimeout.
func setUserTimeout(conn *net.TCPConn, d time.Duration) error {
	raw, err := conn.SyscallConn()
	if err != nil {
		return err
	}
	var set error
	err = raw.Control(func(fd uintptr) {
		set = unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_USER_TIMEOUT, int(d.Milliseconds()))
	})
	return cmp.Or(err, set)
}

package load

import (
	"net"
	"time"

	"golang.org/x/sys/unix"
)

// Vanish makes a connection end as if its machine did: nothing more arrives, not even in the kernel. What had arrived can
// be read, and then the connection is to be closed. Read all of it first: a close with unread input sends a reset, which
// hides from the server whether its last reply arrived.
func Vanish(conn net.Conn) {
	tcp := conn.(*net.TCPConn)
	raw, err := tcp.SyscallConn()
	if err == nil {
		// The kernel drops packets with a lower TTL, and none is sent with the highest. A socket
		// filter would do too, but some kernels allow one on TCP to root only.
		level, option := unix.IPPROTO_IP, unix.IP_MINTTL
		if tcp.RemoteAddr().(*net.TCPAddr).IP.To4() == nil {
			level, option = unix.IPPROTO_IPV6, unix.IPV6_MINHOPCOUNT
		}
		raw.Control(func(fd uintptr) { err = unix.SetsockoptInt(int(fd), level, option, 255) })
	}
	if err != nil {
		panic(err)
	}
	conn.SetReadDeadline(time.Now().Add(2 * time.Millisecond)) // for packets that had passed that check
}

package netio

import (
	"net"
	"syscall"
)

// Cork has the kernel send the last replies together with the end of the stream. It
// holds them back for 200 ms at most. It is for TCP; other connections stay as they are.
func Cork(conn net.Conn) {
	tcp, ok := conn.(syscall.Conn)
	if !ok {
		return
	}
	raw, err := tcp.SyscallConn()
	if err != nil {
		return
	}
	raw.Control(func(fd uintptr) {
		syscall.SetsockoptInt(int(fd), syscall.IPPROTO_TCP, syscall.TCP_CORK, 1)
	})
}

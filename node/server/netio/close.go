package netio

import (
	"io"
	"net"
	"time"
)

// The bounds of Linger.
const (
	lingerTime  = 200 * time.Millisecond
	lingerBytes = 1 << 20
)

// Linger ends the stream to the client and reads on for a moment. If a connection is
// closed with unread bytes, TCP resets it, and the client may never see the last replies.
func Linger(conn net.Conn) {
	half, ok := conn.(interface{ CloseWrite() error })
	if !ok || half.CloseWrite() != nil {
		return
	}
	conn.SetReadDeadline(time.Now().Add(lingerTime))
	io.CopyN(io.Discard, conn, lingerBytes)
}

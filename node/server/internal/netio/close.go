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

// CloseWrite ends the stream to the client, with TLS's goodbye if there is one. Call it before
// Linger, because the count of unacknowledged bytes has to allow for the FIN.
func (o *Output) CloseWrite() {
	if secure, ok := o.Conn.(interface{ CloseWrite() error }); ok && o.kernel.secure {
		secure.CloseWrite()
	}
	o.kernel.closeWrite()
}

// Close closes the connection at once, and leaves marked replies that are on their way to Settle.
// It skips TLS's goodbye, which waits for the client to read. Any goroutine may call it, also
// from Config.Abort.
func (o *Output) Close() {
	if o.Marked() {
		o.kernel.keep()
	} else {
		o.kernel.update() // for BrokeOff, if a long reply is under way
	}
	o.kernel.conn.Close()
}

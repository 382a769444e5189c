package netio

import (
	"io"
	"net"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/trivetdb/trivet/resp"
)

// A marked reply to a half-closed client waits for the FIN. If it went ahead, the client could
// read it and reset before acknowledging it, which looks like a client that was gone.
func TestReplyToHalfClosedClientIsCorked(t *testing.T) {
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	l, err := net.Listen("tcp", "127.0.0.1:0")
	check(err)
	defer l.Close()
	client, err := net.Dial("tcp", l.Addr().String())
	check(err)
	defer client.Close()
	conn, err := l.Accept()
	check(err)
	defer conn.Close()
	o := NewOutput(Config{Conn: conn, Timeout: time.Minute, Bytes: new(atomic.Uint64), Writes: new(atomic.Uint64)})
	sendCorked := func(number uint64) (corked int) {
		o.Reply(resp.OK, resp.RESP2)
		o.Mark([]uint64{number})
		check(o.Flush())
		check(o.Drain())
		check(o.kernel.tcp.control(func(fd int) (err error) {
			corked, err = unix.GetsockoptInt(fd, unix.IPPROTO_TCP, unix.TCP_CORK)
			return err
		}))
		return corked
	}
	if sendCorked(1) != 0 {
		t.Error("a reply to an ordinary client is held back")
	}
	check(client.(*net.TCPConn).CloseWrite())
	_, err = io.ReadAll(conn)
	check(err)
	if sendCorked(2) == 0 {
		t.Error("the reply does not wait for the FIN")
	}
	o.Settle(func() bool { return false })
	if arrived := o.Arrived(); len(arrived) != 2 {
		t.Errorf("arrived: %v", arrived)
	}
}

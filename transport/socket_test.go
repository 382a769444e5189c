package transport

import (
	"net"
	"testing"

	"golang.org/x/net/nettest"
)

// TestDirect checks that it does all that a net.Conn promises, also with deadlines and from many goroutines.
func TestDirect(t *testing.T) {
	nettest.TestConn(t, func() (a, b net.Conn, stop func(), err error) {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			return nil, nil, nil, err
		}
		defer l.Close()
		if a, err = net.Dial("tcp", l.Addr().String()); err == nil {
			b, err = DirectListener(l).Accept()
		}
		return Direct(a), b, func() { a.Close(); b.Close() }, err
	})
}

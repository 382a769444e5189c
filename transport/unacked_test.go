//go:build linux

package transport

import (
	"io"
	"net"
	"testing"
	"time"
)

// TestUnacked counts the bytes that a peer has got, and those that came after its end.
func TestUnacked(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	peer, err := net.Dial("tcp", l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer peer.Close()
	conn, err := l.Accept()
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	send := func(text string, want int) {
		t.Helper()
		if _, err := conn.Write([]byte(text)); err != nil {
			t.Fatal(err)
		}
		got, err := -1, error(nil)
		for end := time.Now().Add(hangGuard); got != want && err == nil && time.Now().Before(end); time.Sleep(time.Millisecond) {
			got, err = Unacked(conn)
		}
		time.Sleep(10 * time.Millisecond) // for the reset
		if got, err = Unacked(conn); got != want || err != nil {
			t.Errorf("%q: %d bytes are not acknowledged, want %d; %v", text, got, want, err)
		}
	}
	send("hello", 0)
	if _, err := io.ReadFull(peer, make([]byte, 5)); err != nil {
		t.Fatal(err)
	}
	peer.Close()
	send("too late", 8)
	conn.Close()
	if _, err := Unacked(conn); err == nil {
		t.Error("no error after the connection was closed")
	}
}

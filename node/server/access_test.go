package server

import (
	"net"
	"testing"

	"github.com/trivetdb/trivet/node/internal/web"
)

func TestLook(t *testing.T) {
	f := start(t, Options{})
	near, far := &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)}, &net.TCPAddr{IP: net.IPv4(10, 0, 0, 1)}
	w := dial(t, f.redis)
	w.ask("ACL SETUSER joe on >pw +raft|status", "+OK\r\n")
	w.ask("ACL SETUSER jim on >pw +@all -raft", "+OK\r\n")
	check := func(from net.Addr, user, password string, given bool, want web.Access) {
		t.Helper()
		if got := f.Look(from, user, password, given); got != want {
			t.Errorf("%v, %q, %q, %v: %v, want %v", from, user, password, given, got, want)
		}
	}
	check(near, "", "", false, web.Granted)
	check(far, "", "", false, web.Forbidden) // protected mode
	check(far, "default", "x", true, web.Forbidden)
	check(far, "joe", "pw", true, web.Granted)
	check(far, "joe", "x", true, web.Unknown)
	check(near, "jim", "pw", true, web.Forbidden)
	check(near, "nobody", "pw", true, web.Unknown)
	w.ask("CONFIG SET protected-mode no", "+OK\r\n")
	f.Settle(t.Context())
	check(far, "", "", false, web.Granted)
	w.ask("ACL SETUSER default >secret", "+OK\r\n")
	check(near, "", "", false, web.Unknown)
	check(near, "", "secret", true, web.Granted)
	check(far, "default", "secret", true, web.Granted)
	check(far, "default", "pw", true, web.Unknown)
}

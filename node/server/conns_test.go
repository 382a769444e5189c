package server

import (
	"context"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/node/server/internal/client"
	"github.com/trivetdb/trivet/node/server/internal/counters"
)

// Connections that say nothing, or not who they are, end after a time.
func TestNewcomersHaveATime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := startInMemory(t, Options{Passwords: []string{"secret"}, GuestTime: 300 * time.Millisecond})
		silent, guest, in := f.dial(f.redis), f.dial(f.classic), f.dial(f.redis)
		in.ask("AUTH secret", "+OK\r\n")
		guest.ask("+PING", "-NOAUTH Authentication required.\r\n")
		silent.closed()
		guest.closed()
		in.ask("PING", "+PONG\r\n")
		if got := f.counts.Ended[counters.EndedAsNewcomer].Load(); got != 2 {
			t.Errorf("%d newcomers were ended", got)
		}
	})
}

// Where connections that say nothing have taken all places, a client still gets in.
func TestNewcomersMakeRoom(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := startInMemory(t, Options{Settings: fsm.Configured{"maxclients": "4"}})
		in := f.dial(f.redis)
		in.ask("PING", "+PONG\r\n")
		for range 6 {
			f.dial(f.redis)
		}
		time.Sleep(client.NewcomerGrace + 50*time.Millisecond)
		for range 3 {
			w := f.dial(f.redis)
			w.ask("PING", "+PONG\r\n")
		}
		in.ask("PING", "+PONG\r\n")
		w := f.dial(f.redis)
		w.expect("-ERR max number of clients reached\r\n")
	})
}

// An operator gets in by the socket in the data directory, though clients have
// taken all places.
func TestOperatorsPlace(t *testing.T) {
	f := start(t, Options{Settings: fsm.Configured{"maxclients": "1"}})
	dial(t, f.redis).ask("PING", "+PONG\r\n")
	t.Chdir(t.TempDir()) // the whole path may be too long for a socket
	const path = "s"
	l, err := net.Listen("unix", path)
	if err != nil {
		t.Fatal(err)
	}
	go f.Serve(l, plainPort(false))
	conn, err := (&net.Dialer{}).DialContext(context.Background(), "unix", path)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	w := wireOf(t, conn)
	w.ask("PING", "+PONG\r\n")
	w.ask("CLIENT KILL TYPE normal", ":1\r\n")
	eventually(t, "a free place", func() bool { return f.conns.Total() == 1 })
	dial(t, f.redis).ask("PING", "+PONG\r\n")
}

package server

import (
	"context"
	"errors"
	"io"
	"net"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/trivetdb/trivet/node/server/internal/client"
)

func TestShutdownDrains(t *testing.T) {
	f := start(t, Options{})
	idle, busy := dial(t, f.redis), dial(t, f.redis)
	idle.ask("PING", "+PONG\r\n")
	hold := make(chan struct{})
	f.node.set(func() { f.node.hold = hold })
	busy.send("SET a 1\r\nGET a\r\n")
	f.awaitCommand("GET")
	done := make(chan error)
	go func() { done <- f.Shutdown(context.Background()) }()
	idle.closed()
	select {
	case err := <-done:
		t.Fatalf("Shutdown left a busy connection: %v", err)
	case <-time.After(20 * time.Millisecond):
	}
	close(hold)
	busy.expect("+OK\r\n$1\r\n1\r\n")
	busy.closed()
	if err := <-done; err != nil {
		t.Fatal(err)
	}
	if _, err := net.Dial("tcp", f.redis); err == nil {
		t.Error("the listener is still there")
	}
}

func TestShutdownInTime(t *testing.T) {
	f := start(t, Options{})
	f.node.set(func() { f.node.hold = make(chan struct{}) })
	w := dial(t, f.redis)
	w.send("SET a 1\r\n")
	f.awaitCommand("SET")
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Millisecond)
	defer cancel()
	if err := f.Shutdown(ctx); err != context.DeadlineExceeded {
		t.Errorf("Shutdown: %v", err)
	}
	io.Copy(io.Discard, w.In) // ends, in one way or the other
}

// TestShutdownParts stops the server while a client with a pool asks one thing
// after the other. The end of each stream comes with a reply, never in the place
// of one: the client sees no error before it finds nobody to connect to.
func TestShutdownParts(t *testing.T) {
	for rounds, end := 0, time.Now().Add(hangGuard); rounds < 20; {
		f := start(t, Options{})
		conn := redis.NewClient(&redis.Options{Addr: f.redis, MaxRetries: -1, DialerRetries: 1, PoolSize: 1})
		began, ended := make(chan struct{}), make(chan error, 1)
		var longest time.Duration // of two requests in a row
		go func() {
			for n, previous := 0, time.Now(); ; n++ {
				if n == 10 {
					close(began)
				}
				sent := time.Now()
				err := conn.Set(context.Background(), "a", 1, 0).Err()
				longest, previous = max(longest, time.Since(previous)), sent
				if err != nil {
					ended <- err
					return
				}
			}
		}()
		<-began
		if err := f.Shutdown(t.Context()); err != nil {
			t.Fatal(err)
		}
		switch err := <-ended; {
		case errors.Is(err, syscall.ECONNREFUSED):
			rounds++
		case longest < client.QuietTime-time.Millisecond: // a client that stalls for longer is closed as idle
			t.Fatal(err)
		case time.Now().After(end):
			t.Fatalf("too many rounds stall, the last for %v: %v", longest, err)
		}
		conn.Close()
	}
}

// TestShutdownGreets lets a client that has only just come say what it wants.
func TestShutdownGreets(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := startInMemory(t, Options{})
		c := f.dial(f.redis)
		c.ask("PING", "+PONG\r\n")
		done := make(chan error)
		go func() { done <- f.Shutdown(context.Background()) }()
		for !f.conns.Stopping.Load() {
			time.Sleep(time.Millisecond)
		}
		c.ask("PING", "+PONG\r\n")
		c.ask("SET a 1", "+OK\r\n")
		c.closed()
		if err := <-done; err != nil {
			t.Fatal(err)
		}
	})
}

// TestRediscoverMidRequest ends connections so that clients look for another
// leader. What a client is about to send whole is answered before that.
func TestRediscoverMidRequest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := startInMemory(t, Options{})
		idle, sending := f.dial(f.redis), f.dial(f.redis)
		idle.ask("PING", "+PONG\r\n")
		sending.send("PING\r\nECHO a\r\nEC")
		sending.expect("+PONG\r\n$1\r\na\r\n")
		f.Rediscover()
		idle.closed()
		sending.send("HO b\r\nECHO c\r\nECHO")
		sending.expect("$1\r\nb\r\n$1\r\nc\r\n")
		sending.send(" d\r\n")
		sending.expect("$1\r\nd\r\n")
		sending.closed()
	})
}

package transport

import (
	"context"
	"io"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"github.com/trivetdb/trivet/test/pipenet"
)

// Tests here run in a bubble: time passes only when all wait, so the waits of
// seconds cost nothing and the bounds are exact.

// pair connects host b to host a.
func pair(t *testing.T, m *pipenet.Network) (near, far net.Conn) {
	t.Helper()
	ln, err := m.Host("a").Listen("a:1")
	if err != nil {
		t.Fatal(err)
	}
	near, err = m.Host("b").Dial(context.Background(), "a:1")
	if err != nil {
		t.Fatal(err)
	}
	far, err = ln.Accept()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { near.Close(); far.Close(); ln.Close() })
	return near, far
}

// TestPartitionedLink: a cut shorter than DeadAfter is a pause, a longer one
// breaks the link, on both sides, and the next call dials anew.
func TestPartitionedLink(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := pipenet.New()
		s := listenAsIs(t, m.Host("a"), "a:1", Options{})
		c := listenAsIs(t, m.Host("b"), "b:1", Options{})
		ended := make(chan time.Time, 1)
		s.Serve(func(ctx context.Context, req []byte) ([]byte, error) {
			if string(req) == "hang" {
				<-ctx.Done()
				ended <- time.Now()
			}
			return req, nil
		})
		l := c.Link("a:1")
		call := func(req string) error {
			_, err := l.Call(context.Background(), []byte(req))
			return err
		}
		if err := call("x"); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Hour) // idle is not dead
		first := l.current.client

		m.Partition("a", "b")
		time.AfterFunc(1500*time.Millisecond, m.HealAll)
		if err := call("x"); err != nil {
			t.Fatalf("short cut: %v", err)
		}
		if l.current.client != first {
			t.Fatal("the connection did not last")
		}

		start := time.Now()
		time.AfterFunc(10*time.Millisecond, func() { m.Partition("a", "b") })
		wantErr(t, call("hang"), ErrUnknown)
		if d := time.Since(start); d < 2*time.Second || d > 3100*time.Millisecond {
			t.Fatalf("noticed after %v", d)
		}
		if d := (<-ended).Sub(start); d > 3100*time.Millisecond {
			t.Fatalf("the handler's side noticed after %v", d)
		}
		wantErr(t, call("x"), ErrNotSent) // the dial times out
		m.HealAll()
		if err := call("x"); err != nil {
			t.Fatalf("after heal: %v", err)
		}
	})
}

// TestWithdraw: what waits behind a stalled write was never sent.
func TestWithdraw(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := pipenet.New()
		s := listenAsIs(t, m.Host("a"), "a:1", Options{})
		c := listenAsIs(t, m.Host("b"), "b:1", Options{})
		s.Serve(echo)
		l := c.Link("a:1")
		if _, err := l.Call(context.Background(), nil); err != nil {
			t.Fatal(err)
		}
		m.Partition("a", "b")
		big, small, late := make(chan error, 1), make(chan error, 1), make(chan error, 1)
		call := func(size int, ctx context.Context, done chan error) {
			_, err := l.Call(ctx, make([]byte, size))
			done <- err
		}
		short, cancel := context.WithTimeout(context.Background(), time.Second)
		defer cancel()
		go call(2*pipenet.Size, context.Background(), big)
		synctest.Wait()
		go call(1, short, small)
		go call(1, context.Background(), late)
		wantErr(t, <-small, ErrNotSent) // by its ctx
		wantErr(t, <-big, ErrUnknown)
		wantErr(t, <-late, ErrNotSent) // by the break
	})
}

// TestServeLate: calls that come before the handler wait for it.
func TestServeLate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := pipenet.New()
		s := listenAsIs(t, m.Host("a"), "a:1", Options{})
		c := listenAsIs(t, m.Host("b"), "b:1", Options{})
		time.AfterFunc(time.Second, func() { s.Serve(echo) })
		if _, err := c.Link("a:1").Call(context.Background(), nil); err != nil {
			t.Fatal(err)
		}
	})
}

// TestHelloTimeout: one who connects and says nothing is shown out.
func TestHelloTimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := pipenet.New()
		listenAsIs(t, m.Host("a"), "a:1", Options{})
		conn, err := m.Host("b").Dial(context.Background(), "a:1")
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		start := time.Now()
		if _, err := conn.Read(make([]byte, 1)); err != io.EOF || time.Since(start) != 3*time.Second {
			t.Fatalf("%v after %v", err, time.Since(start))
		}
	})
}

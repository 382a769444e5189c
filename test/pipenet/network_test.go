package pipenet

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net"
	"os"
	"syscall"
	"testing"
	"testing/synctest"
	"time"
)

// pair connects host b to host a.
func pair(t *testing.T, m *Network) (near, far net.Conn) {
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

func TestStallAndHeal(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := New()
		near, far := pair(t, m)
		m.Partition("a", "b")
		near.Write([]byte("hello"))
		far.SetReadDeadline(time.Now().Add(time.Minute))
		buf := make([]byte, 10)
		if n, err := far.Read(buf); n != 0 || !errors.Is(err, os.ErrDeadlineExceeded) {
			t.Fatalf("across the cut: %d, %v", n, err)
		}
		near.Close() // neither does the end pass
		go func() {
			time.Sleep(time.Minute)
			m.Heal("b", "a") // either order
		}()
		far.SetReadDeadline(time.Time{})
		start := time.Now()
		got, err := io.ReadAll(far)
		if string(got) != "hello" || err != nil || time.Since(start) != time.Minute {
			t.Fatalf("after heal: %q, %v in %v", got, err, time.Since(start))
		}
		if _, err := far.Write([]byte("x")); !errors.Is(err, syscall.EPIPE) {
			t.Fatalf("write to a closed peer: %v", err)
		}
	})
}

func TestDial(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := New()
		b := m.Host("b")
		if _, err := b.Dial(context.Background(), "a:1"); !errors.Is(err, syscall.ECONNREFUSED) {
			t.Fatalf("nobody listens: %v", err)
		}
		pair(t, m)
		m.Partition("a", "b")
		start := time.Now()
		_, err := b.Dial(context.Background(), "a:1")
		var timeout net.Error
		if !errors.As(err, &timeout) || !timeout.Timeout() || time.Since(start) != dialTimeout {
			t.Fatalf("across the cut: %v after %v", err, time.Since(start))
		}
		ctx, cancel := context.WithTimeout(context.Background(), time.Second)
		defer cancel()
		if _, err := b.Dial(ctx, "a:1"); !errors.Is(err, context.DeadlineExceeded) {
			t.Fatalf("across the cut: %v", err)
		}
		time.AfterFunc(time.Second, m.HealAll)
		conn, err := b.Dial(context.Background(), "a:1")
		if err != nil {
			t.Fatalf("healed while dialing: %v", err)
		}
		conn.Close()
		if _, err := b.Listen("a:9"); err == nil {
			t.Fatal("listened on another host's address")
		}
	})
}

func TestDelay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := New()
		near, far := pair(t, m)
		m.Delay(50 * time.Millisecond)
		start := time.Now()
		near.Write([]byte("slow"))
		m.Delay(0)
		near.Write([]byte("fast")) // does not overtake
		buf := make([]byte, 8)
		if _, err := io.ReadFull(far, buf); err != nil || string(buf) != "slowfast" {
			t.Fatalf("%q, %v", buf, err)
		}
		if d := time.Since(start); d != 50*time.Millisecond {
			t.Fatalf("took %v", d)
		}
	})
}

func TestBackpressureAndDeadline(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := New()
		near, far := pair(t, m)
		big := bytes.Repeat([]byte("0123456789"), Size/4)
		near.SetWriteDeadline(time.Now().Add(time.Second))
		n, err := near.Write(big)
		if n != Size || !errors.Is(err, os.ErrDeadlineExceeded) {
			t.Fatalf("wrote %d, %v", n, err)
		}
		near.SetWriteDeadline(time.Time{})
		go func() {
			near.Write(big[n:])
			near.Close()
		}()
		if got, err := io.ReadAll(far); err != nil || !bytes.Equal(got, big) {
			t.Fatalf("read %d of %d, %v", len(got), len(big), err)
		}
	})
}

func TestKill(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := New()
		near, far := pair(t, m)
		m.Kill("a")
		if _, err := near.Read(make([]byte, 1)); err != io.EOF {
			t.Fatalf("peer of the dead: %v", err)
		}
		if _, err := far.Read(make([]byte, 1)); !errors.Is(err, net.ErrClosed) {
			t.Fatalf("the dead: %v", err)
		}
		if _, err := m.Host("b").Dial(context.Background(), "a:1"); !errors.Is(err, syscall.ECONNREFUSED) {
			t.Fatalf("dial the dead: %v", err)
		}
		ln, err := m.Host("a").Listen(":1")
		if err != nil || ln.Addr().String() != "a:1" {
			t.Fatalf("restart: %v", err)
		}
		ln.Close()
	})
}

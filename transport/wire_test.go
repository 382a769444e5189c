package transport

import (
	"bytes"
	"net"
	"os"
	"runtime"
	"testing"
)

// TestWireFull sends until the kernel takes only a part of a frame, and more once it has room again, but before
// the rest was written: all frames arrive whole, in order.
func TestWireFull(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	out, err := net.Dial("tcp", l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	in, err := l.Accept()
	if err != nil {
		t.Fatal(err)
	}
	opts := &Options{DeadAfter: hangGuard}
	if err := opts.setDefaults(); err != nil {
		t.Fatal(err)
	}
	from, to := newWire(out, opts), newWire(in, opts)
	if from.try == nil {
		if runtime.GOOS == "linux" || os.Getenv("CI") != "" {
			t.Fatal("the wire has no way to send without waiting")
		}
		t.Skip("this system has no way to send without waiting")
	}
	defer from.close()
	body := bytes.Repeat([]byte("x"), maxPrompt-1) // so that frames and what the kernel has room for differ
	sent := uint64(0)
	send := func() {
		sent++
		if !from.send(&parcel{frame: frame{kind: frameCall, id: sent, body: body}}) {
			t.Fatal("the wire is closed")
		}
	}
	for len(from.rest) == 0 {
		send()
	}
	partial, last := sent, sent+10
	drained, all := make(chan struct{}), make(chan uint64, 1)
	go func() {
		next := uint64(1)
		to.read(func(f frame) bool {
			if f.id != next || !bytes.Equal(f.body, body) {
				t.Errorf("frame %d in the place of %d", f.id, next)
				return false
			}
			if next++; next == partial {
				close(drained)
			}
			return next <= last
		})
		all <- next - 1
	}()
	select {
	case <-drained: // all whole frames are read, so the kernel has room
	case got := <-all:
		t.Fatalf("%d of the first %d frames came", got, partial-1)
	}
	for range 10 {
		send()
	}
	go from.write()
	if got := <-all; got != last {
		t.Errorf("%d of %d frames came", got, last)
	}
}

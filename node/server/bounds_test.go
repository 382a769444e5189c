package server

import (
	"io"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/trivetdb/trivet/node/server/internal/client"
	"github.com/trivetdb/trivet/node/server/internal/netio"
)

// A client that writes a whole pipeline before it reads the first reply gets all
// replies, though neither the requests nor the replies fit into the sockets.
func TestPipelineWrittenBeforeItIsRead(t *testing.T) {
	f := start(t, Options{WriteTimeout: hangGuard})
	w := dial(t, f.redis)
	const n = 12_000
	line := strings.Repeat("x", 2048)
	w.send(strings.Repeat("ECHO "+line+"\r\n", n))
	for i := range n {
		if got := w.next(); got.Str != line {
			t.Fatalf("reply %d is %.20q", i, got.Str)
		}
	}
	w.ask("PING", "+PONG\r\n")
	if got := f.usage.Bytes(); got != 0 {
		t.Errorf("%d bytes are held after all was read", got)
	}
}

// Past what is read ahead the connection ends, once nothing was taken for a time.
func TestPipelineWithoutEnd(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := startInMemory(t, Options{WriteTimeout: time.Second})
		w := f.dial(f.redis)
		lines := strings.Repeat("ECHO "+strings.Repeat("x", 16<<10)+"\r\n", 64)
		var err error
		sent := 0
		for ; err == nil && sent < 400<<20; sent += len(lines) {
			_, err = io.WriteString(w, lines)
		}
		if err == nil || sent < netio.MaxAhead {
			t.Errorf("sent %d bytes: %v", sent, err)
		}
		eventually(t, "the end of the client", func() bool { return f.conns.Total() == 0 && f.usage.Bytes() == 0 })
		if got := f.counts.Silent.Load(); got != 1 {
			t.Errorf("%d clients took nothing", got)
		}
	})
}

func TestOutputLimit(t *testing.T) {
	f := start(t, Options{})
	me, w := dial(t, f.redis), dial(t, f.redis)
	me.ask("CONFIG SET client-output-buffer-limit 'normal 100kb 0 0'", "+OK\r\n")
	if got := brief(me.value("CONFIG GET client-output-buffer-limit")); got != "*2 $client-output-buffer-limit $normal 102400 0 0 slave 0 0 0 pubsub 33554432 0 0" {
		t.Error(got)
	}
	me.ask("CONFIG SET client-output-buffer-limit ''", "-ERR CONFIG SET failed (possibly related to argument 'client-output-buffer-limit') - Wrong number of arguments in buffer limit configuration.\r\n")
	me.send("*3\r\n$3\r\nSET\r\n$1\r\na\r\n$200000\r\n" + strings.Repeat("x", 200_000) + "\r\n")
	me.expect("+OK\r\n")
	w.send("GET a\r\n")
	eventually(t, "the end of a client with too large a reply", func() bool { return f.conns.Total() == 1 })
	if got := infoFields(t, me, "INFO stats")["client_output_buffer_limit_disconnections"]; got != "1" {
		t.Errorf("client_output_buffer_limit_disconnections:%s", got)
	}
	me.ask("CONFIG SET client-output-buffer-limit 'normal 0 0 0'", "+OK\r\n")
	if got := me.value("GET a"); len(got.Str) != 200_000 {
		t.Errorf("without a limit: %.40q", got.Str)
	}
}

// What everybody may have the node keep is small.
func TestLongNames(t *testing.T) {
	f := start(t, Options{})
	w := dial(t, f.redis)
	long := strings.Repeat("n", client.MaxName+1)
	w.ask("CLIENT SETNAME "+long, "-ERR client name is longer than 512 bytes\r\n")
	w.ask("HELLO 2 SETNAME "+long, "-ERR client name is longer than 512 bytes\r\n")
	w.ask("CLIENT SETINFO lib-name "+long, "-ERR lib-name is longer than 512 bytes\r\n")
	w.ask("CLIENT SETINFO LIB-VER "+long, "-ERR lib-ver is longer than 512 bytes\r\n")
	w.ask("HELLO 2 SETNAME "+long+" SETNAME short", "-ERR client name is longer than 512 bytes\r\n")
	w.ask("CLIENT SETNAME "+long[1:], "+OK\r\n")
	w.ask("CONFIG SET slowlog-max-len 10001", "-ERR CONFIG SET failed (possibly related to argument 'slowlog-max-len') - argument must be between 0 and 10000 inclusive\r\n")
	w.ask("CONFIG SET acllog-max-len 1001", "-ERR CONFIG SET failed (possibly related to argument 'acllog-max-len') - argument must be between 0 and 1000 inclusive\r\n")
}

// Reads that may be heavy wait for one another; others do not wait for them.
func TestHeavyReadsAreBounded(t *testing.T) {
	f := start(t, Options{})
	for range cap(f.reads) {
		f.reads <- struct{}{}
	}
	heavy, light := dial(t, f.redis), dial(t, f.redis)
	heavy.send("LRANGE l 0 -1\r\n")
	f.awaitCommand("LRANGE")
	light.ask("GET a", "$-1\r\n")
	heavy.SetReadDeadline(time.Now().Add(50 * time.Millisecond))
	if got, err := heavy.In.Peek(1); err == nil {
		t.Fatalf("a heavy read was answered with %q", got)
	}
	heavy.SetReadDeadline(time.Now().Add(hangGuard))
	f.reads.leave()
	heavy.expect("*0\r\n")
	heavy.ask("LRANGE l 0 -1", "*0\r\n") // the slot is free again
	for range cap(f.reads) - 1 {
		f.reads.leave()
	}
	if len(f.reads) != 0 {
		t.Errorf("%d slots are taken", len(f.reads))
	}
}

// A client that goes away while replies wait for it leaves nothing behind.
func TestReaderGoesAway(t *testing.T) {
	f := start(t, Options{})
	me := dial(t, f.redis)
	me.send("*3\r\n$3\r\nSET\r\n$3\r\nbig\r\n$1048576\r\n" + strings.Repeat("x", 1<<20) + "\r\n")
	me.expect("+OK\r\n")
	var gone []*wire
	for range 5 {
		w, c := dial(t, f.redis), dial(t, f.classic)
		w.send(strings.Repeat("GET big\r\n", 400))
		c.send(strings.Repeat("+GET big\r\n", 400))
		gone = append(gone, w, c)
	}
	for _, w := range gone {
		w.In.ReadByte()
	}
	time.Sleep(200 * time.Millisecond)
	for _, w := range gone {
		w.Close()
	}
	eventually(t, "the end of the clients", func() bool { return f.conns.Total() == 1 })
}

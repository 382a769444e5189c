package raw

import (
	"errors"
	"io"
	"net"
	"os"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/trivetdb/trivet/resp"
)

// answering returns a connection to a server that ignores requests, sends a text and hangs up.
func answering(text string) net.Conn {
	client, server := net.Pipe()
	go io.Copy(io.Discard, server)
	go func() {
		io.WriteString(server, text)
		server.Close()
	}()
	return client
}

func TestValuesAndBytesMix(t *testing.T) {
	for _, want := range []resp.Value{
		resp.OK, resp.Err("ERR no"), resp.Nil, resp.Str(""), resp.Str("a\r\nb\n"), resp.Str(strings.Repeat("x", 100_000)),
		resp.List(resp.Int(1), resp.Strs("a", "b")), resp.Dict(resp.Str("a"), resp.Truth(true)),
	} {
		text := string(want.Append(nil, resp.RESP3))
		c := NewClient(t, answering(strings.Repeat(text, 4)))
		for range 2 {
			if got := c.Receive(); !reflect.DeepEqual(got, want) {
				t.Errorf("got %.50v, want %.50v", got, want)
			}
			c.Expect(text)
		}
		c.ExpectEOF()
	}
}

func TestReceiveContinuesAfterTimeout(t *testing.T) {
	client, server := net.Pipe()
	defer client.Close()
	c := New(client)
	go func() {
		io.WriteString(server, "*2\r\n$2\r\na")
		client.SetReadDeadline(time.Now())
	}()
	if _, err := c.Receive(); !errors.Is(err, os.ErrDeadlineExceeded) {
		t.Fatalf("got %v, want a timeout", err)
	}
	c.SetReadDeadline(time.Time{})
	go io.WriteString(server, "b\r\n$1\r\nc\r\n")
	if got, err := c.Receive(); err != nil || !reflect.DeepEqual(got, resp.Strs("ab", "c")) {
		t.Errorf("got %v, %v", got, err)
	}
}

func TestPipelineKeepsEarlierReplies(t *testing.T) {
	client, server := net.Pipe()
	go func() {
		io.CopyN(io.Discard, server, int64(2*len(Encode("PING"))))
		io.WriteString(server, "+PONG\r\n+PO")
		server.Close()
	}()
	got, err := New(client).Pipeline([]string{"PING"}, []string{"PING"})
	if len(got) != 1 || got[0].Str != "PONG" || !errors.Is(err, io.ErrUnexpectedEOF) {
		t.Errorf("got %v, %v", got, err)
	}
}

// A witness notes a failure instead of ending the test.
type witness struct {
	testing.TB
	failed bool
}

func (w *witness) Fatalf(string, ...any) { w.failed = true }

func TestClientFails(t *testing.T) {
	for name, check := range map[string]func(*Client){
		"other bytes":       func(c *Client) { c.Expect("+OK\r\n") },
		"too few bytes":     func(c *Client) { c.Expect("+NO\r\n+") },
		"bytes before EOF":  (*Client).ExpectEOF,
		"no second reply":   func(c *Client) { c.Receive(); c.Receive() },
		"closed connection": func(c *Client) { c.Close(); c.SendText("PING\r\n") },
	} {
		w := &witness{TB: t}
		if check(NewClient(w, answering("+NO\r\n"))); !w.failed {
			t.Errorf("%s: the test passes", name)
		}
	}
}

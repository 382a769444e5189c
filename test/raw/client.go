package raw

import (
	"io"
	"net"
	"testing"
	"time"

	"github.com/trivetdb/trivet/resp"
)

// Patience is how long a Client waits for a server. It only catches hangs.
const Patience = 2 * time.Minute

// A Client is a connection whose errors fail the test. Each request renews its deadline, and it is
// closed when the test ends.
type Client struct {
	*Conn
	t testing.TB
}

// Connect connects to a TCP address.
func Connect(t testing.TB, addr string) *Client {
	t.Helper()
	conn, err := net.DialTimeout("tcp", addr, Patience)
	if err != nil {
		t.Fatal(err)
	}
	return NewClient(t, conn)
}

// NewClient takes over any connection, such as one with TLS or on a simulated network.
func NewClient(t testing.TB, conn net.Conn) *Client {
	t.Cleanup(func() { conn.Close() })
	c := &Client{New(conn), t}
	c.renew()
	return c
}

func (c *Client) renew() { _ = c.SetDeadline(time.Now().Add(Patience)) } // if it is closed, the next call says so

// Send sends commands in one write.
func (c *Client) Send(commands ...[]string) {
	c.t.Helper()
	c.renew()
	if err := c.Conn.Send(commands...); err != nil {
		c.t.Fatalf("send %.200q: %v", commands[:min(len(commands), 10)], err)
	}
}

// Receive reads a reply. An error reply is a value.
func (c *Client) Receive() resp.Value {
	c.t.Helper()
	v, err := c.Conn.Receive()
	if err != nil {
		c.t.Fatalf("receive a reply: %v", err)
	}
	return v
}

// Do sends a command and reads the reply.
func (c *Client) Do(words ...string) resp.Value {
	c.t.Helper()
	c.Send(words)
	return c.Receive()
}

// SendText sends bytes as they are.
func (c *Client) SendText(text string) {
	c.t.Helper()
	c.renew()
	if _, err := io.WriteString(c.Conn, text); err != nil {
		c.t.Fatalf("send %.200q: %v", text, err)
	}
}

// Expect reads as many bytes as want has, and compares them.
func (c *Client) Expect(want string) {
	c.t.Helper()
	got := make([]byte, len(want))
	if n, err := io.ReadFull(c.In, got); err != nil || string(got) != want {
		c.t.Fatalf("got %.1000q (%v), want %.1000q", got[:n], err, want)
	}
}

// Ask is SendText and then Expect.
func (c *Client) Ask(text, want string) {
	c.t.Helper()
	c.SendText(text)
	c.Expect(want)
}

// ExpectEOF expects the end of the stream, and nothing ahead of it.
func (c *Client) ExpectEOF() {
	c.t.Helper()
	if rest, err := io.ReadAll(c.In); len(rest) > 0 || err != nil {
		c.t.Fatalf("got %.1000q (%v), want the end of the stream", rest, err)
	}
}

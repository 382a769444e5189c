package raw

import (
	"bufio"
	"bytes"
	"errors"
	"net"
	"regexp"
	"time"

	"github.com/trivetdb/trivet/resp"
)

// Encode returns a command as an array of bulk strings.
func Encode(words ...string) []byte { return resp.Strs(words...).Append(nil, resp.RESP2) }

// A Conn is a connection to a server. It sets no deadlines. One goroutine may write while another reads.
type Conn struct {
	net.Conn
	In      *bufio.Reader // what has arrived and is not consumed
	values  *resp.Reader
	dialect resp.Dialect
}

// New wraps a connection, and speaks RESP2 on it. It reads replies in RESP3 too.
func New(conn net.Conn) *Conn {
	in := bufio.NewReader(conn)
	return &Conn{Conn: conn, In: in, values: resp.NewReader(lineReader{in}, resp.NoLimits), dialect: resp.RESP2}
}

// Dial connects to a TCP address or a Unix socket.
func Dial(network, addr string, timeout time.Duration) (*Conn, error) {
	conn, err := net.DialTimeout(network, addr, timeout)
	if err != nil {
		return nil, err
	}
	return New(conn), nil
}

// Speak changes the dialect of Exchange and Receive.
func (c *Conn) Speak(d resp.Dialect) {
	c.dialect = d
	c.values.Speak(d)
}

// Read reads through In.
func (c *Conn) Read(p []byte) (int, error) { return c.In.Read(p) }

// CloseWrite ends the requests, and leaves the connection open for replies.
func (c *Conn) CloseWrite() error {
	half, ok := c.Conn.(interface{ CloseWrite() error })
	if !ok {
		return errors.ErrUnsupported
	}
	return half.CloseWrite()
}

// Send sends commands in one write.
func (c *Conn) Send(commands ...[]string) error {
	var out []byte
	for _, words := range commands {
		out = resp.Strs(words...).Append(out, resp.RESP2)
	}
	_, err := c.Write(out)
	return err
}

// Receive reads a reply. An error reply is a value. After a timeout, the next call continues the same reply.
func (c *Conn) Receive() (resp.Value, error) { return c.values.ReadValue() }

// Exchange sends any value as a request, and reads the reply.
func (c *Conn) Exchange(request resp.Value) (resp.Value, error) {
	if _, err := c.Write(request.Append(nil, c.dialect)); err != nil {
		return resp.Nil, err
	}
	return c.Receive()
}

// Do sends a command and reads the reply.
func (c *Conn) Do(words ...string) (resp.Value, error) { return c.Exchange(resp.Strs(words...)) }

// Pipeline sends commands in one write, and reads their replies. With an error, it returns those that came before.
func (c *Conn) Pipeline(commands ...[]string) (replies []resp.Value, err error) {
	if err := c.Send(commands...); err != nil {
		return nil, err
	}
	for range commands {
		v, err := c.Receive()
		if err != nil {
			return replies, err
		}
		replies = append(replies, v)
	}
	return replies, nil
}

// A lineReader returns at most one line from each Read. Every value ends with a line, so a
// resp.Reader on top of it buffers nothing of the next value.
type lineReader struct{ in *bufio.Reader }

func (l lineReader) Read(p []byte) (int, error) {
	if l.in.Buffered() == 0 {
		if _, err := l.in.Peek(1); err != nil {
			return 0, err
		}
	}
	b, _ := l.in.Peek(min(len(p), l.in.Buffered())) // it cannot fail for what is buffered
	if i := bytes.IndexByte(b, '\n'); i >= 0 {
		b = b[:i+1]
	}
	huge := len(b) > 309 && b[0] == ',' && longDouble.Match(b)
	n, err := l.in.Read(p[:len(b)])
	if huge {
		p[0] = '('
	}
	return n, err
}

// longDouble matches a double of Redis that may not fit into a float64. A resp.Reader gets it as a big number.
var longDouble = regexp.MustCompile(`^,-?[0-9]{309,}\r\n$`)

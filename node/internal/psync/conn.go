package psync

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"net"
	"strings"
	"time"

	"github.com/trivetdb/trivet/resp"
)

// Silence is how long the other side may neither send nor take anything. It is Redis's repl-timeout.
const Silence = time.Minute

// A Conn is a connection on which a server takes this process for its replica. Reading from it
// returns the stream of commands that follows the handshake.
type Conn struct {
	*bufio.Reader
	conn *timedConn
}

// A timedConn gives each read a deadline.
type timedConn struct {
	net.Conn
	timeout time.Duration
}

func (c *timedConn) Read(b []byte) (int, error) {
	_ = c.SetReadDeadline(time.Now().Add(c.timeout)) // a closed connection fails the read
	return c.Conn.Read(b)
}

// NewConn returns a Conn that waits so long for each reply before PSYNC. The caller closes conn.
func NewConn(conn net.Conn, timeout time.Duration) *Conn {
	timed := &timedConn{conn, timeout}
	return &Conn{bufio.NewReaderSize(timed, 16<<10), timed}
}

// A Refusal is an error reply of the primary.
type Refusal string

func (r Refusal) Error() string { return fmt.Sprintf("the primary answers %.200q", string(r)) }

// Send writes a command. It may be called while another goroutine reads.
func (c *Conn) Send(words ...string) error {
	_ = c.conn.SetWriteDeadline(time.Now().Add(Silence)) // a closed connection fails the write
	_, err := c.conn.Write(resp.Strs(words...).Append(nil, resp.RESP2))
	return err
}

// Ask sends a command and returns the status that answers it, without the plus sign.
func (c *Conn) Ask(words ...string) (string, error) {
	if err := c.Send(words...); err != nil {
		return "", err
	}
	line, err := c.line()
	status, ok := strings.CutPrefix(line, "+")
	if err == nil && !ok {
		return "", fmt.Errorf("this is not a Redis port: it answers %.40q", line)
	}
	return status, err
}

// ErrHungUp is returned if the connection ends instead of a reply.
var ErrHungUp = errors.New("the primary has closed the connection; check whether it needs TLS")

// line returns the next line that is not empty. Those mean that the primary is at work.
func (c *Conn) line() (string, error) {
	for {
		b, err := c.ReadSlice('\n')
		switch text := strings.TrimRight(string(b), "\r\n"); {
		case errors.Is(err, io.EOF):
			return "", ErrHungUp
		case err != nil:
			return "", err
		case strings.HasPrefix(text, "-"):
			return "", Refusal(text[1:])
		case text != "":
			return text, nil
		}
	}
}

// LogIn sends AUTH, unless the password is empty.
func (c *Conn) LogIn(user, password string) (err error) {
	switch {
	case password == "":
	case user == "":
		_, err = c.Ask("AUTH", password)
	default:
		_, err = c.Ask("AUTH", user, password)
	}
	return err
}

// Configure sends REPLCONF, and reports whether the server knows the option. It returns a Refusal
// only if the server does not run the command at all, so that a replica could acknowledge nothing.
func (c *Conn) Configure(option ...string) (known bool, err error) {
	_, err = c.Ask(append([]string{"REPLCONF"}, option...)...)
	if r, ok := errors.AsType[Refusal](err); ok && strings.HasPrefix(string(r), "ERR") && !strings.HasPrefix(string(r), "ERR unknown command") {
		return false, nil
	}
	return err == nil, err
}

// Greet tells the server what this client can read. It sends no listening-port: a Sentinel then
// cannot reach the client, which it would otherwise reconfigure or promote.
func (c *Conn) Greet() error {
	// A server that lacks these sends the snapshot's length instead of a mark.
	if _, err := c.Configure("capa", "eof", "capa", "psync2"); err != nil {
		return err
	}
	// Valkey sends hashes whose fields expire only to its own version.
	_, err := c.Configure("version", "9.0.0")
	return err
}

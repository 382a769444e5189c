package replication

import (
	"bufio"
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"strconv"
	"strings"
	"time"

	"github.com/trivetdb/trivet/fsm"
)

// Credentials are how the leader logs in to a primary.
type Credentials struct {
	User, Password string
	TLS            *tls.Config // nil for none
}

// A primary is a connection on which a server takes this node for its replica.
type primary struct {
	net.Conn
	r        *bufio.Reader
	patience time.Duration // for the next bytes
	trivet   bool
	cluster  string // a trivet's identity; "" if it is too old to tell
}

// greetTime is how long a primary may take to accept the connection, and to answer each step before PSYNC.
const greetTime = 5 * time.Second

// connect returns a connection that is logged in, and closes when ctx ends.
func connect(ctx context.Context, addr string, c Credentials) (*primary, error) {
	dial := (&net.Dialer{Timeout: greetTime}).DialContext
	if c.TLS != nil {
		dial = (&tls.Dialer{NetDialer: &net.Dialer{Timeout: greetTime}, Config: c.TLS}).DialContext
	}
	conn, err := dial(ctx, "tcp", addr)
	if err != nil {
		return nil, err
	}
	context.AfterFunc(ctx, func() { conn.Close() })
	p := newPrimary(conn)
	return p, p.logIn(c)
}

func newPrimary(conn net.Conn) *primary {
	p := &primary{Conn: conn, patience: greetTime}
	p.r = bufio.NewReaderSize(readerFunc(func(b []byte) (int, error) {
		_ = conn.SetReadDeadline(time.Now().Add(p.patience)) // a closed connection fails the read
		return conn.Read(b)
	}), 16<<10)
	return p
}

func (p *primary) logIn(c Credentials) error {
	if c.Password == "" {
		return nil
	}
	login := []string{"AUTH", c.Password}
	if c.User != "" {
		login = []string{"AUTH", c.User, c.Password}
	}
	if _, err := p.ask(login...); err != nil {
		return fmt.Errorf("log in: %w", err)
	}
	return nil
}

// greet prepares the connection for PSYNC. It sends no listening-port: a Sentinel then cannot reach the cluster,
// which it would otherwise reconfigure or promote.
func (p *primary) greet(cluster string) error {
	if _, err := p.ask("REPLCONF", "capa", "eof", "capa", "psync2"); err != nil {
		return err
	}
	// Valkey sends hashes whose fields expire only to its own version. Redis knows neither option.
	var refused refusal
	if _, err := p.ask("REPLCONF", "version", "9.0.0"); err != nil && !errors.As(err, &refused) {
		return err
	}
	_, err := p.ask("REPLCONF", "trivet-cluster", cluster)
	if p.trivet = err == nil; errors.As(err, &refused) && strings.HasPrefix(string(refused), "ERR") {
		return nil
	} else if err != nil {
		return err
	}
	id, err := p.ask("REPLCONF", "trivet-id", "?")
	if errors.As(err, &refused) {
		return nil
	}
	p.cluster = strings.TrimPrefix(id, "+")
	return err
}

// A refusal is an error reply of the primary.
type refusal string

func (r refusal) Error() string { return fmt.Sprintf("the primary answers %.200q", string(r)) }

func (p *primary) send(words ...string) error {
	_, err := timedWriter{p.Conn}.Write(appendCommand(nil, words...))
	return err
}

func (p *primary) ask(words ...string) (string, error) {
	if err := p.send(words...); err != nil {
		return "", err
	}
	line, err := p.line()
	if err == nil && line[0] != '+' {
		return "", fmt.Errorf("this is not a Redis port: it answers %.40q", line)
	}
	return line, err
}

// line returns the next line that is not empty. Those mean that the primary is at work.
func (p *primary) line() (string, error) {
	for {
		b, err := p.r.ReadSlice('\n')
		switch text := strings.TrimRight(string(b), "\r\n"); {
		case errors.Is(err, io.EOF):
			return "", errors.New("the primary has closed the connection; check whether it needs TLS")
		case err != nil:
			return "", err
		case strings.HasPrefix(text, "-"):
			return "", refusal(text[1:])
		case text != "":
			return text, nil
		}
	}
}

// resume asks for the stream after a position. It returns where the stream will begin, and whether a full
// sync comes first.
func (p *primary) resume(from fsm.Position) (at fsm.Position, full bool, err error) {
	words := []string{"PSYNC", "?", "-1"}
	if from.ID != "" {
		words = []string{"PSYNC", from.ID, strconv.FormatInt(from.Offset+1, 10)}
	}
	p.patience = silence
	line, err := p.ask(words...)
	if err != nil {
		return at, false, err
	}
	switch reply := strings.Split(line, " "); {
	case reply[0] == "+CONTINUE" && from.ID != "":
		if at = from; len(reply) > 1 {
			at.ID = reply[1]
		}
	case reply[0] == "+FULLRESYNC" && len(reply) == 3:
		at.ID, full = reply[1], true
		at.Offset, err = strconv.ParseInt(reply[2], 10, 64)
	}
	if err != nil || !at.Valid() {
		return at, false, fmt.Errorf("the primary answers PSYNC with %.100q", line)
	}
	if full && at.ID == from.ID && at.Offset < from.Offset {
		return at, false, errors.New("the primary is a replica that lacks some of this cluster's writes")
	}
	return at, full, nil
}

// receive copies the data of a full sync to w.
func (p *primary) receive(w io.Writer) error {
	line, err := p.line()
	if err != nil {
		return err
	}
	if mark, ok := strings.CutPrefix(line, "$EOF:"); ok && len(mark) == markSize {
		return p.receiveUntil(w, []byte(mark))
	}
	size, err := strconv.ParseInt(line[1:], 10, 64)
	if line[0] != '$' || err != nil || size <= 0 {
		return fmt.Errorf("the primary begins its data with %.100q", line)
	}
	_, err = io.CopyN(w, p.r, size)
	return err
}

// receiveUntil relies on the primary to send nothing after the mark before it is acknowledged.
func (p *primary) receiveUntil(w io.Writer, mark []byte) error {
	buf, held := make([]byte, markSize+copySize), 0
	for !bytes.Equal(buf[:held], mark) {
		n, err := p.r.Read(buf[held:])
		if err != nil {
			return err
		}
		data := max(held+n-markSize, 0)
		if _, err := w.Write(buf[:data]); err != nil {
			return err
		}
		held = copy(buf, buf[data:held+n])
	}
	return nil
}

package admin

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"strconv"
	"strings"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/trivetdb/trivet/cmd/trivet/internal/input"
)

// idleTimeout is how long a node may stay silent while a reply is due.
const idleTimeout = 2 * time.Minute

// A stream is a RESP connection that reads replies piece by piece. go-redis reads each reply
// whole, and a backup may not fit in memory.
type stream struct {
	conn    net.Conn
	r       *bufio.Reader
	unwatch func() bool // stops watching the context
}

// A replyError is an error reply from the node.
type replyError string

func (e replyError) Error() string { return string(e) }

// openStream connects and logs in to the first node that answers. The stream is closed when ctx
// ends.
func (c *Client) openStream(ctx context.Context) (*stream, error) {
	d, err := c.Dialer()
	if err != nil {
		return nil, err
	}
	var errs []error
	for _, addr := range c.Addresses {
		s, err := dialStream(ctx, d.Options(addr))
		if err == nil || errors.As(err, new(replyError)) {
			return s, err
		}
		errs = append(errs, fmt.Errorf("%s: %w", addr, err))
	}
	return nil, input.Unreachable(errs)
}

func dialStream(ctx context.Context, o *redis.Options) (*stream, error) {
	conn, err := o.Dialer(ctx, o.Network, o.Addr)
	if err != nil {
		return nil, err
	}
	s := &stream{conn, bufio.NewReaderSize(conn, 64<<10), context.AfterFunc(ctx, func() { conn.Close() })}
	if o.Password != "" {
		words := []string{"AUTH", o.Password}
		if o.Username != "" {
			words = []string{"AUTH", o.Username, o.Password}
		}
		if _, err := s.call(idleTimeout, words...); err != nil {
			s.close()
			return nil, err
		}
	}
	return s, nil
}

func (s *stream) close() error {
	s.unwatch()
	return s.conn.Close()
}

// send writes a command.
func (s *stream) send(words ...string) error {
	b := fmt.Appendf(nil, "*%d\r\n", len(words))
	for _, word := range words {
		b = fmt.Appendf(b, "$%d\r\n", len(word))
		b = append(append(b, word...), '\r', '\n')
	}
	s.conn.SetDeadline(time.Now().Add(idleTimeout))
	_, err := s.conn.Write(b)
	return err
}

// call sends a command and returns its reply, flattened as by readReply.
func (s *stream) call(timeout time.Duration, words ...string) ([]string, error) {
	if err := s.send(words...); err != nil {
		return nil, err
	}
	s.conn.SetDeadline(time.Now().Add(timeout))
	kind, header, err := s.readHeader()
	if err != nil {
		return nil, err
	}
	return s.readReply(kind, header)
}

// readHeader reads the first line of a reply and returns its type byte and the rest. An error
// reply becomes a replyError. Empty lines, which Redis sends as keepalives, are skipped.
func (s *stream) readHeader() (kind byte, text string, err error) {
	for {
		line, err := s.r.ReadString('\n')
		if err != nil {
			return 0, "", err
		}
		line = strings.TrimRight(line, "\r\n")
		switch {
		case line == "":
		case line[0] == '-':
			return 0, "", replyError(line[1:])
		default:
			return line[0], line[1:], nil
		}
	}
}

// readReply reads the rest of a reply: one string, or an array flattened into strings.
func (s *stream) readReply(kind byte, header string) ([]string, error) {
	switch kind {
	case '+', ':':
		return []string{header}, nil
	case '$':
		b, err := s.readBulk(header)
		return []string{string(b)}, err
	case '*':
		n, err := strconv.Atoi(header)
		if err != nil {
			return nil, err
		}
		var all []string
		for range n {
			kind, header, err := s.readHeader()
			if err != nil {
				return nil, err
			}
			one, err := s.readReply(kind, header)
			if err != nil {
				return nil, err
			}
			all = append(all, one...)
		}
		return all, nil
	}
	return nil, fmt.Errorf("unexpected reply: %.40q", string(kind)+header)
}

// readBulk reads the bulk string that header announces. It trusts the node with the length.
func (s *stream) readBulk(header string) ([]byte, error) {
	n, err := strconv.Atoi(header)
	if err != nil || n < 0 {
		return nil, fmt.Errorf("a string of %q bytes", header)
	}
	b := make([]byte, n+2)
	_, err = io.ReadFull(s.r, b)
	return b[:n], err
}

// extendDeadline gives the node another idleTimeout to send more.
func (s *stream) extendDeadline() { s.conn.SetDeadline(time.Now().Add(idleTimeout)) }

const (
	// keepAlivePeriod is well below the 30 s after which a node disconnects a client that neither
	// reads nor sends.
	keepAlivePeriod = 5 * time.Second
	// maxStall is how long keepAlive goes on. A node keeps old data for as long as a backup runs.
	maxStall = 15 * time.Minute
)

// keepAlive pings the node until stop is called, so that the caller can pause reading. The replies
// follow those that are due.
func (s *stream) keepAlive() (stop func()) {
	ctx, cancel := context.WithTimeout(context.Background(), maxStall)
	done := make(chan struct{})
	go func() {
		defer close(done)
		for {
			select {
			case <-ctx.Done():
				return
			case <-time.After(keepAlivePeriod):
				if s.send("PING") != nil {
					return // the next read fails too
				}
			}
		}
	}()
	return func() {
		cancel()
		<-done
	}
}

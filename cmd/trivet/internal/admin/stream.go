package admin

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"sync"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/trivetdb/trivet/cmd/trivet/internal/input"
	"github.com/trivetdb/trivet/resp"
)

// idleTimeout is how long a node may stay silent while a reply is due.
const idleTimeout = 2 * time.Minute

// A stream is a RESP connection on which a command may have many replies, as a backup does.
// go-redis expects one.
type stream struct {
	conn    net.Conn
	r       *resp.Reader
	opening *opening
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
		s, err := dialStream(ctx, d.Options(addr), idleTimeout)
		if err == nil || errors.As(err, new(replyError)) {
			return s, err
		}
		errs = append(errs, fmt.Errorf("%s: %w", addr, err))
	}
	return nil, input.Unreachable(errs)
}

// Dial returns a connection to one node that is logged in, and closes when ctx ends.
func (c *Client) Dial(ctx context.Context, addr string) (net.Conn, error) {
	d, err := c.Dialer()
	if err != nil {
		return nil, err
	}
	s, err := dialStream(ctx, d.Options(addr), connectTimeout)
	if err != nil {
		return nil, err
	}
	return s.conn, nil
}

// An opening keeps the first bytes that a server sends. They tell what it speaks if that is not RESP.
type opening []byte

func (o *opening) Write(b []byte) (int, error) {
	*o = append(*o, b[:min(len(b), 40-len(*o))]...)
	return len(b), nil
}

func newStream(ctx context.Context, conn net.Conn) *stream {
	first := new(opening)
	return &stream{conn, resp.NewReader(io.TeeReader(conn, first), resp.Limits{}), first, context.AfterFunc(ctx, func() { conn.Close() })}
}

func dialStream(ctx context.Context, o *redis.Options, logInTime time.Duration) (*stream, error) {
	conn, err := o.Dialer(ctx, o.Network, o.Addr)
	if err != nil {
		return nil, err
	}
	s := newStream(ctx, conn)
	if o.Password != "" {
		words := []string{"AUTH", o.Password}
		if o.Username != "" {
			words = []string{"AUTH", o.Username, o.Password}
		}
		if _, err := s.call(logInTime, words...); err != nil {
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
	s.conn.SetDeadline(time.Now().Add(idleTimeout))
	_, err := s.conn.Write(resp.Strs(words...).Append(nil, resp.RESP2))
	return err
}

// call sends a command and returns its reply.
func (s *stream) call(timeout time.Duration, words ...string) (resp.Value, error) {
	if err := s.send(words...); err != nil {
		return resp.Nil, err
	}
	return s.read(timeout)
}

// read returns the next reply. An error reply becomes a replyError.
func (s *stream) read(timeout time.Duration) (resp.Value, error) {
	s.conn.SetDeadline(time.Now().Add(timeout))
	v, err := s.r.ReadValue()
	if errors.As(err, new(resp.ProtocolError)) {
		err = fmt.Errorf("unexpected reply from a server that began with %q: %w", *s.opening, err)
	} else if err == nil && v.IsError() {
		err = replyError(v.Str)
	}
	return v, err
}

// texts returns the strings and integers of an array.
func texts(v resp.Value) (all []string) {
	for _, e := range v.Elems {
		if e.Kind == resp.Integer {
			e.Str = fmt.Sprint(e.Int)
		}
		all = append(all, e.Str)
	}
	return all
}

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
	var pinging sync.WaitGroup
	pinging.Go(func() {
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
	})
	return func() {
		cancel()
		pinging.Wait()
	}
}

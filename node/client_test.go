package node

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/redis/go-redis/v9/maintnotifications"

	"github.com/trivetdb/trivet/test/raw"
)

// dial connects a client to a port of a node.
func (c *cluster) dial(ctx context.Context, network, addr string) (net.Conn, error) {
	if c.world != nil {
		return c.world.Dial(ctx, network, addr)
	}
	return new(net.Dialer).DialContext(ctx, network, addr)
}

// connect opens a connection to the node's Redis port, which is closed when the test ends.
func (m *member) connect() net.Conn {
	m.c.t.Helper()
	conn, err := m.c.dial(context.Background(), "tcp", m.conf.Redis)
	if err != nil {
		m.c.t.Fatal(err)
	}
	m.c.t.Cleanup(func() { conn.Close() })
	return conn
}

// client returns a client of the node that does not retry. It has one connection, as long as one
// goroutine at a time uses it.
func (m *member) client(changes ...func(*redis.Options)) *redis.Client {
	opts := &redis.Options{
		Addr: m.conf.Redis, MaxRetries: -1, DialerRetries: 1, ContextTimeoutEnabled: true, PoolSize: 1,
		DialTimeout: patience, ReadTimeout: patience, WriteTimeout: patience,
	}
	if m.c.world != nil {
		// A caller that waits for a place in go-redis's pool takes a timer from a global sync.Pool.
		// A timer must not leave its synctest bubble, so the pool is too large to fill.
		opts.PoolSize = 16
		// For these notifications go-redis would ask the real resolver about the host's name.
		opts.MaintNotificationsConfig = &maintnotifications.Config{Mode: maintnotifications.ModeDisabled}
		opts.Dialer = func(ctx context.Context, network, addr string) (net.Conn, error) {
			conn, err := m.c.dial(ctx, network, addr)
			if err == nil && opts.TLSConfig != nil {
				conn = tls.Client(conn, opts.TLSConfig)
			}
			return conn, err
		}
	}
	for _, change := range changes {
		change(opts)
	}
	conn := redis.NewClient(opts)
	m.c.t.Cleanup(func() { conn.Close() })
	return conn
}

// login makes a client log in. An empty user is the default one.
func login(user, password string) func(*redis.Options) {
	return func(o *redis.Options) { o.Username, o.Password = user, password }
}

// must runs a command on a new connection, and fails the test if the reply is an error.
func (m *member) must(args ...any) any {
	m.c.t.Helper()
	conn := m.client()
	defer conn.Close()
	v, err := conn.Do(context.Background(), args...).Result()
	if err != nil && !errors.Is(err, redis.Nil) {
		m.c.t.Fatalf("%.100v on %s: %v", args, m.host, err)
	}
	return v
}

// kindOf sorts the error of a client: "" for none, "loading", "moved" and "removed"
// for what was surely not done, "refused" for a node that is not there, "unknown"
// for a connection that ended or a client that waited long enough. All else is
// returned as it is and should never be seen.
func kindOf(err error) string {
	var op *net.OpError
	switch {
	case err == nil, errors.Is(err, redis.Nil):
		return ""
	case strings.HasPrefix(err.Error(), "LOADING"):
		return "loading"
	case strings.HasPrefix(err.Error(), "MOVED"):
		return "moved"
	case strings.HasPrefix(err.Error(), "MASTERDOWN This node was removed"):
		return "removed"
	case errors.As(err, &op) && op.Op == "dial":
		return "refused"
	case strings.Contains(err.Error(), "EOF"), strings.Contains(err.Error(), "reset"),
		strings.Contains(err.Error(), "broken pipe"), strings.Contains(err.Error(), "timeout"),
		errors.Is(err, context.DeadlineExceeded):
		return "unknown"
	}
	return err.Error()
}

// A rawConn is a connection that is not opened again when it ends.
type rawConn struct {
	*raw.Client
	t    testing.TB
	line string
}

// dial connects to the node and sends a line.
func (m *member) dial(line string) *rawConn {
	m.c.t.Helper()
	conn := m.connect()
	fmt.Fprintf(conn, "%s\r\n", line)
	return &rawConn{raw.NewClient(m.c.t, conn), m.c.t, line}
}

// ask sends a line.
func (r *rawConn) ask(line string) {
	r.t.Helper()
	r.SendText(line + "\r\n")
}

// says waits until the connection has brought a text.
func (r *rawConn) says(text string) {
	r.t.Helper()
	r.SetReadDeadline(time.Now().Add(patience))
	var got []byte
	for b := make([]byte, 1); !strings.Contains(string(got), text); got = append(got, b[0]) {
		if _, err := r.Read(b); err != nil {
			r.t.Fatalf("%s: %v after %q, without %q", r.line, err, got, text)
		}
	}
}

// ends waits for the end of the connection, and returns what came before.
func (r *rawConn) ends() string {
	r.t.Helper()
	r.SetReadDeadline(time.Now().Add(patience))
	b, err := io.ReadAll(r)
	if errors.Is(err, os.ErrDeadlineExceeded) {
		r.t.Errorf("the connection of %s goes on; it has got %q", r.line, b)
	}
	return string(b)
}

// http returns an HTTP client that reaches the nodes.
func (c *cluster) http() *http.Client {
	return &http.Client{Transport: &http.Transport{DialContext: c.dial, DisableKeepAlives: true, DisableCompression: true}}
}

// ready asks /readyz.
func (m *member) ready() (code int, body string) {
	r, err := m.c.http().Get("http://" + m.conf.HTTP + "/readyz")
	if err != nil {
		return 0, err.Error()
	}
	defer r.Body.Close()
	b, _ := io.ReadAll(r.Body)
	return r.StatusCode, string(b)
}

// alive asks for a page that has to be there as long as the process runs.
func (m *member) alive(page string) bool {
	r, err := m.c.http().Get("http://" + m.conf.HTTP + page)
	if err != nil {
		return false
	}
	r.Body.Close()
	return r.StatusCode == http.StatusOK
}

// metric returns a line of /metrics without its value, which it returns too.
func (m *member) metric(name string) string {
	m.c.t.Helper()
	r, err := m.c.http().Get("http://" + m.conf.HTTP + "/metrics")
	if err != nil {
		m.c.t.Fatal(err)
	}
	defer r.Body.Close()
	text, err := io.ReadAll(r.Body)
	if err != nil {
		m.c.t.Fatal(err)
	}
	for line := range strings.Lines(string(text)) {
		if value, ok := strings.CutPrefix(line, name+" "); ok {
			return strings.TrimSpace(value)
		}
	}
	return "none"
}

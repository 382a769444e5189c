//go:build redis

package redis

import (
	"strconv"
	"testing"

	"github.com/trivetdb/trivet/resp"
	"github.com/trivetdb/trivet/test/raw"
	"github.com/trivetdb/trivet/test/reference"
)

func itoa(n int) string { return strconv.Itoa(n) }

// A client is a connection to Redis or to trivet.
type client struct {
	*raw.Client
	t *testing.T
}

// startRedis starts the reference with more lines in its configuration, and connects to it.
func startRedis(t *testing.T, config ...string) *client {
	t.Helper()
	return startServer(t, reference.Server(t), config...)
}

// startServer is startRedis for any version.
func startServer(t *testing.T, program string, config ...string) *client {
	t.Helper()
	return dial(t, reference.Setup{Program: program}.Start(t, config...).Addr)
}

func dial(t *testing.T, addr string) *client {
	t.Helper()
	return &client{raw.Connect(t, addr), t}
}

func (c *client) addr() string                 { return c.RemoteAddr().String() }
func (c *client) do(args ...string) resp.Value { c.t.Helper(); return c.Do(args...) }
func (c *client) send(commands [][]string)     { c.t.Helper(); c.Send(commands...) }
func (c *client) receive() resp.Value          { c.t.Helper(); return c.Receive() }

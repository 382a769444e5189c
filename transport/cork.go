package transport

import (
	"bufio"
	"net"
	"sync"
)

// corkSize is how many bytes a corked connection collects for one system call.
const corkSize = 256 << 10

var corkBuffers = sync.Pool{New: func() any { return bufio.NewWriterSize(nil, corkSize) }}

// A corkedConn collects what is written between cork and uncork.
type corkedConn struct {
	net.Conn
	mu   sync.Mutex    // TLS may write an alert from the goroutine that reads
	held *bufio.Writer // nil unless corked
}

func (c *corkedConn) cork() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.held == nil {
		c.held = corkBuffers.Get().(*bufio.Writer)
		c.held.Reset(c.Conn)
	}
}

// Write implements net.Conn.
func (c *corkedConn) Write(b []byte) (int, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.held == nil {
		return c.Conn.Write(b)
	}
	return c.held.Write(b)
}

func (c *corkedConn) uncork() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.held == nil {
		return nil
	}
	err := c.held.Flush()
	c.held.Reset(nil)
	corkBuffers.Put(c.held)
	c.held = nil
	return err
}

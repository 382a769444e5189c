package transport

import (
	"net"
	"sync"
)

// corkSize is how many bytes a corked connection collects for one system call.
const corkSize = 256 << 10

// A corkedConn lies beneath TLS, and collects the records that are written between cork and flush.
type corkedConn struct {
	net.Conn
	mu     sync.Mutex // TLS may write an alert from the goroutine that reads
	corked bool
	held   []byte
}

func (c *corkedConn) cork() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.corked = true
}

// Write implements net.Conn.
func (c *corkedConn) Write(b []byte) (int, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.corked && len(c.held) == 0 {
		return c.Conn.Write(b)
	}
	c.held = append(c.held, b...)
	if c.corked && len(c.held) < corkSize {
		return len(b), nil
	}
	return len(b), c.send()
}

// send writes what is held. The caller holds mu.
func (c *corkedConn) send() error {
	if len(c.held) == 0 {
		return nil
	}
	_, err := c.Conn.Write(c.held)
	c.held = c.held[:0]
	return err
}

// flush uncorks the connection, and waits until the kernel has all that was held.
func (c *corkedConn) flush() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.corked = false
	return c.send()
}

// drain sends what is held, and leaves the cork as it is.
func (c *corkedConn) drain() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.send()
}

// idle reports, without waiting, whether nothing is held or being sent.
func (c *corkedConn) idle() bool {
	if !c.mu.TryLock() {
		return false
	}
	defer c.mu.Unlock()
	return len(c.held) == 0
}

// tryFlush uncorks the connection, and sends what the kernel has room for. It returns how many bytes are left.
func (c *corkedConn) tryFlush(try func([]byte) (int, error)) (left int, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.corked = false
	if len(c.held) == 0 {
		return 0, nil
	}
	n, err := try(c.held)
	c.held = c.held[:copy(c.held, c.held[n:])]
	return len(c.held), err
}

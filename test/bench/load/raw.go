package load

import (
	"bufio"
	"bytes"
	"context"
	"fmt"
	"strconv"
)

// This file lets a client move gigabytes through a Conn without allocating.

// DialBulk is Dial with large buffers.
func DialBulk(ctx context.Context, addr string) (*Conn, error) {
	c, err := Dial(ctx, addr)
	if err != nil {
		return nil, err
	}
	c.r, c.w = bufio.NewReaderSize(c.Conn, 256<<10), bufio.NewWriterSize(c.Conn, 256<<10)
	return c, nil
}

// Begin buffers the start of a command. The caller adds the rest with more calls of Arg.
func (c *Conn) Begin(more int, args ...string) {
	c.head('*', len(args)+more)
	for _, a := range args {
		c.head('$', len(a))
		c.w.WriteString(a)
		c.w.WriteString("\r\n")
	}
}

// Arg buffers an argument of the command that Begin started.
func (c *Conn) Arg(b []byte) {
	c.head('$', len(b))
	c.w.Write(b)
	c.w.WriteString("\r\n")
}

// Header reads the first line of a reply of the given kind, such as '*', and returns its number.
func (c *Conn) Header(kind byte) (int, error) {
	line, err := c.r.ReadSlice('\n')
	switch {
	case err != nil:
		return 0, err
	case len(line) >= 3 && line[0] == '-':
		return 0, Error(line[1 : len(line)-2])
	case len(line) < 3 || line[0] != kind:
		return 0, fmt.Errorf("got the reply %q, want one of type %c", line, kind)
	}
	return strconv.Atoi(string(line[1 : len(line)-2]))
}

// Bulk reads a bulk string that fits in the buffer, or nil. It is valid until the next read.
func (c *Conn) Bulk() ([]byte, error) {
	n, err := c.Header('$')
	if err != nil || n < 0 {
		return nil, err
	}
	b, err := c.r.Peek(n + 2)
	if err != nil {
		return nil, err
	}
	_, err = c.r.Discard(n + 2)
	return b[:n], err
}

// Skip reads a reply, and returns only an error that it is or contains.
func (c *Conn) Skip() error {
	line, err := c.r.ReadSlice('\n')
	switch {
	case err != nil:
		return err
	case line[0] == '-':
		return Error(bytes.TrimSpace(line[1:]))
	case line[0] != '$' && line[0] != '*':
		return nil
	}
	n, err := strconv.Atoi(string(bytes.TrimSpace(line[1:])))
	if err == nil && line[0] == '$' && n >= 0 {
		_, err = c.r.Discard(n + 2)
		return err
	}
	for ; err == nil && n > 0; n-- {
		err = c.Skip()
	}
	return err
}

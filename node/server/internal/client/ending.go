package client

import (
	"sync/atomic"
	"time"

	"github.com/trivetdb/trivet/node/server/internal/counters"
	"github.com/trivetdb/trivet/node/server/internal/netio"
)

// An Ending says that the connection is to end, and how. Quit and Linger are the session's own.
// Others set what is atomic.
type Ending struct {
	Quit     bool        // once the command at hand is answered
	Linger   bool        // the client may not have read all replies; see netio.Linger
	Leaving  atomic.Bool // once everything that was read is answered; see Leave
	Changing atomic.Bool // the client has asked for a change of users
	Retired  atomic.Bool // once that is answered; see Retire
	Over     atomic.Bool // no more requests are read
}

// Kill closes the connection at once. It skips TLS's goodbye, as that waits for the client
// to read. Any goroutine may call it.
func (c *Conn) Kill() {
	c.cancel()
	c.Out.Close()
}

// Retire ends the session after a change of users. A client that has asked for the change itself is answered first.
// Any goroutine may call it; it does not block.
func (c *Conn) Retire() {
	if c.End.Changing.Load() {
		c.End.Retired.Store(true)
		return
	}
	c.cancel()
	go c.Kill() // may block, and the caller applies the log
}

// EndFor disconnects a client that takes too much. Any goroutine may call it. Only the first
// reason counts.
func (c *Conn) EndFor(why counters.EndReason) {
	if !c.Usage.End() {
		return
	}
	c.all.Counts.Ended[why].Add(1)
	c.all.Log.Warn("closing a client's connection because it has reached a limit; see docs/limits.md", "client", c.ID, "addr", c.Net.RemoteAddr(), "why", counters.EndReasonNames[why])
	c.Out.GiveUp()
}

// EndForPatterns implements pubsub.Subscriber.
func (c *Conn) EndForPatterns() { c.EndFor(counters.EndedByPatterns) }

// Leave ends the session once everything that was read is answered, even if its client is
// blocked. Any goroutine may call it; it does not block.
func (c *Conn) Leave() {
	c.End.Leaving.Store(true)
	c.Net.SetReadDeadline(time.Unix(1, 0))
	if b := c.Blocked.Load(); b != nil {
		b.Notify(Nothing)
	}
}

// Ending reports whether the session is to end, by Leave or with the server.
func (c *Conn) Ending() bool { return c.End.Leaving.Load() || c.all.Stopping.Load() }

// ResetDeadline removes the deadline that ended a read, but not that of a session that is
// to end.
func (c *Conn) ResetDeadline() {
	c.Net.SetReadDeadline(time.Time{})
	if c.Ending() {
		c.Net.SetReadDeadline(time.Now().Add(QuietTime))
	}
}

// SendRest sends the replies that are left, before the connection closes.
func (c *Conn) SendRest() {
	if c.Out.Flush() == nil && c.Out.Drain() == nil && c.End.Linger {
		c.Out.CloseWrite()
		netio.Linger(c.Net)
	}
}

// Listens reports whether the client still reads messages. Any goroutine may call it.
func (c *Conn) Listens() bool { return !c.End.Over.Load() && c.Ctx.Err() == nil }

// Close closes the socket, once the session is done with it.
func (c *Conn) Close() {
	c.cancel()
	c.Net.Close()
}

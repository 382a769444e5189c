package client

import (
	"errors"
	"net"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"github.com/trivetdb/trivet/fsm/num"
	"github.com/trivetdb/trivet/node/server/internal/budget"
	"github.com/trivetdb/trivet/node/server/internal/command"
	"github.com/trivetdb/trivet/node/server/internal/reply"
	"github.com/trivetdb/trivet/resp"
)

const (
	// MaxBlockedInput is how much a blocked client may send before the session stops
	// reading. Past it the session notices only later that the client has gone.
	MaxBlockedInput = 64 << 10
	// LeftPoll is how often a session that waits without reading looks whether its client is still there.
	LeftPoll = time.Second
	// Forever is a timeout that nobody lives to see.
	Forever = 100 * 365 * 24 * time.Hour
)

// A Wait is what a session waits with: for data, or for anything else that ends by Notify. The session sleeps in
// a read of its connection, so that it notices when the client goes. Notify ends that read by a deadline in the
// past. To lose no event, the session looks at next under mu before each read.
type Wait struct {
	Conn  *Conn
	Row   *command.Row // nil for a client that does not wait for data
	DB    int
	Args  [][]byte      // copies
	Until time.Time     // zero for ever
	Firm  bool          // CLIENT UNBLOCK has no effect
	Wake  chan struct{} // with room for one signal

	Writing atomic.Bool // the command is on its way through the log, waits in the state, or has been served
	Served  bool        // the wait has ended with data. The session sets it before it leaves

	mu      sync.Mutex // guards what follows
	reading bool       // the session reads from the connection, up to a deadline
	next    Event
	left    chan struct{} // is closed when the session leaves; nil unless somebody waits for that
}

// An Event wakes a blocked session. A higher one replaces a lower one.
type Event uint8

const (
	Nothing     Event = iota
	Turn              // the client should try
	TimedOut          // by itself or by CLIENT UNBLOCK
	Interrupted       // by CLIENT UNBLOCK ERROR
)

// Block marks the session as blocked until the function that it returns is called.
func (c *Conn) Block(b *Wait) (leave func()) {
	c.Blocked.Store(b)
	c.all.Counts.Blocked.Add(1)
	return func() {
		c.all.Counts.Blocked.Add(-1)
		c.Blocked.Store(nil)
		b.mu.Lock()
		defer b.mu.Unlock()
		if b.left != nil {
			close(b.left)
			b.left = nil
		}
	}
}

// unblockPatience is how long CLIENT UNBLOCK waits for the client to leave. Another node may be waiting for the answer.
const unblockPatience = askTime * 3 / 4

// unblock ends the wait, and reports whether that came before any data. Ending a wait in the state takes a log entry,
// which a push may overtake.
func (b *Wait) unblock(e Event) bool {
	b.mu.Lock()
	if b.left == nil {
		b.left = make(chan struct{})
	}
	left := b.left
	b.mu.Unlock()
	if b.Conn.Blocked.Load() != b {
		return false
	}
	b.Notify(e)
	select {
	case <-left:
		return !b.Served
	case <-time.After(unblockPatience):
		return true
	}
}

// Await returns the next event. Meanwhile it reads from the connection, to notice when the
// client goes; what the client sends stays for later. The error ends the session.
func (b *Wait) Await() (Event, error) {
	b.Conn.Usage.Set(budget.Expected, 0)
	for {
		next, read, err := b.look()
		if err != nil || next != Nothing {
			return next, err
		}
		if !read {
			if b.rest(); b.Conn.Out.ClientLeft() {
				return Nothing, net.ErrClosed
			}
			continue
		}
		err = b.Conn.Reader.Await()
		b.mu.Lock()
		b.reading = false
		b.mu.Unlock()
		if err != nil && !errors.Is(err, os.ErrDeadlineExceeded) {
			return Nothing, err
		}
	}
}

// look takes the event that is there. If there is none, it sets the connection's deadline
// and says whether to read.
func (b *Wait) look() (next Event, read bool, err error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	late := !b.Until.IsZero() && !time.Now().Before(b.Until)
	read = b.next == Nothing && !late && b.Conn.Reader.Buffered() < MaxBlockedInput
	deadline := time.Time{}
	if read {
		deadline = b.Until
	}
	b.Conn.Net.SetReadDeadline(deadline)
	if b.Conn.Ending() { // that may have replaced the deadline by which Leave ends reads
		b.Conn.Net.SetReadDeadline(time.Unix(1, 0))
		return Nothing, false, net.ErrClosed
	}
	b.reading = read
	next, b.next = b.next, Nothing
	if next == Nothing && late {
		next = TimedOut
	}
	return next, read, nil
}

// rest waits a while without reading.
func (b *Wait) rest() {
	pause := LeftPoll
	if !b.Until.IsZero() {
		pause = min(pause, time.Until(b.Until))
	}
	select {
	case <-b.Wake:
	case <-time.After(pause):
	case <-b.Conn.Ctx.Done():
		b.Notify(TimedOut)
	}
}

// Notify wakes the session. Any goroutine may call it.
func (b *Wait) Notify(e Event) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.next = max(b.next, e)
	if b.reading {
		b.Conn.Net.SetReadDeadline(time.Unix(1, 0))
	}
	select {
	case b.Wake <- struct{}{}:
	default:
	}
}

// clientUnblock runs on all nodes, as the client may be connected to any; see Everywhere.
func clientUnblock(c *Conn, args [][]byte) resp.Value {
	e := TimedOut
	switch {
	case len(args) > 4:
		return reply.SubcommandSyntax(args)
	case len(args) == 4 && resp.Is(args[3], "ERROR"):
		e = Interrupted
	case len(args) == 4 && !resp.Is(args[3], "TIMEOUT"):
		return errUnblockReason
	}
	id, ok := num.Parse(args[2])
	if !ok {
		return reply.NotInteger
	}
	if other := c.all.Find(id); other != nil {
		if b := other.Blocked.Load(); b != nil && !b.Firm && b.unblock(e) {
			return resp.Int(1)
		}
	}
	return resp.Int(0)
}

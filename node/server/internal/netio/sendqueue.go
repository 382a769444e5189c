package netio

import (
	"errors"
	"net"
	"os"
	"sync"
	"syscall"
	"time"
)

// ackTimeout is how long a closing connection waits for an acknowledgment. TCP may delay one by
// up to 500 ms.
const ackTimeout = time.Second

// A tcpConn is a connection of the kernel's TCP.
type tcpConn interface {
	syscall.Conn
	File() (*os.File, error)
	SetLinger(seconds int) error
}

// A sendQueue follows the bytes that a connection has accepted until the client's kernel has them.
// Offsets count bytes on the wire, so they include the overhead of TLS. Any goroutine may call its
// methods.
type sendQueue struct {
	conn      net.Conn            // beneath TLS
	secure    bool                // the output writes through TLS
	written   func() int64        // bytes that conn has accepted
	unacked   func() (int, error) // for a connection that is not a tcpConn
	untracked func(error)         // see Config.Untracked

	mu       sync.Mutex // guards what follows
	tcp      *tcpSocket // nil for a connection that is not a tcpConn
	spare    *os.File   // keeps the socket open after conn is closed; may be nil
	arrived  int64      // offset up to which bytes count as delivered
	acked    int64      // and up to which they surely are
	progress progress   // of arrived; see silent
	released bool
}

// A progress remembers since when a number has not changed.
type progress struct {
	value int64
	since time.Time
}

// stalled records the number, and returns for how long it has been the same.
func (p *progress) stalled(value int64) time.Duration {
	if value != p.value || p.since.IsZero() {
		*p = progress{value, time.Now()}
	}
	return time.Since(p.since)
}

// A tcpState is what the kernel knows of a connection, also after it has ended.
type tcpState struct {
	ended    bool // nothing more will be sent or acknowledged
	timedOut bool // the oldest unacknowledged byte has missed a retransmission timeout
}

// init sets the queue up for an output.
func (q *sendQueue) init(o *Output) {
	q.conn, q.written, q.unacked, q.untracked = o.Conn, o.sent.Load, o.Unacked, o.Untracked
	if secure, ok := o.Conn.(interface{ NetConn() net.Conn }); ok {
		q.conn, q.secure = secure.NetConn(), true
		if counter, ok := q.conn.(interface{ Written() int64 }); ok {
			q.written = counter.Written
		}
	}
	if tcp, ok := q.conn.(tcpConn); ok {
		if raw, err := tcp.SyscallConn(); err == nil {
			q.tcp = &tcpSocket{raw: raw}
		}
	}
}

// update asks the kernel what has arrived, and returns that offset.
func (q *sendQueue) update() int64 {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.poll()
	return q.arrived
}

// acknowledged returns the offset up to which the client's kernel had acknowledged when it was last asked.
func (q *sendQueue) acknowledged() int64 {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.acked
}

// poll advances arrived, and returns the number of unacknowledged bytes. It reports false if the
// connection is closed on this side. It needs the lock.
func (q *sendQueue) poll() (unacked int, open bool) {
	if q.released {
		return 0, false
	}
	written := q.written() // first, because the kernel may accept more meanwhile
	var err error
	if q.tcp != nil {
		unacked, err = q.tcp.unacked()
	} else if q.unacked != nil {
		unacked, err = q.unacked()
	}
	if errors.Is(err, net.ErrClosed) {
		return 0, false
	}
	if err != nil {
		if unacked = 0; q.untracked != nil {
			q.untracked(err)
		}
	}
	q.acked = max(q.acked, written-int64(unacked))
	q.arrived = max(q.arrived, q.acked)
	return unacked, true
}

// silent reports whether the client's machine has not answered retransmissions for this long.
// Call it regularly while bytes are unacknowledged.
func (q *sendQueue) silent(timeout time.Duration) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.tcp == nil || q.released || q.progress.stalled(q.arrived) < timeout {
		return false
	}
	q.progress = progress{} // a client that merely reads slowly is checked once per timeout
	return q.tcp.state().timedOut
}

// corkIfClosing holds replies back until closeWrite if the client has closed its side. A client
// that has only half-closed acknowledges a FIN at once, before it can read the replies that come
// with it. So settle can tell it from one that is gone.
func (q *sendQueue) corkIfClosing() {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.tcp != nil && q.tcp.closing() {
		Cork(q.conn)
	}
}

// ClientLeft reports whether the client has closed its side, if the kernel says so.
func (o *Output) ClientLeft() bool {
	q := &o.kernel
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.tcp != nil && q.tcp.closing()
}

// closeWrite sends a FIN after what is queued.
func (q *sendQueue) closeWrite() {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.tcp != nil && !q.released {
		q.tcp.closeWrite()
	}
}

// keep lets the queue outlive conn, which is about to be closed. The kernel goes on sending after
// a close, and only an open descriptor shows what becomes of the bytes.
func (q *sendQueue) keep() {
	q.mu.Lock()
	defer q.mu.Unlock()
	if _, open := q.poll(); !open || q.tcp == nil || q.spare != nil {
		return
	}
	spare, err := q.conn.(tcpConn).File()
	if err != nil {
		return // out of descriptors: settle will have no evidence
	}
	raw, err := spare.SyscallConn()
	if err != nil {
		spare.Close()
		return
	}
	q.spare, q.tcp.raw = spare, raw
	q.tcp.closeWrite()
}

// settle waits until each byte before end has arrived or never will, and leaves the boundary in
// arrived. Nothing more may be written. A client that is there but does not read gets as long as
// patience returns. With strict, what is unacknowledged at a reset has not arrived.
func (q *sendQueue) settle(end int64, strict bool, patience func() time.Duration) {
	var moved progress
	for pause := time.Millisecond; !q.settled(end, strict, &moved, patience()); pause = min(2*pause, 16*time.Millisecond) {
		time.Sleep(pause)
	}
}

// settled is one step of settle. DESIGN.md in package server explains the evidence.
func (q *sendQueue) settled(end int64, strict bool, moved *progress, patience time.Duration) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.tcp == nil {
		unacked, open := q.poll()
		return !open || q.arrived >= end || moved.stalled(int64(unacked)) >= ackTimeout
	}
	state := q.tcp.state() // first: once it has ended, the counts are final
	unacked, open := q.poll()
	unsent := q.tcp.unsent()
	switch {
	case q.arrived >= end:
		return true
	case !open:
		q.arrived = end
		return true
	case state.ended:
		// A reset acknowledges nothing, so by itself it says nothing about bytes in flight.
		if !strict && !state.timedOut && !q.tcp.gotFIN() {
			q.arrived = q.written() - int64(unsent)
		}
		return true
	case unacked > unsent:
		patience = ackTimeout
	}
	if moved.stalled(int64(unacked+unsent)) < patience {
		return false
	}
	q.tcp.discardOnClose() // or the kernel could still deliver what counts as lost
	q.conn.Close()
	return true
}

// release stops following the connection.
func (q *sendQueue) release() {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.released = true; q.spare != nil {
		q.spare.Close()
	}
}

package netio

import (
	"io"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"
	"unsafe"

	"github.com/trivetdb/trivet/node/server/internal/budget"
	"github.com/trivetdb/trivet/resp"
)

const (
	// FlushAt is how many bytes of replies are worth a system call of their own.
	FlushAt = 64 << 10
	// KeepBuffer is the capacity up to which a buffer is used again.
	KeepBuffer = 2 * FlushAt
	// LendAt is the length from which on a string is sent from where it lies, instead of
	// being copied for each client that gets it.
	LendAt = 16 << 10

	maxWrite  = 64 << 10 // bytes
	maxVector = 16       // buffers in one system call
	// slotBytes is what a buffer takes in the queue besides its bytes.
	slotBytes = 48
	// maxUnsent is how much the kernel takes for a client before it has sent it. By default that
	// is megabytes, which count against the cgroup and are in no budget.
	maxUnsent = 128 << 10
)

// Buffers are pooled, since thousands of idle connections must be cheap.
var buffers = sync.Pool{New: func() any { b := make([]byte, 0, 4<<10); return &b }}

// A Config is what an Output needs of its session.
type Config struct {
	Conn    net.Conn
	Try     func([][]byte) (int, error) // writes what the kernel takes at once; nil where that is not possible
	Timeout time.Duration               // for a client that neither reads nor sends
	Abort   func()                      // ends the connection
	Account *budget.Account             // counts what waits; default: one without a limit
	Unacked func() (int, error)         // bytes that have not reached the client, if Conn is not a TCP socket
	// Untracked is called whenever the kernel cannot say what the client has acknowledged. Replies
	// then count as delivered once they are written. It must not block, and may be nil.
	Untracked func(error)
	// Patient reports whether the client may exceed Timeout for now. It must not use the Output's lock,
	// and may be nil.
	Patient func() bool

	Bytes, Writes *atomic.Uint64 // count what is sent
	TimedOut      *atomic.Uint64 // counts clients that took nothing for Timeout
}

// An Output collects what is to be sent to a client: replies in the order of the
// requests, and pushed messages between them. What the connection does not take at once
// is sent by a goroutine, which lasts as long as there is something to send. Three bounds
// keep a slow client from filling memory: past MaxUnread its session stops working, past
// client-output-buffer-limit it is disconnected, and so is one that takes nothing for
// Timeout, unless Patient.
type Output struct {
	Config

	mu        sync.Mutex // guards what follows
	buf       []byte     // not in the queue yet
	queue     [][]byte   // being sent, in order; read-only
	first     [1][]byte  // memory for a queue of one, the usual case
	box       *[]byte    // in which the last buffer came from the pool, and one can go back
	queued    int        // bytes in queue; the first buffer counts until all of it is sent
	at        int        // bytes sent of the first buffer
	writing   bool       // a goroutine sends the queue
	failed    bool       // the client was given up
	listening bool       // the session reads ahead until there is room
	held      bool       // messages wait for the next replies; see Hold
	messages  []resp.Value
	weight    int // estimated bytes of messages
	pushing   int // bytes in queue and buf that may be those of messages, without shared
	shared    int // bytes of long strings of messages, which other clients may have too
	arrival
	stall stall
	gate  gate

	moved  chan struct{}                 // something was sent: there may be room, or nothing left; see movement
	pushed atomic.Pointer[chan struct{}] // a message waits for the relay; nil before StartRelay
}

// NewOutput returns an empty Output.
func NewOutput(c Config) *Output {
	if c.Account == nil {
		c.Account = budget.New(nil).NewAccount()
	}
	o := &Output{Config: c}
	o.kernel.init(o)
	if o.kernel.tcp != nil { // each of many clients gets less
		o.kernel.tcp.limitUnsent(min(max(2*c.Account.Small(), maxUnsent/4), maxUnsent))
	}
	return o
}

// Push adds a message, and returns how many bytes wait. Any goroutine may call it.
func (o *Output) Push(v resp.Value, d resp.Dialect) int {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.failed {
		return 0
	}
	before := o.unsent() - o.shared
	if o.held {
		size, _ := v.Weight(LendAt)
		o.messages = append(o.messages, v)
		o.weight += size + resp.ElemCost
	} else {
		defer o.Notify()
		o.add(v, d)
	}
	if v.Kind == resp.Push || o.Relays() {
		o.share(v.Elems)
		o.pushing += o.unsent() - o.shared - before
	}
	o.weigh()
	return o.unsent()
}

// share counts the long strings of a message. It needs the lock.
func (o *Output) share(elems []resp.Value) {
	for i := range elems {
		if e := &elems[i]; e.Kind == resp.Bulk && len(e.Str) >= LendAt {
			o.Account.Share(e.Str)
			o.shared += len(e.Str)
		}
	}
}

// unsent needs the lock.
func (o *Output) unsent() int { return o.queued + len(o.buf) + o.weight }

// Reply adds a reply, and returns how many bytes wait. The session cannot see whether
// the client sends while it works, so the write timeout begins anew.
func (o *Output) Reply(v resp.Value, d resp.Dialect) int {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.stall.reset()
	o.add(v, d)
	return o.weighIfMuch()
}

// Encoded adds a part of a reply, and keeps its memory. What was added before must have been flushed.
func (o *Output) Encoded(part []byte) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if !o.failed {
		o.buf = part
		o.weigh()
	}
}

// add needs the lock.
func (o *Output) add(v resp.Value, d resp.Dialect) {
	if o.failed {
		return
	}
	if o.buf == nil {
		o.buf = o.newBuffer()
	}
	size, lent := v.Weight(LendAt)
	if size-lent >= FlushAt {
		o.buf = slices.Grow(o.buf, size-lent)
	}
	if lent == 0 {
		o.buf = v.Append(o.buf, d)
	} else {
		o.buf = v.AppendParts(o.buf, d, LendAt, o.lend)
	}
}

// weighIfMuch returns how many bytes wait. It needs the lock.
func (o *Output) weighIfMuch() int {
	n := o.unsent()
	if n >= FlushAt {
		o.weigh()
	}
	return n
}

// lend queues the bytes before a long string, then the string itself, uncopied. It needs
// the lock.
func (o *Output) lend(before []byte, s string) []byte {
	o.enqueue(o.trim(before))
	o.enqueue(unsafe.Slice(unsafe.StringData(s), len(s)))
	return o.newBuffer()
}

// trim returns a copy of a buffer that may wait for long, if it has much unused memory. It needs the lock.
func (o *Output) trim(b []byte) []byte {
	if len(b) >= cap(b)/8*7 || len(b) > KeepBuffer {
		return b
	}
	defer o.recycle(b)
	return slices.Clip(slices.Clone(b))
}

// enqueue needs the lock.
func (o *Output) enqueue(b []byte) {
	if len(b) == 0 {
		o.recycle(b)
		return
	}
	if o.queue == nil {
		o.queue = o.first[:0]
	}
	o.queue = append(o.queue, b)
	o.queued += len(b)
}

// Hold has messages wait until Release, so that they follow the replies to come.
func (o *Output) Hold() {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.held = true
}

// Release ends Hold.
func (o *Output) Release(d resp.Dialect) {
	o.mu.Lock()
	defer o.mu.Unlock()
	for _, v := range o.messages {
		o.add(v, d)
	}
	if len(o.messages) > 0 { // not earlier: the relay would send the replies without them
		o.Notify()
	}
	o.held, o.messages, o.weight = false, nil, 0
}

// Unflushed reports whether there is something that Flush would send.
func (o *Output) Unflushed() bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	return len(o.buf) > 0
}

// Len returns how many bytes wait to be sent.
func (o *Output) Len() int {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.unsent()
}

// Sent returns how many bytes the connection has taken.
func (o *Output) Sent() int64 { return o.sent.Load() }

// Flush sends as much as the connection takes at once; a goroutine sends the rest. The
// error means that the client was given up.
func (o *Output) Flush() error {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.passGate()
	if o.failed {
		return io.ErrClosedPipe
	}
	if b := o.buf; b != nil {
		if o.buf = nil; o.writing || len(o.queue) > 0 {
			b = o.trim(b)
		}
		o.enqueue(b)
	}
	if len(o.queue) == 0 || o.writing {
		return nil
	}
	if o.written < len(o.marks) {
		o.kernel.corkIfClosing()
	}
	o.writing = true
	o.sendNow()
	if o.failed {
		o.writing = false
		return io.ErrClosedPipe
	}
	if o.writing = len(o.queue) > 0; o.writing {
		o.queue[0] = o.trim(o.queue[0])
		o.watchStall()
		go o.sendRest()
	} else {
		o.wake() // the relay may have sent this while the session waits in Drain
	}
	o.weigh()
	return nil
}

// sendNow sends what the kernel takes without waiting. It needs the lock, and unlocks
// during system calls.
func (o *Output) sendNow() {
	for o.Try != nil && len(o.queue) > 0 && !o.failed {
		some := o.queue[:min(len(o.queue), maxVector)]
		want := 0
		for _, b := range some {
			want += len(b)
		}
		o.mu.Unlock()
		n, err := o.Try(some)
		o.mu.Lock()
		o.took(n)
		if err != nil {
			o.fail()
		}
		if n < want {
			return
		}
	}
}

// sendRest sends the queue until it is empty or the client is given up.
func (o *Output) sendRest() {
	o.mu.Lock()
	defer o.mu.Unlock()
	for len(o.queue) > 0 && !o.failed {
		b := o.queue[0][o.at:]
		b = b[:min(len(b), o.writeSize())]
		o.mu.Unlock()
		n, err := o.Conn.Write(b)
		o.mu.Lock()
		o.took(n)
		o.stall.reset()
		if err != nil {
			o.fail()
		}
		o.weigh()
		if o.queued <= MaxUnread/2 {
			o.wake()
		}
	}
	o.writing = false
	o.stall.stop()
	o.wake()
}

// took removes n sent bytes from the queue. It needs the lock.
func (o *Output) took(n int) {
	o.Bytes.Add(uint64(n))
	o.Writes.Add(1)
	o.sent.Add(int64(n))
	o.noteWritten()
	for len(o.queue) > 0 { // it is empty if the client was given up meanwhile
		b := o.queue[0]
		left := len(b) - o.at
		if n < left {
			o.at += n
			return
		}
		n -= left
		o.at = 0
		o.queued -= len(b)
		o.queue[0] = nil
		o.queue = o.queue[1:]
		if o.shared > 0 && len(b) >= LendAt && o.Account.Unshare(b) {
			o.shared -= len(b)
		}
		o.recycle(b)
	}
	o.queue, o.first[0] = nil, nil
}

// newBuffer returns an empty buffer from the pool. It needs the lock, as does recycle.
func (o *Output) newBuffer() (b []byte) {
	o.box = buffers.Get().(*[]byte)
	b, *o.box = *o.box, nil
	return b
}

// recycle returns a buffer to the pool. A buffer without spare capacity may be a string
// that was lent, so it is left alone.
func (o *Output) recycle(b []byte) {
	if len(b) == cap(b) || cap(b) > KeepBuffer {
		return
	}
	if o.box == nil {
		o.box = new([]byte)
	}
	*o.box = b[:0]
	buffers.Put(o.box)
	o.box = nil
}

// weigh needs the lock.
func (o *Output) weigh() {
	own := max(o.unsent()-o.shared, 0)
	o.pushing = min(o.pushing, own)
	replies, messages := own-o.pushing, o.pushing
	if messages > 0 {
		messages += len(o.queue) * slotBytes
	}
	o.Account.Set(budget.Replies, max(replies, o.kept))
	o.Account.Set(budget.Messages, messages)
}

// wake wakes the session if it waits for room or in Drain. It needs the lock.
func (o *Output) wake() {
	if o.listening {
		o.listening = false
		o.Conn.SetReadDeadline(time.Unix(1, 0))
	}
	select {
	case o.moved <- struct{}{}:
	default:
	}
}

// movement returns the channel that wake sends to. Most sessions never wait, and so have none. It needs the lock.
func (o *Output) movement() <-chan struct{} {
	if o.moved == nil {
		o.moved = make(chan struct{}, 1)
	}
	return o.moved
}

// GiveUp drops everything unsent and ends the connection.
func (o *Output) GiveUp() {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.fail()
}

// fail is GiveUp for callers that hold the lock.
func (o *Output) fail() {
	if o.failed {
		return
	}
	o.failed = true
	o.buf, o.queue, o.queued, o.at = nil, nil, 0, 0
	o.messages, o.weight = nil, 0
	o.weigh()
	o.Abort()
	o.wake()
}

// Drain waits until all that was flushed is sent, or the client is given up.
func (o *Output) Drain() error {
	for {
		o.mu.Lock()
		writing, failed, moved := o.writing, o.failed, o.movement()
		o.mu.Unlock()
		switch {
		case failed:
			return io.ErrClosedPipe
		case !writing:
			return nil
		}
		<-moved
	}
}

// Room returns nil if at most so many bytes wait to be sent. Otherwise the channel tells
// when to ask again. Listen says that the session reads from the connection meanwhile;
// a read deadline ends that.
func (o *Output) Room(most int, listen bool) (<-chan struct{}, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	switch {
	case o.failed:
		return nil, io.ErrClosedPipe
	case o.queued <= most:
		return nil, nil
	}
	if o.listening = listen; listen {
		o.Conn.SetReadDeadline(time.Time{})
	}
	return o.movement(), nil
}

// Heard ends the listening of Room. A client that has sent something is alive, even if
// it does not read yet, so the write timeout begins anew.
func (o *Output) Heard(something bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.listening = false
	if something {
		o.stall.reset()
		o.taken = progress{}
	}
}

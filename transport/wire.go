package transport

import (
	"bufio"
	"net"
	"runtime"
	"sync"
	"sync/atomic"
	"time"
)

// bufferSize is the size of the buffer for each direction. One system call moves many small
// frames.
const bufferSize = 64 << 10

// A parcel is a frame to be sent. Exactly one of begin and withdraw succeeds, which decides
// whether any byte of it may have been sent.
type parcel struct {
	frame
	settled atomic.Bool
}

// begin claims the parcel for writing.
func (p *parcel) begin() bool { return p.settled.CompareAndSwap(false, true) }

// withdraw takes the parcel back, unless its writing has begun.
func (p *parcel) withdraw() bool {
	if !p.settled.CompareAndSwap(false, true) {
		return false
	}
	p.body = nil // the writer will skip it
	return true
}

// A wire sends and receives frames on one connection, on either side. Any goroutine may call
// send. One runs write, and one runs read. Whoever sets busy has the connection for writing:
// a sender with a small frame, or write. What a sender could not finish is in rest, and
// nothing may go before it.
type wire struct {
	conn   net.Conn
	opts   *Options
	try    func([][]byte) (int, error) // see TryWriter; only for the goroutine that set busy
	prompt [1][]byte                   // the last frame that send wrote itself; likewise
	wake   chan struct{}               // has a token while there may be something to write
	done   chan struct{}               // closed by close

	mu     sync.Mutex
	queue  []*parcel
	rest   []byte // of a frame that was sent in part; goes before the queue
	busy   bool   // a goroutine is writing
	closed bool
}

func newWire(conn net.Conn, opts *Options) *wire {
	w := &wire{conn: conn, opts: opts, try: TryWriter(conn), wake: make(chan struct{}, 1), done: make(chan struct{})}
	if s, ok := conn.(session); ok {
		w.try = s.tryWriter()
	}
	return w
}

// maxPrompt is the largest body that send writes itself. Longer ones would hold up the caller.
const maxPrompt = 32 << 10

// send writes p at once if nobody else is writing, which saves a lone caller the wake-up of
// another goroutine. Else it queues p. It returns false if the wire is closed and p will not be
// written. Then not a single byte of it was written either, and the caller may send it
// elsewhere.
func (w *wire) send(p *parcel) bool {
	w.mu.Lock()
	if w.closed {
		w.mu.Unlock()
		return false
	}
	if w.try == nil || w.busy || len(w.rest) > 0 || len(w.queue) > 0 || len(p.body) > maxPrompt {
		w.queue = append(w.queue, p)
		w.mu.Unlock()
		w.call()
		return true
	}
	w.busy = true
	w.mu.Unlock()
	p.begin()
	// One piece, so that what the kernel does not take is a simple rest.
	w.prompt[0] = append(p.head(w.prompt[0][:0]), p.body...)
	n, err := w.try(w.prompt[:])
	w.mu.Lock()
	w.rest = w.prompt[0][n:]
	w.busy = false
	more := len(w.rest) > 0 || len(w.queue) > 0
	w.mu.Unlock()
	switch {
	case err != nil:
		w.close()
		return n > 0
	case more:
		w.call()
	}
	return true
}

// call wakes write.
func (w *wire) call() {
	select {
	case w.wake <- struct{}{}:
	default:
	}
}

// enter claims the connection for write, and returns the rest of a frame that must go first. It
// returns false while a sender writes, which wakes write again after that.
func (w *wire) enter() (rest []byte, ok bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.busy {
		return nil, false
	}
	w.busy = true
	rest, w.rest = w.rest, nil
	return rest, true
}

// leave gives the connection back, and wakes write for frames that came meanwhile.
func (w *wire) leave() {
	w.mu.Lock()
	w.busy = false
	more := len(w.queue) > 0
	w.mu.Unlock()
	if more {
		w.call()
	}
}

func (w *wire) isClosed() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.closed
}

// swap returns the queue and puts an empty slice in its place, for reuse.
func (w *wire) swap(empty []*parcel) []*parcel {
	w.mu.Lock()
	defer w.mu.Unlock()
	full := w.queue
	w.queue = empty[:0]
	return full
}

// write sends the queue, and pings, until the wire closes. What is queued while it writes goes
// out in the same flush.
func (w *wire) write() {
	defer w.close()
	ticker := time.NewTicker(w.opts.PingEvery)
	defer ticker.Stop()
	out := bufio.NewWriterSize(w.conn, bufferSize)
	var spare []*parcel
	for {
		ping := false
		select {
		case <-w.done:
			return
		case <-w.wake:
			// Let other callers queue their frames first. That cuts the cost of many
			// concurrent calls to a quarter, and a single one loses nothing.
			runtime.Gosched()
		case <-ticker.C:
			ping = true
		}
		rest, ok := w.enter()
		if !ok {
			continue
		}
		_, err := out.Write(rest)
		if err == nil {
			spare, err = w.drain(out, spare)
		}
		if err == nil && ping {
			err = writeFrame(out, frame{kind: framePing})
		}
		if err == nil {
			err = out.Flush()
		}
		if err != nil {
			return
		}
		w.leave()
	}
}

// drain writes the queue to out until it stays empty, without a flush. Spare is a slice to
// use for the queue; it returns the one to use next time.
func (w *wire) drain(out *bufio.Writer, spare []*parcel) ([]*parcel, error) {
	for {
		batch := w.swap(spare)
		if len(batch) == 0 {
			return batch, nil
		}
		for _, p := range batch {
			if !p.begin() {
				continue
			}
			if err := writeFrame(out, p.frame); err != nil {
				return nil, err
			}
		}
		clear(batch) // let go of the bodies
		spare = batch
	}
}

// read passes each frame except pings to handle, until the connection breaks, the peer is silent
// for DeadAfter, or handle returns false.
func (w *wire) read(handle func(frame) bool) error {
	defer w.close()
	in := bufio.NewReaderSize(patient{w.conn, w.opts.DeadAfter}, bufferSize)
	for {
		f, err := readFrame(in)
		if err != nil {
			return err
		}
		if f.kind != framePing && !handle(f) {
			return net.ErrClosed
		}
	}
}

// close may be called many times, by any goroutine.
func (w *wire) close() {
	w.mu.Lock()
	first := !w.closed
	w.closed = true
	w.mu.Unlock()
	if !first {
		return
	}
	close(w.done)
	w.conn.Close()
}

// A patient reader fails if no byte comes for that long. A large frame may take longer in all.
type patient struct {
	conn net.Conn
	wait time.Duration
}

// Read implements io.Reader. Each call sets the deadline anew.
func (p patient) Read(b []byte) (int, error) {
	if err := p.conn.SetReadDeadline(time.Now().Add(p.wait)); err != nil {
		return 0, err
	}
	return p.conn.Read(b)
}

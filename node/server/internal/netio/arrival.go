package netio

import (
	"math"
	"slices"
	"sync/atomic"
	"time"
)

// An arrival watches which replies reach the client's kernel. Mark names those that matter.
type arrival struct {
	sent     atomic.Int64 // bytes that the connection has taken; changed under the lock
	marks    []mark       // in order; not arrived yet
	written  int          // how many marks, from the first, belong to replies that it has taken in full
	some     atomic.Bool  // there are marks
	kernel   sendQueue
	pipeline pipeline

	begun  atomic.Int64 // offset of the sendQueue before the first reply that is watched; see BrokeOff
	strict bool         // for the next mark

	kept     int      // bytes that count until their replies have arrived; see Keep
	unmarked int      // those among them that belong to the next mark
	taken    progress // of the kernel's offset, while a written reply has not arrived
}

// A mark is the end of a reply in the stream to the client. It is an offset in the plain stream
// until the reply is written, and then one of the sendQueue.
type mark struct {
	number uint64
	end    int64
	kept   int  // bytes
	more   bool // of its pipeline follow
	strict bool // see RequireAck
}

const (
	// keepMarks is for how many marks an idle connection keeps room.
	keepMarks = 256
	// maxRecord is the most that one TLS record holds.
	maxRecord = 16 << 10
)

// Keep counts so many bytes for the client until the reply that is marked next has arrived. The kernel may
// accept megabytes that a client never reads, and the state keeps what was popped for as long.
func (o *Output) Keep(bytes int) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.kept, o.unmarked = o.kept+bytes, o.unmarked+bytes
	o.weigh()
}

// Keeps reports whether any bytes of Keep still count.
func (o *Output) Keeps() bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.kept > 0
}

// RequireAck says that the reply that is marked next has not arrived if a reset comes instead of its acknowledgment.
// Other replies then count as read by a client that closes with a reset.
func (o *Output) RequireAck() { o.strict = true }

// BeginMarked comes before a reply that is to be marked.
func (o *Output) BeginMarked() {
	if !o.Marked() {
		o.begun.Store(o.kernel.written())
	}
}

// BrokeOff reports whether the client's machine has received a part of the watched replies, but not all. So the
// client was alive, unlike one whose machine had gone. Call it after Settle.
func (o *Output) BrokeOff() bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	acked := o.kernel.acknowledged()
	return acked > o.begun.Load() && o.received(acked) < len(o.marks)
}

// Mark watches the reply that was added last, under some numbers.
func (o *Output) Mark(numbers []uint64) {
	o.mu.Lock()
	defer o.mu.Unlock()
	end := o.end()
	for _, n := range numbers {
		o.marks = append(o.marks, mark{n, end, o.unmarked, o.pipeline.open, o.strict})
		o.unmarked = 0
	}
	o.strict = false
	if !o.some.Load() { // a store costs far more
		o.some.Store(true)
	}
	o.noteWritten() // the relay may have sent the reply already
}

// end returns the offset after the last reply. It needs the lock.
func (o *Output) end() int64 {
	if o.failed {
		return math.MaxInt64 // it was dropped
	}
	return o.sent.Load() + int64(o.queued-o.at+len(o.buf))
}

// noteWritten finds the marked replies that the connection has taken. It needs the lock.
func (o *Output) noteWritten() {
	for ; o.written < len(o.marks) && o.marks[o.written].end <= o.sent.Load(); o.written++ {
		if o.kernel.secure {
			o.marks[o.written].end = o.kernel.written() // the client cannot read part of a record
		}
	}
}

// writeSize returns how many bytes to write at once. With TLS, marked replies go one record at a
// time, so that noteWritten learns where each record ends. It needs the lock.
func (o *Output) writeSize() int {
	if o.written < len(o.marks) && o.kernel.secure {
		return maxRecord
	}
	return maxWrite
}

// Marked reports whether marked replies are on their way. Any goroutine may call it.
func (o *Output) Marked() bool { return o.some.Load() }

// Arrived returns the numbers of marked replies that have arrived since the last call. It gives up
// a client whose machine has not answered for Timeout: TCP would keep trying for 15 minutes, and
// nobody else could have the jobs meanwhile.
func (o *Output) Arrived() (numbers []uint64) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.written == 0 {
		return nil
	}
	got, kept := o.kernel.update(), o.kept
	n := o.pipeline.count(o.marks, o.received(got), o.failed)
	numbers = slices.Grow(numbers, n)
	for _, m := range o.marks[:n] {
		numbers, o.kept = append(numbers, m.number), o.kept-m.kept
	}
	if o.kept < kept {
		o.weigh()
	}
	if n > 0 {
		o.taken = progress{}
		o.begun.Store(o.marks[n-1].end)
	} else {
		o.taken.stalled(got)
	}
	o.marks, o.written = slices.Delete(o.marks, 0, n), o.written-n
	if len(o.marks) == 0 {
		if o.some.Store(false); cap(o.marks) > keepMarks {
			o.marks = nil
		}
	}
	if o.written > 0 && !o.failed && o.kernel.silent(o.Timeout) {
		o.TimedOut.Add(1)
		o.fail()
	}
	return numbers
}

// Settle waits until each marked reply has arrived or never will, so that Arrived and Missing are
// final. The session calls it last, before it closes the connection. A client that is there but
// does not read gets Timeout, or a second once hurry returns true.
func (o *Output) Settle(hurry func() bool) {
	defer o.kernel.release()
	end, strict := o.stopWriting()
	if end == 0 || o.kernel.update() >= end {
		return
	}
	o.CloseWrite() // the client need not wait for the outcome
	o.kernel.settle(end, strict, func() time.Duration {
		if hurry() {
			return ackTimeout
		}
		return o.Timeout
	})
}

// stopWriting drops what is still to be written if there are marks. It returns the end of the last
// marked reply that was written, or 0, and whether any of them requires an acknowledgment.
func (o *Output) stopWriting() (end int64, strict bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.pipeline.ended = true
	if len(o.marks) > 0 && o.writing {
		o.fail()
		for o.writing { // the write that is under way fails, and still has to be counted
			o.mu.Unlock()
			time.Sleep(time.Millisecond)
			o.mu.Lock()
		}
	}
	if o.written < len(o.marks) {
		o.fail() // or the relay could still send them
	}
	if o.written == 0 {
		return 0, false
	}
	return o.marks[o.written-1].end, slices.ContainsFunc(o.marks[:o.written], func(m mark) bool { return m.strict })
}

// Missing ends the watch, and returns the numbers of the replies that have not arrived.
func (o *Output) Missing() (numbers []uint64) {
	o.mu.Lock()
	defer o.mu.Unlock()
	for _, m := range o.marks {
		numbers = append(numbers, m.number)
	}
	o.marks, o.written = nil, 0
	o.some.Store(false)
	return numbers
}

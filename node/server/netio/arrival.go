package netio

import (
	"math"
	"slices"
	"sync/atomic"
)

// An arrival watches which replies reach the client's kernel. Mark names those that matter.
type arrival struct {
	sent  atomic.Int64 // bytes that the connection has taken; changed under the lock
	got   atomic.Int64 // how many of them had arrived at the last look
	marks []mark       // in order; not arrived yet
	some  atomic.Bool  // there are marks
}

// A mark is the end of a reply in the stream to the client.
type mark struct {
	number uint64
	end    int64
}

// keepMarks is for how many marks an idle connection keeps room.
const keepMarks = 256

// Mark watches the reply that was added last, under some numbers.
func (o *Output) Mark(numbers []uint64) {
	o.mu.Lock()
	defer o.mu.Unlock()
	end := o.sent.Load() + int64(o.queued-o.at+len(o.buf))
	if o.failed {
		end = math.MaxInt64 // it was dropped
	}
	for _, n := range numbers {
		o.marks = append(o.marks, mark{n, end})
	}
	o.some.Store(true)
}

// Marked reports whether marked replies are on their way. Any goroutine may call it.
func (o *Output) Marked() bool { return o.some.Load() }

// Look asks the kernel what has arrived. It is called again right before the connection is
// closed, perhaps by somebody who holds the lock, since nobody can know later.
func (o *Output) Look() {
	if !o.Marked() {
		return
	}
	sent := o.sent.Load() // before the kernel is asked: it may take more meanwhile
	if n, err := o.Unacked(); err == nil {
		o.got.Store(sent - int64(n))
	}
}

// Arrived returns the numbers of marked replies that have arrived since the last call.
func (o *Output) Arrived() (numbers []uint64) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.Look()
	n := 0
	for got := o.got.Load(); n < len(o.marks) && o.marks[n].end <= got; n++ {
		numbers = append(numbers, o.marks[n].number)
	}
	if o.marks = slices.Delete(o.marks, 0, n); len(o.marks) == 0 {
		if o.some.Store(false); cap(o.marks) > keepMarks {
			o.marks = nil
		}
	}
	return numbers
}

// Missing ends the watch, and returns the numbers of the replies that have not arrived.
func (o *Output) Missing() (numbers []uint64) {
	o.mu.Lock()
	defer o.mu.Unlock()
	for _, m := range o.marks {
		numbers = append(numbers, m.number)
	}
	o.marks = nil
	o.some.Store(false)
	return numbers
}

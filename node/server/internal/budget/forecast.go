package budget

import (
	"hash/maphash"
	"sync/atomic"

	"github.com/trivetdb/trivet/resp"
)

// Size returns the bytes that a reply refers to.
func Size(v *resp.Value) int {
	n := len(v.Str) + len(v.Elems)*resp.ElemCost
	for i := range v.Elems {
		if e := &v.Elems[i]; len(e.Elems) == 0 {
			n += len(e.Str)
		} else {
			n += Size(e)
		}
	}
	return n
}

// A Question stands for some commands that go through the log together. Those that are alike, such as
// pops from one queue, tend to have replies of a size.
type Question struct {
	Commands   int
	hash, last uint64
}

var seed = maphash.MakeSeed()

// telling is how many commands identify a Question.
const telling = 4

// Add adds a command. About returns what sets it apart from others of its name, and is not always called.
func (q *Question) Add(name string, about func() (script, key []byte)) {
	if q.Commands++; q.Commands > telling {
		return
	}
	const odd = 0x9e3779b97f4a7c15
	script, key := about()
	if h := (maphash.String(seed, name)*odd+maphash.Bytes(seed, script))*odd + maphash.Bytes(seed, key); h != q.last {
		q.hash, q.last = q.hash*odd+h, h
	}
}

// A Forecast remembers the sizes of recent replies. It is idle, and need not be asked or told, unless some
// were large. All methods may be called concurrently. The zero value is ready for use.
type Forecast struct {
	alert atomic.Int32           // calls of Age until it is idle
	sizes [1 << 10]atomic.Uint64 // the upper half of a hash, and the bytes for each command
}

const sizeBits = 1<<32 - 1

// Idle reports whether all replies have been small for a while.
func (f *Forecast) Idle() bool { return f.alert.Load() == 0 }

// Age makes the forecast idle if no reply was large since the call before the last.
func (f *Forecast) Age() {
	if n := f.alert.Load(); n > 0 {
		f.alert.CompareAndSwap(n, n-1)
	}
}

// Alert says that a reply was large enough to be counted.
func (f *Forecast) Alert() { f.alert.Store(2) }

// Expect returns the likely size of the replies, if there were any to such a question.
func (f *Forecast) Expect(q Question) (bytes int64, known bool) {
	each, known := f.each(q)
	return each * int64(q.Commands), known
}

func (f *Forecast) each(q Question) (bytes int64, known bool) {
	if e := f.slot(q).Load(); e&^sizeBits == q.hash&^sizeBits {
		return int64(e & sizeBits), true
	}
	return 0, false
}

func (f *Forecast) slot(q Question) *atomic.Uint64 { return &f.sizes[q.hash%uint64(len(f.sizes))] }

// Record notes the size of the replies. A forecast rises at once and falls by halves, since large and
// small jobs share queues.
func (f *Forecast) Record(q Question, bytes int) {
	if q.Commands > 0 {
		before, _ := f.each(q)
		f.slot(q).Store(q.hash&^sizeBits | uint64(min(max(int64(bytes/q.Commands), before/2), sizeBits)))
	}
}

package value

import (
	"container/heap"
	"fmt"
	"math"
)

// A Deadline says when a key expires, or the first field of the hash that it holds.
type Deadline struct {
	At    int64 // milliseconds since 1970
	Key   string
	index int // in the heap
}

func (a *Deadline) before(b *Deadline) bool {
	return a.At < b.At || a.At == b.At && a.Key < b.Key
}

// Deadlines are in the order of (time, key). The zero value is empty. They are a heap,
// with ties broken by the key: all nodes must remove what expires in the same order, as
// an entry removes only so many.
type Deadlines struct{ heap deadlineHeap }

// Len returns how many there are.
func (d *Deadlines) Len() int { return len(d.heap) }

// First returns the earliest deadline, or nil.
func (d *Deadlines) First() *Deadline {
	if len(d.heap) == 0 {
		return nil
	}
	return d.heap[0]
}

// Add enters a deadline. It must not be changed but by Move.
func (d *Deadlines) Add(e *Deadline) { heap.Push(&d.heap, e) }

// Move gives a deadline another time.
func (d *Deadlines) Move(e *Deadline, at int64) {
	e.At = at
	heap.Fix(&d.heap, e.index)
}

// Remove takes out a deadline, which must be there.
func (d *Deadlines) Remove(e *Deadline) { heap.Remove(&d.heap, e.index) }

// Has reports whether a deadline is among these.
func (d *Deadlines) Has(e *Deadline) bool { return e.index < len(d.heap) && d.heap[e.index] == e }

// Passed returns how many deadlines have passed at a time. The work grows with these, not
// with all.
func (d *Deadlines) Passed(now int64) int { return d.heap.passed(0, now) }

// Check reports an invariant that does not hold, for tests.
func (d *Deadlines) Check() error {
	for i, e := range d.heap {
		if e.index != i || e.before(d.heap[max(i-1, 0)/2]) {
			return fmt.Errorf("deadline %d is out of order", i)
		}
	}
	return nil
}

// A deadlineHeap implements heap.Interface.
type deadlineHeap []*Deadline

func (h deadlineHeap) Len() int           { return len(h) }
func (h deadlineHeap) Less(i, j int) bool { return h[i].before(h[j]) }

func (h deadlineHeap) Swap(i, j int) {
	h[i], h[j] = h[j], h[i]
	h[i].index, h[j].index = i, j
}

func (h *deadlineHeap) Push(x any) {
	e := x.(*Deadline)
	e.index = len(*h)
	*h = append(*h, e)
}

func (h *deadlineHeap) Pop() any {
	last := len(*h) - 1
	e := (*h)[last]
	(*h)[last] = nil
	*h = (*h)[:last]
	return e
}

// passed counts the deadlines that have passed in the subtree of an index. Below
// one that has not passed there is none that has.
func (h deadlineHeap) passed(i int, now int64) int {
	if i >= len(h) || h[i].At > now {
		return 0
	}
	return 1 + h.passed(2*i+1, now) + h.passed(2*i+2, now)
}

// An ExpiringHash is a hash with fields that expire. A hash without any is a Hash: it
// takes no memory for this, and its encoding knows nothing of it.
//
// Put, which comes from Dict, leaves the deadline of a field as it is; Persist takes it
// away. A hash whose last deadline has gone is turned back into a Hash once the command
// is done.
type ExpiringHash struct {
	Hash
	// Due has the fields that expire, by their deadlines in milliseconds since 1970.
	Due SortedSet
	// Next is when the first of them expires, as entered in the Deadlines of the
	// database; nil where no key holds the hash.
	Next *Deadline
}

// MaxFieldDeadline is the latest deadline that Redis gives a field. It is below 2^53, so
// the scores of Due, which are floats, hold it exactly.
const MaxFieldDeadline = 1<<46 - 1

// NewExpiringHash returns a hash with the fields of h, which must not be used any
// more. The caller must put a deadline into Due.
func NewExpiringHash(h *Hash) *ExpiringHash {
	return &ExpiringHash{Hash: *h, Due: *NewSortedSet(h.epoch)}
}

func (h *ExpiringHash) Clone(epoch uint64) Container {
	c := *h
	c.Dict, c.Due = h.copy(epoch), h.Due.copy(epoch)
	return &c
}

func (h *ExpiringHash) Bytes() int { return h.taken + h.Due.taken }

// First returns the earliest deadline. There is none only while a command changes the
// hash, or takes it back.
func (h *ExpiringHash) First() int64 {
	if h.Due.Size() == 0 {
		return math.MaxInt64
	}
	return int64(h.Due.at(0).score)
}

// Persist takes the deadline of a field away.
func (h *ExpiringHash) Persist(field string) {
	if at, ok := h.Due.Score(field); ok {
		h.Due.Remove(Item{at, field})
	}
}

// Remove deletes a field with its deadline and reports whether it was there.
func (h *ExpiringHash) Remove(field string) bool {
	h.Persist(field)
	return h.Hash.Remove(field)
}

// Passed returns how many fields have expired at a time, and are still there.
func (h *ExpiringHash) Passed(now int64) int {
	return h.Due.Count(func(it Item) bool { return it.Score <= float64(now) })
}

// Gone reports whether all fields have expired. Such a hash counts as missing, although
// its key is still there.
func (h *ExpiringHash) Gone(now int64) bool {
	n := h.Due.Size()
	return n > 0 && n == h.Size() && h.Due.at(n-1).score <= float64(now)
}

// Expire removes the fields that have expired, those with the earliest deadlines
// first, but no more than most. It returns how many there were.
func (h *ExpiringHash) Expire(now int64, most int) (n int) {
	for n < most && h.Due.Size() > 0 {
		first := h.Due.At(0)
		if first.Score > float64(now) {
			break
		}
		h.Due.Remove(first)
		h.Hash.Remove(first.Member)
		n++
	}
	return n
}

// Encode writes the fields and then, in their order, the deadline of each, 0 for none.
func (h *ExpiringHash) Encode(e *Encoder) {
	h.Hash.Encode(e)
	h.each(func(f *Entry[string]) bool {
		at, _ := h.Due.Score(f.Key)
		e.Uvarint(uint64(at))
		return true
	})
}

// DecodeExpiringHash reads what Encode wrote.
func DecodeExpiringHash(d *Decoder, epoch uint64) Container {
	h := NewExpiringHash(DecodeHash(d, epoch).(*Hash))
	h.each(func(f *Entry[string]) bool {
		at := d.Uvarint()
		if at > MaxFieldDeadline {
			d.Fail("field with a deadline that is too late")
		} else if at > 0 {
			h.Due.Put(f.Key, float64(at))
		}
		return d.Err == nil
	})
	if h.Due.Size() == 0 {
		d.Fail("hash that lacks deadlines")
	}
	return h
}

func (h *ExpiringHash) Check() error {
	if err := h.Hash.Check(); err != nil {
		return err
	}
	if err := h.Due.Check(); err != nil {
		return err
	}
	if h.Due.Size() == 0 || h.Due.epoch != h.epoch {
		return fmt.Errorf("%d fields expire, since epoch %d, in a hash of epoch %d", h.Due.Size(), h.Due.epoch, h.epoch)
	}
	var err error
	h.Due.Each(0, h.Due.Size(), false, func(it Item) {
		if h.Find(it.Member) == nil || it.Score < 1 || it.Score > MaxFieldDeadline {
			err = fmt.Errorf("field %q is not there, or expires at %v", it.Member, it.Score)
		}
	})
	return err
}

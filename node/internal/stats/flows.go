package stats

import (
	"cmp"
	"maps"
	"math"
	"sync"
	"time"

	"github.com/trivetdb/trivet/fsm"
)

const (
	maxQueues  = 4096             // of each generation
	maxMarks   = 32               // of a queue
	maxKey     = 1024             // bytes of its key; longer ones are left out
	rateSlot   = 5 * time.Second  // what the rates are counted in
	rateWindow = 60 * time.Second // what they are the mean of
	rateSlots  = int64(rateWindow/rateSlot) + 1
)

// Flows know of each list, sorted set and stream how many elements came and went lately, and
// since when the oldest one waits. They see every entry of the log, and take its time, so a
// node that starts learns what its log still has.
//
// Queues that have not changed for long are forgotten: there are two generations, and when
// the new one is full, the old one goes.
type Flows struct {
	mu       sync.Mutex
	new, old map[queueKey]*queueFlow
}

type queueKey struct {
	db  int
	key string
}

// A queueFlow is what is known of a queue.
type queueFlow struct {
	since     int64  // when it was first seen, milliseconds
	length    uint64 // after the last change
	added     uint64 // since then
	removed   uint64
	head      fsm.End // of the last pop
	slots     [rateSlots]rateCount
	marks     []mark // the oldest first
	precision int64  // milliseconds between two marks at least
}

type rateCount struct {
	slot           int64 // its time, in rateSlots since 1970
	added, removed uint64
}

// A mark says that the elements after those of the mark before it, up to one, came at a time or
// soon after.
type mark struct {
	at    int64
	added uint64
}

// Add takes note of flows that happened at a time, in milliseconds since 1970.
func (f *Flows) Add(now int64, flows []fsm.Flow) {
	f.mu.Lock()
	defer f.mu.Unlock()
	var q *queueFlow
	for i := range flows {
		change := &flows[i]
		if len(change.Key) > maxKey {
			continue
		}
		if change.Change == 0 {
			flushed := func(k queueKey, _ *queueFlow) bool { return k.db == change.DB }
			maps.DeleteFunc(f.new, flushed)
			maps.DeleteFunc(f.old, flushed)
			q = nil
			continue
		}
		if q == nil || change.Key != flows[i-1].Key || change.DB != flows[i-1].DB {
			q = f.queue(now, change)
		}
		q.add(now, change)
	}
}

// Reset forgets everything, since changes were missed.
func (f *Flows) Reset() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.new, f.old = nil, nil
}

// queue returns what is known of a queue, which it may begin. The caller holds mu.
func (f *Flows) queue(now int64, change *fsm.Flow) *queueFlow {
	k := queueKey{change.DB, change.Key}
	if q := f.new[k]; q != nil {
		return q
	}
	q := f.old[k]
	delete(f.old, k)
	if q == nil {
		q = &queueFlow{since: now, precision: 1000}
	}
	if f.new == nil || len(f.new) == maxQueues {
		f.new, f.old = map[queueKey]*queueFlow{}, f.new
	}
	f.new[k] = q
	return q
}

func (q *queueFlow) add(now int64, change *fsm.Flow) {
	slot := now / rateSlot.Milliseconds()
	count := &q.slots[slot%rateSlots]
	if count.slot != slot {
		*count = rateCount{slot: slot}
	}
	q.length = uint64(change.Length)
	if n := change.Change; n > 0 {
		q.added += uint64(n)
		count.added += uint64(n)
		q.mark(now)
	} else {
		q.head = cmp.Or(change.Head, q.head)
		q.removed += uint64(-n)
		count.removed += uint64(-n)
	}
}

// mark notes that the elements up to the newest one had been added by now.
func (q *queueFlow) mark(now int64) {
	gone := q.added - min(q.length, q.added) // the first elements, of which none waits any more
	for len(q.marks) > 0 && q.marks[0].added <= gone {
		q.marks = q.marks[1:]
	}
	if len(q.marks) == 0 {
		q.precision = 1000
	} else { // the backlog may have shrunk
		q.precision = min(q.precision, max(1000, (now-q.marks[0].at)/(maxMarks/2)))
	}
	if n := len(q.marks); n > 0 && now-q.marks[n-1].at < q.precision {
		q.marks[n-1].added = q.added
		return
	}
	if len(q.marks) == maxMarks {
		kept := q.marks[:0]
		for i := 1; i < maxMarks; i += 2 {
			kept = append(kept, mark{q.marks[i-1].at, q.marks[i].added})
		}
		q.marks, q.precision = kept, max(q.precision, (now-kept[0].at)/int64(len(kept)))
	}
	q.marks = append(q.marks, mark{now, q.added})
}

// A Flow is what is known of a queue. Its rates are means over the last minute.
type Flow struct {
	Added, Removed uint64  // elements, since this node has seen the queue
	In, Out        float64 // elements a second
	Head           fsm.End // from which the last pop has taken
	// Oldest is how long the oldest element has waited if elements leave in the order in which
	// they came. It is precise to a sixth, and too short if the node started later.
	Oldest time.Duration
}

// Of returns what is known of a queue, and false if that is nothing.
func (f *Flows) Of(now int64, db int, key string) (Flow, bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	k := queueKey{db, key}
	q := f.new[k]
	if q == nil {
		q = f.old[k]
	}
	if q == nil {
		return Flow{}, false
	}
	flow := Flow{Added: q.added, Removed: q.removed, Head: q.head, Oldest: time.Duration(now-q.oldest(now)) * time.Millisecond}
	first := now/rateSlot.Milliseconds() - rateSlots + 1
	for _, c := range q.slots {
		if c.slot >= first {
			flow.In += float64(c.added)
			flow.Out += float64(c.removed)
		}
	}
	// The first slot is whole, the last one has only begun.
	seconds := float64(now-max(first*rateSlot.Milliseconds(), q.since)) / 1000
	seconds = math.Max(seconds, rateSlot.Seconds())
	flow.In /= seconds
	flow.Out /= seconds
	return flow, true
}

// oldest returns when the oldest element was added, and now for an empty queue.
func (q *queueFlow) oldest(now int64) int64 {
	switch {
	case q.length == 0:
		return now
	case q.length > q.added: // it was there before
		return min(q.since, now)
	}
	for _, m := range q.marks {
		if m.added > q.added-q.length {
			return min(m.at, now)
		}
	}
	return now
}

package waiting

import (
	"context"
	"slices"
	"time"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/node/internal/task"
)

// A queue has the tickets that wait for a key or, of a stream, for a consumer group. Woken tickets
// are kept apart, so the next one to wake is always at the front of a line.
type queue struct {
	key
	group   string
	stream  bool
	members int           // links to this queue, in a line or not
	asleep  [2]sortedLine // not woken; see sleepers
	trying  line          // woken for this queue, and have not reported back
	claimed int64         // how many elements or entries those may take
}

// sleepers returns the line of the tickets of a kind that are not woken. Clients may wait for a
// list and for a sorted set at the same key, and do not compete.
func (q *queue) sleepers(kind fsm.WaitKind) *sortedLine {
	if kind == fsm.WaitZSet {
		return &q.asleep[1]
	}
	return &q.asleep[0]
}

// add gives a waiter its ticket. The report of it came at a time.
func (d *Dispatcher) add(from *peer, c *change, at int64) {
	d.tickets++
	t := &ticket{id: c.id, of: from, since: c.since, order: d.tickets, kind: c.wait.Kind}
	t.group, t.want = c.wait.Group, c.wait.Count
	if t.since == 0 {
		t.since = max(at-c.age.Microseconds(), from.since) // reports take different times to arrive
	}
	from.since = max(from.since, t.since)
	if c.wait.Destination != nil {
		t.to = &key{c.db, string(c.wait.Destination)}
	}
	d.newest = max(d.newest, t.since)
	t.links = make([]link, len(c.wait.Keys))
	for i, name := range c.wait.Keys {
		q := d.makeQueue(c.db, name, t)
		q.members++
		t.links[i] = link{ticket: t, queue: q}
	}
	from.tickets[t.id] = t
	from.sum ^= t.id
	d.count.Add(1)
	if c.key >= 0 && c.key < len(t.links) {
		t.startTrying(&t.links[c.key], c.wakeup)
		d.moves.start(t)
		return
	}
	d.searched += t.sleep()
	if c.since == 0 && t.kind != fsm.WaitGroup {
		d.refuse(t)
	}
	d.wakeFor(t)
}

// refuse wakes a new waiter whose command fails at once, since the first of its keys
// that exists is of another kind.
func (d *Dispatcher) refuse(t *ticket) {
	for i := range t.links {
		k := &t.links[i]
		kind, _ := d.cfg.State.Elements(k.queue.db, k.queue.name)
		if kind == fsm.WaitNone {
			continue
		}
		if kind != t.kind {
			d.wakeOne(k, true)
		}
		return
	}
}

// remove takes a ticket out of all queues. It returns the one that the ticket was woken for, or
// nil.
func (d *Dispatcher) remove(t *ticket) (freed *queue) {
	if t.woken != nil {
		d.moves.stop(t)
		freed = t.stopTrying()
	} else {
		t.rise()
	}
	for i := range t.links {
		q := t.links[i].queue
		if q.members--; q.members == 0 {
			d.dropQueue(q)
		}
	}
	delete(t.of.tickets, t.id)
	t.of.sum ^= t.id
	d.count.Add(-1)
	return freed
}

// wakeFor wakes a ticket that has just gone to sleep if one of its keys has something for it. It
// skips queues in which an older ticket is asleep, since that one would have been woken.
func (d *Dispatcher) wakeFor(t *ticket) {
	for i := 0; i < len(t.links) && t.woken == nil; i++ {
		if k := &t.links[i]; k.queue.sleepers(t.kind).first() == k {
			d.wake(k.queue)
		}
	}
}

// wake wakes as many as the queue's key has elements, counting those who were woken
// already. So nobody tries in vain, and nobody is passed over. Elements of writes that are
// queued at this node count for its own waiters alone; see incoming. The caller holds mu.
func (d *Dispatcher) wake(q *queue) {
	if q.stream {
		d.wakeGroup(q)
		return
	}
	if q.asleep[0].first() == nil && q.asleep[1].first() == nil {
		return
	}
	kind, n := d.cfg.State.Elements(q.db, q.name)
	coming := d.incoming[q.key]
	if kind == fsm.WaitNone && coming.queued+coming.proposed > 0 {
		kind = fsm.WaitList
	}
	forAll, forOwn := int64(n), int64(n)
	if kind == fsm.WaitList {
		forAll += int64(coming.proposed)
		forOwn = forAll + int64(coming.queued)
	}
	for q.claimed < forOwn {
		k := q.sleepers(kind).first()
		if k == nil || k.ticket.kind != kind || q.claimed >= forAll && k.ticket.of.origin.ID != d.cfg.Self {
			return
		}
		d.wakeOne(k, false)
	}
}

// wakeOne wakes a sleeping ticket for the queue of one of its links. The caller holds mu.
func (d *Dispatcher) wakeOne(k *link, wrongType bool) {
	d.wakeups++
	t := k.ticket
	t.rise()
	t.startTrying(k, d.wakeups)
	d.moves.start(t)
	index := slices.IndexFunc(t.links, func(other link) bool { return other.queue == k.queue })
	t.of.wakeups = append(t.of.wakeups, wakeup{t.id, t.wakeup, index, wrongType})
	task.Signal(t.of.pending)
}

// Applied looks at the keys that an entry has changed, once it is applied. Batches are
// those of the entry. It must be called without the state's lock.
func (d *Dispatcher) Applied(batches []fsm.Batch, signals []fsm.Signal) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for i := range batches {
		d.arrived(batchID{batches[i].Origin, batches[i].Seq})
	}
	for _, s := range signals {
		if s.All {
			d.wakeDB(s.DB)
		} else if q := d.queues[key{s.DB, s.Key}]; q != nil {
			d.wake(q)
		}
		d.wakeStream(s)
	}
}

// wakeDB looks at all queues of a database that was flushed or swapped. The caller holds mu.
func (d *Dispatcher) wakeDB(db int) {
	for k, q := range d.queues {
		if k.db == db {
			d.wake(q)
		}
	}
}

// Ready reports whether a client need not wait: its command finds something or fails,
// and nobody waits for the same. A follower always reports false, as only the leader knows
// who waits.
func (d *Dispatcher) Ready(db int, wait fsm.Wait) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.term == 0 {
		return false
	}
	for _, name := range wait.Keys {
		k := key{db, string(name)}
		switch kind, _ := d.cfg.State.Elements(k.db, k.name); kind {
		case fsm.WaitNone:
		case wait.Kind:
			return d.queues[k] == nil
		default:
			return true
		}
	}
	return false
}

// takenPoll is how often WaitTaken looks.
const takenPoll = 100 * time.Microsecond

// WaitTaken returns once all who wait for a key now, and were woken for it, have
// reported back, or ctx ends.
func (d *Dispatcher) WaitTaken(ctx context.Context, db int, name string) {
	d.mu.Lock()
	last := d.tickets
	d.mu.Unlock()
	for d.busy(key{db, name}, last) {
		if task.Sleep(ctx, takenPoll) != nil {
			return
		}
	}
}

// busy reports whether somebody with a ticket up to the last is woken for a key. One who
// came too early for what is there is woken again at once.
func (d *Dispatcher) busy(k key, last uint64) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	q := d.queues[k]
	if q == nil {
		return false
	}
	for at := q.trying.first(); at != nil; at = q.trying.after(at) {
		if at.ticket.order <= last {
			return true
		}
	}
	return false
}

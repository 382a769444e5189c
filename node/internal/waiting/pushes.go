package waiting

import "github.com/trivetdb/trivet/fsm"

// The Dispatcher hears of pushes before they are applied. Who waits for what they bring
// is woken early, so that its pop shares their log entry, or takes the next: a job
// costs one round instead of two. Since a wakeup is a hint, a push may still fail.

// incoming counts elements of lists that are on their way to a key.
type incoming struct {
	// queued are in writes that wait for this node's next batch. Its own clients
	// can share that; those of other nodes would come before it.
	queued int
	// proposed are in batches that are on their way into the log.
	proposed int
}

// A batchID tells batches from each other.
type batchID struct {
	origin fsm.Origin
	seq    uint64
}

// graceWrites is for how many writes pushes are still counted when the last waiter has left. Workers
// that were all served by one entry are back in a moment, some of them after the next pushes.
const graceWrites = 1000

// Queued hears of a write that is about to wait for this node's next batch. It returns
// what Unqueued wants to know, and how many were woken for it. On a follower nobody waits,
// and it costs two atomic loads.
func (d *Dispatcher) Queued(db int, g *fsm.Group) (pushes []fsm.Push, woken int) {
	if d.count.Load() == 0 && (d.grace.Load() <= 0 || d.grace.Add(-1) < 0) {
		return nil, 0
	}
	if pushes = g.Pushes(db); len(pushes) == 0 {
		return nil, 0
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	before := d.wakeups
	for _, p := range pushes {
		d.expect(p, incoming{queued: p.N})
	}
	return pushes, int(d.wakeups - before)
}

// Unqueued hears that the write waits no more: it is in a batch, or was given up.
func (d *Dispatcher) Unqueued(pushes []fsm.Push) {
	if len(pushes) == 0 {
		return
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, p := range pushes {
		d.expect(p, incoming{queued: -p.N})
	}
}

// Proposing hears of a batch that is about to go into the log. The caller calls done
// when its outcome is known, or when nobody looks for it any more. It must be called before
// the batch is proposed: Applied would otherwise come first, and the elements would count
// twice.
func (d *Dispatcher) Proposing(b *fsm.Batch) (done func()) {
	if d.count.Load() == 0 {
		return func() {}
	}
	pushes := fsm.Pushes(b.Body)
	if len(pushes) == 0 {
		return func() {}
	}
	id := batchID{b.Origin, b.Seq}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.arrived(id)
	d.batches[id] = pushes
	for _, p := range pushes {
		d.expect(p, incoming{proposed: p.N})
	}
	return func() {
		d.mu.Lock()
		defer d.mu.Unlock()
		d.arrived(id)
	}
}

// arrived forgets what a batch brings: it is in the state now, or never will be.
func (d *Dispatcher) arrived(id batchID) {
	for _, p := range d.batches[id] {
		d.expect(p, incoming{proposed: -p.N})
	}
	delete(d.batches, id)
}

// expect counts elements that come to a key, and wakes who waits for them. Counts never go
// below zero: Open forgets them, and what was under way then is still subtracted later. The
// caller holds mu.
func (d *Dispatcher) expect(p fsm.Push, more incoming) {
	k := key{p.DB, p.Key}
	in := d.incoming[k]
	in.queued = max(0, in.queued+more.queued)
	in.proposed = max(0, in.proposed+more.proposed)
	if in.queued > 0 || in.proposed > 0 {
		d.incoming[k] = in
	} else {
		delete(d.incoming, k)
	}
	if q := d.queues[k]; q != nil && (more.queued > 0 || more.proposed > 0) {
		d.wake(q)
	}
}

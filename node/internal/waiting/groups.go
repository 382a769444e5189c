package waiting

import "github.com/trivetdb/trivet/fsm"

// Clients in XREADGROUP wait in a queue for each consumer group. Each takes as many
// entries as its COUNT says, so as many are woken as there are entries for. Where the
// group is gone all are woken, to get an error.

// makeQueue returns the queue of a ticket for a key, and makes it if there is none. The caller
// holds mu.
func (d *Dispatcher) makeQueue(db int, name []byte, t *ticket) *queue {
	if t.kind != fsm.WaitGroup {
		q := d.queues[key{db, string(name)}]
		if q == nil {
			q = &queue{key: key{db, string(name)}}
			d.queues[q.key] = q
		}
		return q
	}
	q := d.groups[key{db, string(name)}][t.group]
	if q == nil {
		q = &queue{key: key{db, string(name)}, group: t.group, stream: true}
		if d.groups[q.key] == nil {
			d.groups[q.key] = map[string]*queue{}
		}
		d.groups[q.key][t.group] = q
	}
	return q
}

// dropQueue forgets a queue without tickets, so that idle keys take no memory.
func (d *Dispatcher) dropQueue(q *queue) {
	if !q.stream {
		delete(d.queues, q.key)
		return
	}
	delete(d.groups[q.key], q.group)
	if len(d.groups[q.key]) == 0 {
		delete(d.groups, q.key)
	}
}

// wakeGroup is wake for a consumer group.
func (d *Dispatcher) wakeGroup(q *queue) {
	sleepers := q.sleepers(fsm.WaitGroup)
	if sleepers.first() == nil {
		return
	}
	n, ok := d.cfg.State.Unread(q.db, q.name, q.group)
	for sleepers.first() != nil && (!ok || q.claimed < int64(n)) {
		d.wakeOne(sleepers.first(), false)
	}
}

// wakeStream looks at the groups that a signal is about.
func (d *Dispatcher) wakeStream(s fsm.Signal) {
	if !s.All {
		for _, q := range d.groups[key{s.DB, s.Key}] {
			d.wakeGroup(q)
		}
		return
	}
	for k, groups := range d.groups {
		if k.db == s.DB {
			for _, q := range groups {
				d.wakeGroup(q)
			}
		}
	}
}

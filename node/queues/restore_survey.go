package queues

import (
	"cmp"
	"maps"
)

// jobCounts has how many unfinished jobs of each identity there are.
type jobCounts map[uint64]int32

// survey finds the jobs that the queue has now. Workers move them meanwhile, and one that is overlooked would run twice.
// So it reads until two readings agree, or twice from each end: at the end where jobs are added, none can shift past it.
func (q *queueRestore) survey(p *restorePass) error {
	if q.present == nil {
		q.present = jobCounts{}
	}
	for round := range 4 {
		found, err := q.readAll(p, round%2 == 0)
		if err != nil || round > 0 && maps.Equal(found, q.present) {
			return err
		}
		for identity, n := range found {
			q.present[identity] = max(q.present[identity], n)
		}
	}
	return nil
}

// readAll reads the states in the order in which jobs pass through them.
func (q *queueRestore) readAll(p *restorePass, reversed bool) (jobCounts, error) {
	found, live := jobCounts{}, q
	if q.plain() && p.handled == nil { // its workers may have taken leases since
		live = &queueRestore{Queue: leases.make(q.DB, q.Name)}
	}
	for _, state := range []State{Delayed, Waiting, Running, Failed} {
		sources, err := live.sources(p.now, state)
		for _, s := range sources {
			if err = cmp.Or(err, sameType(p, s.key)); err == nil {
				err = eachPage(p.now, byIndex(s, reversed), func(page []element) error { return q.note(p.now, state, page, found) })
			}
		}
		if err != nil {
			return nil, err
		}
	}
	return found, nil
}

// byIndex keeps a listReader from following its last job, which a retry may have taken to the other end.
func byIndex(s source, reversed bool) source {
	read := s.read
	s.read = func(c *client, from position, n int, _ bool) ([]element, error) {
		page, err := read(c, from, n, reversed)
		if last := len(page) - 1; last >= 0 && (page[last].holder == fromFront || page[last].holder == fromBack) {
			page[last].after.anchored = false
		}
		return page, err
	}
	return s
}

func sameType(p *restorePass, key string) error {
	was, err := p.then.text("TYPE", key)
	if err != nil || was == "none" {
		return err
	}
	is, err := p.now.text("TYPE", key)
	if err == nil && is != "none" && is != was {
		return errorf(ErrInvalid, "%s was a %s, and is a %s now: rename or delete it first", printable(key), typeName(was), typeName(is))
	}
	return err
}

func (q *queueRestore) note(c *client, state State, page []element, found jobCounts) error {
	if !q.library.restorer.stores() {
		for _, e := range page {
			found[q.identity(c, state, e)]++
		}
		return nil
	}
	for n := 1; len(page) > 0; { // a stamp may be as large as its job
		some, before := page[:min(n, len(page))], c.received
		var reads [][]any
		for i := range some {
			some[i].text = q.idIn(c, state, some[i])
			reads = append(reads, q.readStamp(some[i].text))
		}
		err := c.prefetch(reads)
		for i := 0; i < len(some) && err == nil; i++ {
			var value string
			value, err = c.text(reads[i]...)
			if !q.isOldFailure(c, state, some[i].text) {
				found[fingerprint(some[i].text, q.stampOf(value))] = 1
			}
		}
		if c.forget(); err != nil {
			return err
		}
		page, n = page[len(some):], max(min(16*n, n*restoreBytes/max(c.received-before, 1)), 1)
	}
	return nil
}

// wasPending reports whether a job had yet to run. RQ goes on listing one as finished or failed when it repeats, or is enqueued again.
func (q *queueRestore) wasPending(then *client, id string) (bool, error) {
	if q.pending != nil {
		return q.pending[fingerprint(id)], nil
	}
	found := map[uint64]bool{}
	for _, state := range []State{Delayed, Waiting, Running} {
		sources, err := q.sources(then, state)
		for i := 0; i < len(sources) && err == nil; i++ {
			err = eachPage(then, sources[i], func(page []element) error {
				for _, e := range page {
					found[fingerprint(q.idIn(then, state, e))] = true
				}
				return nil
			})
		}
		if err != nil {
			return false, err
		}
	}
	q.pending = found
	return found[fingerprint(id)], nil
}

// isOldFailure reports whether RQ lists a job as failed that was enqueued again since.
func (q *queueRestore) isOldFailure(c *client, state State, id string) bool {
	if q.library != rq || state != Failed {
		return false
	}
	status, _ := c.text("HGET", "rq:job:"+id, "status")
	return status == "queued" || status == "scheduled"
}

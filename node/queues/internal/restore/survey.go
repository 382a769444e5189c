package restore

import (
	"cmp"
	"maps"

	"github.com/trivetdb/trivet/node/queues/internal/libraries/plain"
	"github.com/trivetdb/trivet/node/queues/internal/message"
	"github.com/trivetdb/trivet/node/queues/internal/model"
	"github.com/trivetdb/trivet/node/queues/internal/place"
	"github.com/trivetdb/trivet/node/queues/internal/wire"
)

// survey finds the jobs that the queue has now. Workers move them meanwhile, and one that is overlooked would run twice.
// So it reads until two readings agree, or twice from each end: at the end where jobs are added, none can shift past it.
func (q *queueRestore) survey(p *restorePass) error {
	if q.present == nil {
		q.present = model.JobCounts{}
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
func (q *queueRestore) readAll(p *restorePass, reversed bool) (model.JobCounts, error) {
	found, live := model.JobCounts{}, q
	if q.Plain() && p.Handled == nil { // its workers may have taken leases since
		live = &queueRestore{Queue: plain.Leased.Make(q.DB, q.Name)}
	}
	for _, state := range []model.State{model.Delayed, model.Waiting, model.Running, model.Failed} {
		sources, err := live.sources(p.Now, state)
		for _, s := range sources {
			if err = cmp.Or(err, sameType(p, s.Key)); err == nil {
				err = byIndex(s, reversed).EachPage(p.Now, func(page []place.Element) error { return q.note(p.Now, state, page, found) })
			}
		}
		if err != nil {
			return nil, err
		}
	}
	return found, nil
}

// byIndex keeps a listReader from following its last job, which a retry may have taken to the other end.
func byIndex(s place.Source, reversed bool) place.Source {
	read := s.Read
	s.Read = func(c *wire.Client, from place.Position, n int, _ bool) ([]place.Element, error) {
		page, err := read(c, from, n, reversed)
		if last := len(page) - 1; last >= 0 && (page[last].Holder == place.FromFront || page[last].Holder == place.FromBack) {
			page[last].After.Anchored = false
		}
		return page, err
	}
	return s
}

func sameType(p *restorePass, key string) error {
	was, err := p.Then.Text("TYPE", key)
	if err != nil || was == "none" {
		return err
	}
	is, err := p.Now.Text("TYPE", key)
	if err == nil && is != "none" && is != was {
		return message.Errorf(message.ErrInvalid, "%s was a %s, and is a %s now: rename or delete it first", message.Printable(key), message.TypeName(was), message.TypeName(is))
	}
	return err
}

func (q *queueRestore) note(c *wire.Client, state model.State, page []place.Element, found model.JobCounts) error {
	if !q.Lib.Restorer.Stores() {
		for _, e := range page {
			found[q.identity(c, state, e)]++
		}
		return nil
	}
	for n := 1; len(page) > 0; { // a stamp may be as large as its job
		some, before := page[:min(n, len(page))], c.Received
		var reads [][]any
		for i := range some {
			some[i].Text = q.IDIn(c, state, some[i])
			reads = append(reads, q.readStamp(some[i].Text))
		}
		err := c.Prefetch(reads)
		for i := 0; i < len(some) && err == nil; i++ {
			var value string
			value, err = c.Text(reads[i]...)
			if requeued := q.Lib.Restorer.Requeued; state != model.Failed || requeued == nil || !requeued(c, &q.Queue, some[i].Text) {
				found[model.Fingerprint(some[i].Text, q.stampOf(value))] = 1
			}
		}
		if c.Forget(); err != nil {
			return err
		}
		page, n = page[len(some):], max(min(16*n, n*restoreBytes/max(c.Received-before, 1)), 1)
	}
	return nil
}

// wasPending reports whether a job had yet to run. See Restorer.Requeued.
func (q *queueRestore) wasPending(then *wire.Client, id string) (_ bool, err error) {
	if q.pending == nil {
		q.pending, err = q.idsIn(then, model.Delayed, model.Waiting, model.Running)
	}
	return q.pending[model.Fingerprint(id)] > 0, err
}

// wasRepeated reports whether several jobs had a text. Then the text does not tell an old job from a new one.
func (q *queueRestore) wasRepeated(then *wire.Client, text string) (_ bool, err error) {
	if q.texts == nil {
		q.texts, err = q.countBy(then, restoreOrder, func(_ model.State, e place.Element) string { return e.Text })
	}
	return q.texts[model.Fingerprint(text)] > 1, err
}

// idsIn returns the IDs of the jobs in some states.
func (q *queueRestore) idsIn(c *wire.Client, states ...model.State) (model.JobCounts, error) {
	found, err := q.countBy(c, states, func(state model.State, e place.Element) string { return q.IDIn(c, state, e) })
	for id := range found {
		found[id] = 1
	}
	return found, err
}

// countBy counts the jobs in some states by their names.
func (q *queueRestore) countBy(c *wire.Client, states []model.State, name func(model.State, place.Element) string) (model.JobCounts, error) {
	found := model.JobCounts{}
	for _, state := range states {
		sources, err := q.sources(c, state)
		for i := 0; i < len(sources) && err == nil; i++ {
			err = sources[i].Each(c, func(e place.Element) error {
				found[model.Fingerprint(name(state, e))]++
				return nil
			})
		}
		if err != nil {
			return nil, err
		}
	}
	return found, nil
}

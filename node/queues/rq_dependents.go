package queues

import (
	"maps"
	"slices"
)

// dependents is the review of RQ jobs that are to be deleted. RQ queues a deferred job when its
// last dependency finishes, which a deleted one never does.
type dependents struct {
	x        *execution
	deferred map[string]bool // IDs of the jobs that wait for one of the plan, directly or not
	deleted  []string        // IDs of the plan's own deferred jobs
	hidden   bool            // the user may not look for dependents
}

func reviewDependents(x *execution) review { return &dependents{x: x, deferred: map[string]bool{}} }

func (d *dependents) admit(c *client, batch []element) (_ []element, err error) {
	for _, e := range batch {
		if d.x.place[e.after.source].held {
			d.deleted = append(d.deleted, e.text)
		}
	}
	for ids := textsOf(batch); len(ids) > 0 && !d.hidden; {
		if ids, err = d.find(c, ids); denied(err) {
			d.hidden = true
		} else if err != nil {
			return nil, err
		}
	}
	return batch, nil
}

// find records the deferred jobs that depend on some others, and returns those that are new.
func (d *dependents) find(c *client, ids []string) (found []string, _ error) {
	sets, err := c.callEach(ids, func(id string) [][]any { return [][]any{{"SMEMBERS", "rq:job:" + id + ":dependents"}} })
	if err != nil {
		return nil, err
	}
	var listed []string
	for _, set := range sets {
		listed = append(listed, texts(set[0])...)
	}
	for part := range slices.Chunk(listed, stepJobs) {
		statuses, err := c.callEach(part, func(id string) [][]any { return [][]any{{"HGET", "rq:job:" + id, "status"}} })
		if err != nil {
			return nil, err
		}
		for i, id := range part {
			if statuses[i][0] == "deferred" && !d.deferred[id] {
				d.deferred[id], found = true, append(found, id)
			}
		}
	}
	return found, nil
}

func (d *dependents) conclude(_ *client, p *Plan) error {
	for _, id := range d.deleted {
		delete(d.deferred, id)
	}
	ids := slices.Sorted(maps.Keys(d.deferred))
	for i, id := range ids {
		ids[i] = printable(id)
	}
	switch {
	case d.hidden:
		p.warn("Jobs that depend on the deleted ones stay deferred forever. You may not read whether there are any.")
	case len(ids) > 0:
		p.warn("This leaves %s deferred forever, waiting for the deleted jobs: %s.", plural(int64(len(ids)), "dependent job"), someOf(ids))
	}
	return nil
}

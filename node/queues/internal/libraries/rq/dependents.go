package rq

import (
	"maps"
	"slices"

	"github.com/trivetdb/trivet/node/queues/internal/message"
	"github.com/trivetdb/trivet/node/queues/internal/model"
	"github.com/trivetdb/trivet/node/queues/internal/place"
	"github.com/trivetdb/trivet/node/queues/internal/wire"
)

// dependents is the review of RQ jobs that are to be deleted. RQ looks at a deferred job only when
// one of its dependencies finishes, and then ignores those that are missing. So the job runs if it
// still has another one to wait for, and otherwise stays deferred.
type dependents struct {
	x       *model.Draft
	prefix  prefix
	deleted map[string]bool     // IDs of the plan's jobs that are deferred, or have dependents
	waiting map[string][]string // IDs of the deferred jobs that depend on a job, by its ID
	hidden  bool                // the user may not look for dependents
}

func reviewDependents(c *wire.Client, x *model.Draft) (model.Review, error) {
	d := &dependents{x: x, prefix: prefixOf(x.Queue.Entry), deleted: map[string]bool{}, waiting: map[string][]string{}}
	return model.Review{Admit: d.admit, Conclude: d.conclude}, keepRepeated(c, x)
}

func (d *dependents) admit(c *wire.Client, batch []place.Element) ([]place.Element, error) {
	if d.hidden {
		return batch, nil
	}
	var ids []string
	for _, e := range batch {
		ids = append(ids, jobID(d.x.Request.State, e))
	}
	err := d.find(c, ids)
	for i, id := range ids {
		if d.x.Place[batch[i].After.Source].Held || d.waiting[id] != nil {
			d.deleted[id] = true
		}
	}
	if d.hidden = wire.Denied(err); d.hidden {
		return batch, nil
	}
	return batch, err
}

// find records the deferred jobs that depend on some others.
func (d *dependents) find(c *wire.Client, ids []string) error {
	sets, err := rqSets(c, ids, d.prefix.dependents)
	if err != nil {
		return err
	}
	status, err := c.Field("status", d.prefix.job(""), slices.Concat(sets...))
	for i, set := range sets {
		if set = slices.DeleteFunc(set, func(id string) bool { return status[id] != "deferred" }); len(set) > 0 {
			d.waiting[ids[i]] = set
		}
	}
	return err
}

// rqSets returns the members of a set of each job.
func rqSets(c *wire.Client, ids []string, key func(id string) string) (sets [][]string, _ error) {
	replies, err := c.CallEach(ids, func(id string) [][]any { return [][]any{{"SMEMBERS", key(id)}} })
	for _, reply := range replies {
		sets = append(sets, wire.Texts(reply[0]))
	}
	return sets, err
}

// survivors returns the deferred jobs that depend on some others, and are not deleted.
func (d *dependents) survivors(ids []string) (found []string) {
	for _, id := range ids {
		found = append(found, d.waiting[id]...)
	}
	slices.Sort(found)
	return slices.DeleteFunc(slices.Compact(found), func(id string) bool { return d.deleted[id] })
}

// fates returns the jobs that can run without a deleted dependency, and those that stay deferred.
func (d *dependents) fates(c *wire.Client) (run, stay []string, _ error) {
	direct := d.survivors(slices.Collect(maps.Keys(d.deleted)))
	needs, err := rqSets(c, direct, d.prefix.dependencies)
	if err != nil {
		return nil, nil, err
	}
	status, err := c.Field("status", d.prefix.job(""), slices.Concat(needs...))
	if err != nil {
		return nil, nil, err
	}
	pending := func(id string) bool { return !d.deleted[id] && status[id] != "" && status[id] != "finished" }
	canceled := func(id string) bool { return !d.deleted[id] && status[id] == "canceled" }
	var next []string
	for i, id := range direct {
		if !slices.ContainsFunc(needs[i], pending) || slices.ContainsFunc(needs[i], canceled) {
			next = append(next, id)
		}
	}
	stuck := map[string]bool{}
	isStuck := func(id string) bool { return stuck[id] }
	for ; len(next) > 0; next = slices.DeleteFunc(d.survivors(next), isStuck) {
		for _, id := range next {
			stuck[id] = true
		}
		if err := d.find(c, next); err != nil {
			return nil, nil, err
		}
	}
	return slices.DeleteFunc(direct, isStuck), slices.Sorted(maps.Keys(stuck)), nil
}

func (d *dependents) conclude(c *wire.Client, p *model.Draft) error {
	run, stay, err := d.fates(c)
	if d.hidden || wire.Denied(err) {
		p.Warn("Jobs that depend on the deleted ones run without them, or stay deferred forever. You may not read whether there are any.")
		return nil
	}
	warn := func(format string, ids []string) {
		for i, id := range ids {
			ids[i] = message.Printable(id)
		}
		p.WarnOf(int64(len(ids)), "dependent job", format, message.SomeOf(ids))
	}
	warn("This lets %s run without the deleted jobs, once the other dependencies finish: %s.", run)
	warn("This leaves %s deferred forever, waiting for the deleted jobs: %s.", stay)
	return err
}

// keepRepeated tells the script which IDs may wait once more, so that a deletion has to leave the job's data. To search the
// list for each job of a large deletion would take too long.
func keepRepeated(c *wire.Client, d *model.Draft) (err error) {
	if d.Request.State != model.Waiting || d.Request.All && d.Request.Limit == 0 {
		return nil
	}
	var all []uint64
	if d.Request.All {
		err = d.Queue.Places[model.Waiting][0].Each(c, func(e place.Element) error {
			all = append(all, model.Fingerprint(e.Text))
			return nil
		})
	}
	slices.Sort(all)
	repeated := map[uint64]bool{}
	for i := 1; i < len(all); i++ {
		if all[i] == all[i-1] {
			repeated[all[i]] = true
		}
	}
	d.Details = func(e place.Element) []string {
		if !d.Request.All || repeated[model.Fingerprint(e.Text)] {
			return []string{"repeats"}
		}
		return nil
	}
	return err
}

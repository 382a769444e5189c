package queues

import (
	"fmt"
	"slices"
)

// A review looks at the jobs of a plan while they are counted, for what the action would do
// beyond them. It only reads.
type review interface {
	// admit returns the jobs of a batch that belong in the plan. An error refuses the plan.
	admit(c *client, batch []element) ([]element, error)
	// conclude adds its findings to the plan, once all jobs are counted.
	conclude(c *client, p *Plan) error
}

// reviews returns those that the request needs.
func (x *execution) reviews(c *client) (all []review, err error) {
	q, r := &x.queue, x.request
	if q.shares(r.State) {
		all = append(all, &ownJobs{queue: q, request: r})
	}
	if r.Action == Delete && r.State == Delayed && r.All {
		all = append(all, &heldJobs{place: x.place})
	}
	if r.NewData != "" {
		all = append(all, editing{x})
	}
	switch {
	case r.Action == Move:
		x.move, err = newMove(c, q, r.To)
		if all = append(all, x.move); err == nil && r.To.library == huey {
			all = append(all, hueyMoving{r.To})
		}
	case r.Action == RunNow && q.library == huey:
		all = append(all, hueyRunning{x})
	case r.Action == RunNow && r.All && q.library.schedulers != nil:
		all = append(all, &nextRuns{})
	case r.Action == Delete && q.library.deleting != nil:
		all = append(all, q.library.deleting(x))
	case r.Action == Retry && q.library.retrying != nil:
		all = append(all, q.library.retrying(x))
	}
	if q.library == rq && r.Action == Delete && r.State == Waiting {
		x.repeats, err = findRepeats(c, q, r)
	}
	if err == nil && q.library == &plainList && r.All {
		err = checkUnbound(c, q)
	}
	return all, err
}

// admit passes a batch through the reviews, and counts the jobs that are left.
func (x *execution) admit(c *client, reviews []review, batch []element) (n int, err error) {
	for _, r := range reviews {
		if batch, err = r.admit(c, batch); err != nil {
			return 0, err
		}
	}
	for _, e := range batch {
		x.count(e)
	}
	return len(batch), nil
}

// heldJobs counts the deferred jobs among delayed ones.
type heldJobs struct {
	place place
	count int64
}

func (r *heldJobs) admit(_ *client, batch []element) ([]element, error) {
	for _, e := range batch {
		if r.place[e.after.source].held {
			r.count++
		}
	}
	return batch, nil
}

func (r *heldJobs) conclude(_ *client, p *Plan) error {
	if r.count > 0 {
		p.warn("That includes %s, waiting for other jobs.", plural(r.count, "deferred job"))
	}
	return nil
}

// An ownJobs review keeps an action on one queue from the other jobs in a place that all queues
// of a library share.
type ownJobs struct {
	queue   *Queue
	request Request
	others  int64
}

func (o *ownJobs) admit(_ *client, batch []element) ([]element, error) {
	size := len(batch)
	batch = slices.DeleteFunc(batch, func(e element) bool { return o.queue.library.queueOf(e.text) != o.queue.local() })
	if o.others += int64(size - len(batch)); o.others > 0 && !o.request.All {
		return nil, errorf(ErrNotFound, "a job that you named does not belong to %s; the queue called %s has the %s jobs of all %s queues",
			printable(o.queue.Name), printable(o.queue.namespace+All), o.request.State, o.queue.Library)
	}
	return batch, nil
}

func (o *ownJobs) conclude(_ *client, p *Plan) error {
	if o.others > 0 {
		p.warn("This leaves alone %s of other queues. The queue called %s has them all.", plural(o.others, string(o.request.State)+" job"), printable(o.queue.namespace+All))
	}
	return nil
}

func textsOf(batch []element) []string {
	all := make([]string, len(batch))
	for i, e := range batch {
		all[i] = e.text
	}
	return all
}

// plural returns a number with its noun, such as "1 job" or "2 jobs".
func plural(n int64, noun string) string {
	if n != 1 {
		noun += "s"
	}
	return fmt.Sprintf("%d %s", n, noun)
}

package queues

import (
	"cmp"
	"context"
	"errors"
	"maps"
)

// follow finds a job in any state. It looks in the order in which jobs move on, so as not to miss one that does.
func (q *Queue) follow(ctx context.Context, conn Conn, name string) (Job, error) {
	whole := *q
	whole.places, whole.States = maps.Clone(q.places), nil
	maps.Copy(whole.places, q.shared)
	var hidden error
	for _, s := range []State{Deferred, Delayed, Waiting, Running, Failed, Completed} {
		if p := whole.places[s]; p == nil || p[0].read == nil || p.uncounted() {
			continue
		}
		whole.States = []State{s}
		switch j, err := whole.Job(ctx, conn, s, name); {
		case denied(err):
			hidden = err
		case !errors.Is(err, ErrNotFound):
			return j, err
		}
	}
	if q.library.outcome != nil {
		c := q.open(ctx, conn)
		defer c.leave()
		if _, j, err := q.result(c, q.library.queue(q.entry).places[Failed], name); err != nil || j.State != "" {
			return j, err
		}
	}
	return Job{}, cmp.Or(hidden, errorf(ErrNotFound, "%s has no job %s%s", printable(q.Name), printable(name), q.library.noOutcome))
}

// Package action counts the jobs of a request, and then retries, runs, deletes or moves them with Lua scripts.
package action

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/trivetdb/trivet/node/queues/internal/libraries/plain"
	"github.com/trivetdb/trivet/node/queues/internal/message"
	"github.com/trivetdb/trivet/node/queues/internal/model"
	"github.com/trivetdb/trivet/node/queues/internal/place"
	"github.com/trivetdb/trivet/node/queues/internal/wire"
)

// A Plan is an action whose jobs are counted, for the user to confirm. Its steps touch no other
// jobs, even if more arrive meanwhile.
type Plan struct {
	model.Draft
	run *execution
}

// NewPlan counts the jobs of a request, and changes nothing.
func NewPlan(ctx context.Context, conn wire.Conn, q *model.Queue, r model.Request) (*Plan, error) {
	if err := allows(q, r); err != nil {
		return nil, err
	}
	p := newPlan(*q, r)
	x := p.run
	if r.Action == model.Pause || r.Action == model.Resume {
		p.Question, p.Warning = fmt.Sprintf("%s %s?", verbs[r.Action], message.Printable(q.Name)), q.Lib.Warnings[model.Pause]
		return p, nil
	}
	c := q.Open(ctx, conn)
	defer c.Leave()
	reviews, err := x.reviews(c)
	if err != nil {
		return nil, err
	}
	take := func(batch []place.Element) (int, error) { return x.admit(c, reviews, batch) }
	if r.All {
		err = selectAll(q, c, r.State, x.Place, r.Filter, r.Limit, take)
	} else {
		p.Missing, err = x.takeNamed(c, take)
	}
	if err != nil {
		return nil, err
	}
	if p.Count = x.seal(); p.Count == 0 && len(p.Missing) > 0 {
		return nil, notFound(q, r, p.Missing)
	}
	for _, review := range reviews {
		if review.Conclude == nil {
			continue
		}
		if err := review.Conclude(c, x.Draft); err != nil {
			return nil, err
		}
	}
	x.postpone(x.Last)
	for _, why := range slices.Sorted(maps.Keys(p.Refused)) {
		p.WarnOf(p.Refused[why], "job", "This skips %s: %s.", why)
	}
	if p.Count > 0 {
		p.Warn("%s", q.Lib.Warnings[r.Action])
	}
	p.Question = questionFor(q, r, p.Count)
	return p, nil
}

// takeNamed passes the named jobs to take, in as few batches as their size allows.
func (x *execution) takeNamed(c *wire.Client, take func([]place.Element) (int, error)) (missing []string, refusal error) {
	var batch []place.Element
	size := 0
	flush := func() {
		if refusal == nil {
			_, refusal = take(batch)
		}
		batch, size = nil, 0
	}
	r := x.Request
	missing, err := x.Queue.SelectNamed(c, r.State, x.Place, slices.Concat(r.Refs, r.IDs), func(e place.Element) {
		if batch, size = append(batch, e), size+len(e.Text); size > place.BatchBytes {
			flush()
		}
	})
	if err != nil {
		return nil, err
	}
	flush()
	return missing, refusal
}

var verbs = map[model.Action]string{model.Release: "Release", model.Retry: "Retry", model.Delete: "Delete", model.RunNow: "Run", model.Move: "Move", model.Pause: "Pause", model.Resume: "Resume"}

func questionFor(q *model.Queue, r model.Request, count int64) string {
	of, rest := message.Printable(q.Name), ""
	if q.Key == "" {
		of = "all " + q.Library + " queues"
	}
	switch r.Action {
	case model.Delete:
		rest = " permanently"
	case model.RunNow:
		rest = " now"
	case model.Move:
		rest = " to " + message.Printable(r.To.Name)
	}
	kind := string(r.State)
	if r.Abandoned {
		kind = "abandoned"
	}
	return fmt.Sprintf("%s %s of %s%s?", verbs[r.Action], message.Plural(count, kind+" job"), of, rest)
}

func notFound(q *model.Queue, r model.Request, names []string) error {
	list := make([]string, len(names))
	for i, name := range names {
		list[i] = message.Printable(name)
	}
	hint := ""
	if r.Action == model.RunNow && slices.ContainsFunc(q.Places[r.State], func(s place.Source) bool { return s.Held }) {
		hint = "; a job that waits for other jobs cannot be run early"
	}
	return message.Errorf(message.ErrNotFound, "%s has no %s job %s%s", message.Printable(q.Name), r.State, message.SomeOf(list), hint)
}

// revives reports whether a request brings back jobs that the server has set aside. Their library has no part in that.
func revives(q *model.Queue, r model.Request) bool {
	return r.Action == model.Retry && r.State == model.Waiting && plain.HoldsDead(q)
}

// maxNamed limits the refs and IDs of a request.
const maxNamed = 10_000

// allows returns an error unless the request is complete, and possible for this queue.
func allows(q *model.Queue, r model.Request) error {
	named := len(r.Refs) + len(r.IDs)
	always := q.Lib != nil && q.Lib.AlwaysRuns && r.Action == model.RunNow && r.State == model.Delayed
	offered := slices.Contains(q.Actions[r.State], r.Action)
	switch {
	case verbs[r.Action] == "":
		return message.Errorf(message.ErrInvalid, "action %q: use retry, release, delete, run, move, pause or resume", r.Action)
	case r.Action == model.Retry && !revives(q, r) && !offered && q.Lib != nil && q.Lib.NoRetry != "":
		return message.Errorf(message.ErrUnsupported, "%s", q.Lib.NoRetry)
	case (r.Action == model.Pause || r.Action == model.Resume) && q.Pausable:
		return nil
	case q.ReadOnly != "" && !always && !offered:
		return message.Errorf(message.ErrUnsupported, "%s", q.ReadOnly)
	case (r.Action == model.Pause || r.Action == model.Resume) && q.Unpausable != "":
		return message.Errorf(message.ErrUnsupported, "%s", q.Unpausable)
	case (r.Action == model.Pause || r.Action == model.Resume) && q.IsAll():
		return message.Errorf(message.ErrUnsupported, "%s cannot be paused or resumed: it stands for all queues of %s, so name each of them", message.Printable(q.Name), q.Library)
	case r.Action == model.Pause || r.Action == model.Resume:
		return message.Errorf(message.ErrUnsupported, "%s cannot be paused or resumed: that needs a queue of BullMQ, RQ or asynq, or one on trivet whose workers pop their jobs", message.Printable(q.Name))
	case r.All == (named > 0):
		return message.Errorf(message.ErrInvalid, "name some jobs or ask for all, but not both")
	case r.Abandoned && (!r.All || r.State != model.Running):
		return message.Errorf(message.ErrInvalid, "abandoned only goes with all running jobs")
	case !r.All && (r.Filter != model.Filter{} || r.Limit != 0):
		return message.Errorf(message.ErrInvalid, "a search, a group or a limit cannot be combined with named jobs")
	case slices.Contains(r.IDs, "") || slices.Contains(r.Refs, ""):
		return message.Errorf(message.ErrInvalid, "the ID of a job cannot be empty")
	case r.Parents != "" && (r.Action != model.Delete || r.Parents != model.DeleteParents && r.Parents != model.RunParents):
		return message.Errorf(message.ErrInvalid, `parents is "delete" or "run", and only goes with the action delete`)
	case r.Action != model.Move && r.To != nil:
		return message.Errorf(message.ErrInvalid, "only the action move has a destination")
	case r.NewData != "" && (r.Action != model.Retry || named != 1):
		return message.Errorf(message.ErrInvalid, "new data can be given only when retrying one job by its ID")
	case r.Limit < 0:
		return message.Errorf(message.ErrInvalid, "the limit cannot be negative")
	case named > maxNamed:
		return message.Errorf(message.ErrInvalid, "name at most %d jobs at a time", maxNamed)
	case r.Action == model.Move && (r.To == nil || r.To.Lib == nil):
		return message.Errorf(message.ErrInvalid, "name the queue to move the jobs to")
	case q.Shares(r.State) && slices.Contains(q.Lib.Actions[r.State], r.Action):
		return nil
	}
	if err := q.Lists(r.State); err != nil {
		return err
	}
	switch {
	case offered || always:
		return nil
	case r.Action == model.Move && q.Lib.IDs:
		return q.KeptApart()
	}
	return message.Errorf(message.ErrUnsupported, "the %s jobs of %s do not support the action %s", r.State, message.Printable(q.Name), r.Action)
}

// Step carries out the next part of the plan in one atomic script, and returns the totals so
// far. It can use any connection of the user who made the plan, and be called again after an error.
func (p *Plan) Step(ctx context.Context, conn wire.Conn) (Progress, error) {
	return p.run.step(ctx, conn)
}

// rehearsalMark goes before a script that is to change nothing, so that the node logs no job action.
const rehearsalMark = "-- trivet rehearsal\n"

// Rehearse runs the scripts of a plan without their writes, and returns the refusals or the error
// that its steps would meet. It must be called before the first step.
func (p *Plan) Rehearse(ctx context.Context, conn wire.Conn) (Progress, error) {
	x := *p.run
	x.rehearsal, x.freed = true, map[string]int{}
	x.tally.used = make([]bool, len(x.tally.hashes))
	for {
		progress, err := x.step(ctx, conn)
		if err != nil || progress.Finished {
			progress.Relatives = p.Relatives // scripts that delete nothing count a parent once for each child
			return progress, err
		}
	}
}

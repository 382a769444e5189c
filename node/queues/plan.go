package queues

import (
	"context"
	"fmt"
	"slices"
	"strings"
)

// An Action changes jobs, or a whole queue.
type Action string

// The actions.
const (
	Retry  Action = "retry"  // a failed job waits again
	Delete Action = "delete" // a job is removed with all its data
	RunNow Action = "run"    // a delayed job waits at once
	Move   Action = "move"   // a job goes to the end of another queue
	Pause  Action = "pause"  // workers stop taking jobs
	Resume Action = "resume"
)

// A Request names an action and its jobs. It has either All, or Refs and IDs. Pause and Resume
// need neither, and no State.
type Request struct {
	Action Action   `json:"action"`
	State  State    `json:"state"`
	Refs   []string `json:"refs,omitempty"`
	IDs    []string `json:"ids,omitempty"`
	All    bool     `json:"all,omitempty"` // all that match the Filter
	Filter
	Limit int64  `json:"limit,omitempty"` // with All, only the first so many in the order of [Page]
	To    *Queue `json:"-"`               // for Move, from [Finder.Destination]

	Parents Parents `json:"parents,omitempty"` // for Delete
	// NewData replaces the data of one job that is retried. It is JSON text, in the form of [Job.Data].
	NewData string `json:"data,omitempty"`
}

// A Plan is an action whose jobs are counted, for the user to confirm. Its steps touch no other
// jobs, even if more arrive meanwhile.
type Plan struct {
	Count    int64    `json:"count"`
	Missing  []string `json:"missing,omitempty"` // refs and IDs that are not in the state
	Question string   `json:"question"`
	Warning  string   `json:"warning,omitempty"`
	Creates  bool     `json:"creates,omitempty"` // Move makes a list or stream that is no known queue
	// Unrecognized counts the jobs of a Move that the destination's workers may be unable to read.
	Unrecognized int64 `json:"unrecognized,omitempty"`
	// Risky says that the workers of a Move's destination drop the jobs unless they are set up alike.
	Risky bool `json:"-"`
	Relatives

	run *execution
}

// warn adds a sentence to the warning.
func (p *Plan) warn(format string, args ...any) {
	p.Warning = strings.TrimSpace(p.Warning + " " + fmt.Sprintf(format, args...))
}

// Plan counts the jobs of a request, and changes nothing.
func (q *Queue) Plan(ctx context.Context, conn Conn, r Request) (*Plan, error) {
	if err := q.allows(r); err != nil {
		return nil, err
	}
	x := newExecution(*q, r)
	p := &Plan{run: x}
	if r.Action == Pause || r.Action == Resume {
		p.Question, p.Warning = fmt.Sprintf("%s %s?", verbs[r.Action], printable(q.Name)), q.library.pauseWarning
		return p, nil
	}
	c := q.open(ctx, conn)
	defer c.leave()
	reviews, err := x.reviews(c)
	if err != nil {
		return nil, err
	}
	take := func(batch []element) (int, error) { return x.admit(c, reviews, batch) }
	if r.All {
		err = q.selectAll(c, r.State, x.place, r.Filter, r.Limit, take)
	} else {
		p.Missing, err = x.takeNamed(c, take)
	}
	if err != nil {
		return nil, err
	}
	if p.Count = x.seal(); p.Count == 0 && len(p.Missing) > 0 {
		return nil, q.notFound(r, p.Missing)
	}
	for _, review := range reviews {
		if err := review.conclude(c, p); err != nil {
			return nil, err
		}
	}
	if r.Action == RunNow && p.Count > 0 {
		p.warn("%s", q.library.runWarning)
	} else if r.Action == Retry && p.Count > 0 {
		p.warn("%s", q.library.retryWarning)
	}
	p.Question = q.question(r, p.Count)
	return p, nil
}

// takeNamed passes the named jobs to take, in as few batches as their size allows.
func (x *execution) takeNamed(c *client, take func([]element) (int, error)) (missing []string, refusal error) {
	var batch []element
	size := 0
	flush := func() {
		if refusal == nil {
			_, refusal = take(batch)
		}
		batch, size = nil, 0
	}
	r := x.request
	missing, err := x.queue.selectNamed(c, r.State, x.place, slices.Concat(r.Refs, r.IDs), func(e element) {
		if batch, size = append(batch, e), size+len(e.text); size > batchBytes {
			flush()
		}
	})
	if err != nil {
		return nil, err
	}
	flush()
	return missing, refusal
}

var verbs = map[Action]string{Retry: "Retry", Delete: "Delete", RunNow: "Run", Move: "Move", Pause: "Pause", Resume: "Resume"}

func (q *Queue) question(r Request, count int64) string {
	of, rest := printable(q.Name), ""
	if q.Key == "" {
		of = "all " + q.Library + " queues"
	}
	switch r.Action {
	case Delete:
		rest = " permanently"
	case RunNow:
		rest = " now"
	case Move:
		rest = " to " + printable(r.To.Name)
	}
	return fmt.Sprintf("%s %s of %s%s?", verbs[r.Action], plural(count, string(r.State)+" job"), of, rest)
}

// someOf lists the first few names.
func someOf(names []string) string {
	const shown = 5
	if len(names) > shown {
		names = append(names[:shown:shown], "...")
	}
	return strings.Join(names, ", ")
}

func (q *Queue) notFound(r Request, names []string) error {
	list := make([]string, len(names))
	for i, name := range names {
		list[i] = printable(name)
	}
	hint := ""
	if r.Action == RunNow && slices.ContainsFunc(q.places[r.State], func(s source) bool { return s.held }) {
		hint = "; a job that waits for other jobs cannot be run early"
	}
	return errorf(ErrNotFound, "%s has no %s job %s%s", printable(q.Name), r.State, someOf(list), hint)
}

// maxNamed limits the refs and IDs of a request.
const maxNamed = 10_000

// allows returns an error unless the request is complete, and possible for this queue.
func (q *Queue) allows(r Request) error {
	named := len(r.Refs) + len(r.IDs)
	runsHuey := q.library == huey && r.Action == RunNow && r.State == Delayed // also with priorities
	switch {
	case verbs[r.Action] == "":
		return errorf(ErrInvalid, "action %q: use retry, delete, run, move, pause or resume", r.Action)
	case r.Action == Retry && q.library != nil && q.library.noRetry != "":
		return errorf(ErrUnsupported, "%s", q.library.noRetry)
	case q.ReadOnly != "" && !runsHuey:
		return errorf(ErrUnsupported, "%s", q.ReadOnly)
	case (r.Action == Pause || r.Action == Resume) && q.unpausable != "":
		return errorf(ErrUnsupported, "%s", q.unpausable)
	case (r.Action == Pause || r.Action == Resume) && !q.Pausable:
		return errorf(ErrUnsupported, "%s cannot be paused or resumed: only BullMQ, RQ and asynq have that operation", printable(q.Name))
	case r.Action == Pause || r.Action == Resume:
		return nil
	case r.All == (named > 0):
		return errorf(ErrInvalid, "name some jobs or ask for all, but not both")
	case !r.All && (r.Filter != Filter{} || r.Limit != 0):
		return errorf(ErrInvalid, "a search, a group or a limit cannot be combined with named jobs")
	case slices.Contains(r.IDs, "") || slices.Contains(r.Refs, ""):
		return errorf(ErrInvalid, "the ID of a job cannot be empty")
	case r.Parents != "" && (r.Action != Delete || r.Parents != DeleteParents && r.Parents != RunParents):
		return errorf(ErrInvalid, `parents is "delete" or "run", and only goes with the action delete`)
	case r.Action != Move && r.To != nil:
		return errorf(ErrInvalid, "only the action move has a destination")
	case r.NewData != "" && (r.Action != Retry || named != 1):
		return errorf(ErrInvalid, "new data can be given only when retrying one job by its ID")
	case r.Limit < 0:
		return errorf(ErrInvalid, "the limit cannot be negative")
	case named > maxNamed:
		return errorf(ErrInvalid, "name at most %d jobs at a time", maxNamed)
	case r.Action == Move && (r.To == nil || r.To.library == nil):
		return errorf(ErrInvalid, "name the queue to move the jobs to")
	case q.shares(r.State) && slices.Contains(q.library.actions[r.State], r.Action):
		return nil
	}
	if err := q.lists(r.State); err != nil {
		return err
	}
	switch {
	case slices.Contains(q.Actions[r.State], r.Action) || runsHuey:
		return nil
	case r.Action == Move && q.library.ids:
		return q.keptApart()
	}
	return errorf(ErrUnsupported, "the %s jobs of %s do not support the action %s", r.State, printable(q.Name), r.Action)
}

// shares reports whether a queue's jobs of a state are among those of other queues, and can be told from them.
func (q *Queue) shares(s State) bool {
	return q.library != nil && q.Key != "" && q.shared[s] != nil && q.library.queueOf != nil
}

func (q *Queue) keptApart() error {
	return errorf(ErrUnsupported, "%s keeps the jobs of %s apart from the queue, which has only their IDs: use its own tools", q.Library, printable(q.Name))
}

// typeName returns what people call a reply of TYPE.
func typeName(kind string) string {
	if kind == "zset" {
		return "sorted set"
	}
	return kind
}

// Step carries out the next part of the plan in one atomic script, and returns the totals so
// far. It can use any connection of the user who made the plan, and be called again after an error.
func (p *Plan) Step(ctx context.Context, conn Conn) (Progress, error) { return p.run.step(ctx, conn) }

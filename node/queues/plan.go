package queues

import (
	"cmp"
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
}

// A Plan is an action whose jobs are counted, for the user to confirm. Its steps touch no other
// jobs, even if more arrive meanwhile.
type Plan struct {
	Count    int64    `json:"count"`
	Missing  []string `json:"missing,omitempty"` // refs and IDs that are not in the state
	Question string   `json:"question"`
	Warning  string   `json:"warning,omitempty"`
	Creates  bool     `json:"creates,omitempty"` // Move makes a list or stream that is no known queue

	run *execution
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
	var err error
	if r.Action == Move {
		if p.Creates, err = q.checkMove(c, r.To); err != nil {
			return nil, err
		}
	}
	if r.All {
		err = q.selectAll(c, r.State, x.place, r.Filter, r.Limit, x.count)
	} else {
		p.Missing, err = q.selectNamed(c, r.State, x.place, slices.Concat(r.Refs, r.IDs), x.count)
	}
	if err != nil {
		return nil, err
	}
	if p.Count = x.seal(); p.Count == 0 && len(p.Missing) > 0 {
		return nil, q.notFound(r, p.Missing)
	}
	p.Question = q.question(r, p.Count)
	if p.Creates {
		p.Warning = fmt.Sprintf("No queue is called %s%s", printable(r.To.Name), cmp.Or(r.To.hint, ", so no worker may be reading it."))
	}
	return p, nil
}

var verbs = map[Action]string{Retry: "Retry", Delete: "Delete", RunNow: "Run", Move: "Move", Pause: "Pause", Resume: "Resume"}

func (q *Queue) question(r Request, count int64) string {
	jobs, of, rest := "jobs", printable(q.Name), ""
	if count == 1 {
		jobs = "job"
	}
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
	return fmt.Sprintf("%s %d %s %s of %s%s?", verbs[r.Action], count, r.State, jobs, of, rest)
}

func (q *Queue) notFound(r Request, names []string) error {
	const shown = 5
	list := make([]string, 0, shown+1)
	for _, name := range names[:min(len(names), shown)] {
		list = append(list, printable(name))
	}
	if len(names) > shown {
		list = append(list, "...")
	}
	hint := ""
	if r.Action == RunNow && slices.ContainsFunc(q.places[r.State], func(s source) bool { return s.held }) {
		hint = "; a job that waits for other jobs cannot be run early"
	}
	return errorf(ErrNotFound, "%s has no %s job %s%s", printable(q.Name), r.State, strings.Join(list, ", "), hint)
}

// maxNamed limits the refs and IDs of a request.
const maxNamed = 10_000

// allows returns an error unless the request is complete, and possible for this queue.
func (q *Queue) allows(r Request) error {
	named := len(r.Refs) + len(r.IDs)
	switch {
	case verbs[r.Action] == "":
		return errorf(ErrInvalid, "action %q: use retry, delete, run, move, pause or resume", r.Action)
	case q.ReadOnly != "":
		return errorf(ErrUnsupported, "%s", q.ReadOnly)
	case (r.Action == Pause || r.Action == Resume) && !q.Pausable:
		return errorf(ErrUnsupported, "%s cannot be paused or resumed: only BullMQ, RQ and asynq have that operation", printable(q.Name))
	case r.Action == Pause || r.Action == Resume:
		return nil
	case r.All == (named > 0):
		return errorf(ErrInvalid, "name some jobs or ask for all, but not both")
	case !r.All && (r.Filter != Filter{} || r.Limit != 0):
		return errorf(ErrInvalid, "a search, a group or a limit cannot be combined with named jobs")
	case r.Limit < 0:
		return errorf(ErrInvalid, "the limit cannot be negative")
	case named > maxNamed:
		return errorf(ErrInvalid, "name at most %d jobs at a time", maxNamed)
	case r.Action == Move && (r.To == nil || r.To.library == nil):
		return errorf(ErrInvalid, "name the queue to move the jobs to")
	}
	if err := q.lists(r.State); err != nil {
		return err
	}
	switch {
	case slices.Contains(q.Actions[r.State], r.Action):
		return nil
	case r.Action == Move && q.library.ids:
		return q.keptApart()
	}
	return errorf(ErrUnsupported, "the %s jobs of %s do not have the action %s", r.State, printable(q.Name), r.Action)
}

func (q *Queue) keptApart() error {
	return errorf(ErrUnsupported, "%s keeps the jobs of %s apart from the queue, which has only their IDs: use its own tools", q.Library, printable(q.Name))
}

// checkMove returns an error unless jobs can go to the other queue, and reports whether that
// would make a key that nobody is known to read.
func (q *Queue) checkMove(c *client, to *Queue) (creates bool, _ error) {
	switch {
	case to.DB != q.DB:
		return false, errorf(ErrInvalid, "jobs cannot be moved to another database")
	case to.Key == "":
		return false, errorf(ErrInvalid, "%s stands for all queues of %s; name one of them", All, to.Library)
	case to.Key == q.Key:
		return false, errorf(ErrInvalid, "the jobs are in %s already; name another queue", printable(to.Name))
	case !to.Whole():
		return false, to.keptApart()
	case to.ReadOnly != "":
		return false, errorf(ErrUnsupported, "%s", to.ReadOnly)
	}
	from, err := c.text("TYPE", q.Key)
	if err != nil {
		return false, err
	}
	kind, err := c.text("TYPE", to.Key)
	if from != "stream" {
		from = "list"
	}
	if kind == "none" && to.places[Waiting][0].kind == "list" {
		kind = "list"
	}
	if err == nil && kind != "none" && kind != from {
		err = errorf(ErrInvalid, "%s is a %s, so it cannot take the jobs of a %s", printable(to.Name), typeName(kind), from)
	}
	// The list that a dead-letter list is named after is no typing mistake.
	return to.absent && q.Key != to.Key+deadSuffix, err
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

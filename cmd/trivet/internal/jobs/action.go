package jobs

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/trivetdb/trivet/cmd/trivet/internal/change"
	"github.com/trivetdb/trivet/cmd/trivet/internal/display"
	"github.com/trivetdb/trivet/node/queues"
)

// An Action is a request on a queue, as the command line gives it.
type Action struct {
	Queue   *queues.Queue
	Request queues.Request
	DryRun  bool
	// Ask puts a question to the operator. It is nil if the command is not to ask.
	Ask      func(question string) bool
	Terminal bool // somebody can answer
	Out, Err io.Writer
}

var pastTense = map[queues.Action]string{
	queues.Retry: "retried", queues.Release: "released", queues.Delete: "deleted", queues.RunNow: "queued",
	queues.Move: "moved", queues.Pause: "paused", queues.Resume: "resumed",
}

// Look finds out what an action would do, and changes nothing. Its error may quote users' text.
func (s *Session) Look(ctx context.Context, a Action) (*change.Plan, error) {
	q, r := a.Queue, a.Request
	server, objection, err := s.inspect(ctx, q, r.To)
	if err != nil {
		return nil, err
	}
	plan, err := queues.NewPlan(ctx, s.Conn(), q, r)
	switch {
	case err != nil:
		return nil, cmp.Or(objection, err)
	case len(plan.Missing) > 0:
		return nil, fmt.Errorf("%s has no %s job %s", q.Name, r.State, strings.Join(plan.Missing, ", "))
	case plan.Count == 0 && r.Group != "":
		return nil, NoSuchGroup(q, r.State, r.Group)
	}
	if plan.Held > 0 {
		plan.Warning += " To release such jobs, name them by ID or add --all."
	}
	var expected queues.Progress
	if a.DryRun && objection == nil {
		expected, objection = plan.Rehearse(ctx, s.Conn())
	}
	p := a.describe(server, plan, expected)
	p.Objections = []error{display.EscapeError(objection), a.refusals("would not be", expected)}
	// Scripts rely on a move between known queues not asking.
	if a.Ask != nil && (plan.Count > 0 || !r.All) && (r.Action != queues.Move || plan.Creates || plan.Unrecognized > 0 || plan.Risky && a.Terminal) {
		question := display.Escape(strings.TrimSpace(plan.Warning + " " + plan.Question))
		p.Warnings = nil // they are part of the question
		p.Confirm = func() error {
			if a.Ask(question) {
				return nil
			}
			return fmt.Errorf("nothing was %s: answer yes, or give --yes. %s", pastTense[r.Action], question)
		}
	}
	// The totals are those that the server has replied, and a pause ends only once it is observed.
	var totals queues.Progress
	p.Act = func(ctx context.Context) (err error) {
		if totals, err = s.Execute(ctx, plan, a.reporter(plan.Count)); err != nil && totals.Done > 0 {
			fmt.Fprintln(a.Out, display.Escape(a.summary(totals)))
		}
		return display.EscapeError(err)
	}
	p.Checks = []change.Check{
		func(context.Context) (string, error) { return a.summary(totals), nil },
		func(context.Context) (string, error) { return "", a.refusals("were not", totals) },
	}
	return p, nil
}

// NoSuchGroup is the error for a --group that selects nothing.
func NoSuchGroup(q *queues.Queue, state queues.State, group string) error {
	return fmt.Errorf(`no %s job of %s matches the group %s; "trivet failures" lists the groups`, state, q.Name, group)
}

// describe returns what a dry run prints.
func (a Action) describe(on server, plan *queues.Plan, expected queues.Progress) *change.Plan {
	q, r := a.Queue, a.Request
	p := &change.Plan{Found: []string{on.String(), describeQueue(q)}}
	if r.To != nil {
		p.Found = append(p.Found, describeQueue(r.To))
	}
	if plan.Count == 0 && r.All && r.Action == queues.Move {
		return p
	}
	count := plan.Count
	for _, n := range expected.Refused {
		count -= n
	}
	step := on.addr + ": " + strings.TrimSuffix(plan.Question, "?")
	if count < plan.Count {
		step += fmt.Sprintf(", except for %d", plan.Count-count)
	}
	if count > 0 || r.Action == queues.Pause || r.Action == queues.Resume {
		p.Steps = []string{step}
	}
	if r.Action == queues.Delete && count > 0 {
		p.Losses = append(p.Losses, fmt.Sprintf("%d %s jobs of %s", count, r.State, q.Name))
	}
	if plan.Risky {
		p.Losses = append(p.Losses, "any task that the workers of "+r.To.Name+" do not know")
	}
	if plan.ParentsDeleted > 0 {
		p.Losses = append(p.Losses, fmt.Sprintf("%d parents", plan.ParentsDeleted))
	}
	if plan.ChildrenDeleted > 0 {
		p.Losses = append(p.Losses, fmt.Sprintf("%d finished children", plan.ChildrenDeleted))
	}
	if plan.Warning != "" {
		p.Warnings = []string{plan.Warning}
	}
	return p
}

func describeQueue(q *queues.Queue) string {
	line := fmt.Sprintf("%s: library %s, database %d", q.Name, q.Library, q.DB)
	if q.Key != "" {
		line += ", key " + q.Key
	}
	return line
}

const progressInterval = 5 * time.Second

func (a Action) reporter(count int64) func(queues.Progress) {
	reported := time.Now()
	return func(p queues.Progress) {
		if time.Since(reported) >= progressInterval {
			reported = time.Now()
			fmt.Fprintf(a.Err, "%s %d of %d jobs\n", pastTense[a.Request.Action], p.Done, count)
		}
	}
}

func (a Action) summary(p queues.Progress) string {
	q, r := a.Queue, a.Request
	var line string
	switch {
	case r.Action == queues.Pause || r.Action == queues.Resume:
		return pastTense[r.Action] + " " + q.Name
	case r.Action == queues.Move:
		line = fmt.Sprintf("moved %d jobs from %s to %s", p.Done, q.Key, r.To.Key)
	case r.State == queues.Waiting && q.Whole():
		line = fmt.Sprintf("%s %d jobs of %s", pastTense[r.Action], p.Done, q.Key)
	default:
		line = fmt.Sprintf("%s %d %s jobs of %s", pastTense[r.Action], p.Done, r.State, q.Name)
	}
	add := func(n int64, format string) {
		if n > 0 {
			line += "; " + fmt.Sprintf(format, n)
		}
	}
	add(p.Gone, "%d others were no longer "+string(r.State))
	add(p.ParentsDeleted, "deleted %d parents")
	add(p.ParentsStarted, "started %d parents")
	add(p.ChildrenDeleted, "deleted %d finished children")
	return line
}

func (a Action) refusals(verb string, p queues.Progress) error {
	if len(p.Refused) == 0 {
		return nil
	}
	var reasons []string
	for _, reason := range slices.Sorted(maps.Keys(p.Refused)) {
		reasons = append(reasons, fmt.Sprintf("%d because %s", p.Refused[reason], reason))
	}
	return display.EscapeError(fmt.Errorf("some jobs %s %s: %s", verb, pastTense[a.Request.Action], strings.Join(reasons, "; ")))
}

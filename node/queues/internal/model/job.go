package model

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"maps"
	"math"
	"strings"

	"github.com/trivetdb/trivet/node/queues/internal/message"
	"github.com/trivetdb/trivet/node/queues/internal/place"
	"github.com/trivetdb/trivet/node/queues/internal/wire"
)

// A Job is one of a queue. What its library's format does not tell is empty.
type Job struct {
	ID    string          `json:"id"`
	Name  string          `json:"name"` // of the function, task, actor or class
	State State           `json:"state"`
	At    float64         `json:"at"`   // when it was made, or is to run if it is delayed; Unix seconds, 0 if not known
	Data  json.RawMessage `json:"data"` // its arguments; null if they cannot be decoded
	Error string          `json:"error,omitempty"`
	Raw   string          `json:"raw"` // as it is stored, the first MaxRaw bytes

	Ref      string   `json:"ref"`                 // names the job while it is in this state, even if it has no ID
	Queue    string   `json:"queue,omitempty"`     // where the job runs, if it is listed under All
	FailedAt float64  `json:"failed_at,omitempty"` // Unix seconds
	Attempts int64    `json:"attempts,omitempty"`
	Stack    string   `json:"stack,omitempty"`
	Log      []string `json:"log,omitempty"` // its last lines; only [Queue.Job] reads them

	Abandoned bool `json:"abandoned,omitempty"` // it counts as running, but its worker is gone

	// Refused says why some of its state's actions cannot work for this job.
	Refused  map[Action]string `json:"refused,omitempty"`
	Editable bool              `json:"editable,omitempty"` // a Retry may change its data; only [Queue.Job] finds that out

	FinishedAt float64         `json:"finished_at,omitempty"` // of a completed job; Unix seconds
	Result     json.RawMessage `json:"result,omitempty"`
	Options    json.RawMessage `json:"options,omitempty"`
	Progress   json.RawMessage `json:"progress,omitempty"`

	Flow *Flow `json:"flow,omitempty"` // only [Queue.Job] reads it

	Unlisted bool   `json:"-"` // its result belongs to another queue, or is not final
	Stored   string `json:"-"` // the data before it is decoded, for a search in case that fails

	Slack float64 `json:"-"` // seconds before At at which it may be due
}

// MaxRaw bounds Job.Raw, in bytes.
const MaxRaw = 4096

// MaxStack bounds Job.Stack and Job.Error, in bytes.
const MaxStack = 16 << 10

// Job returns one job with its log. The name is the job's Ref or ID. The state is "" for any.
func (q *Queue) Job(ctx context.Context, conn wire.Conn, s State, name string) (Job, error) {
	if s == "" && q.Lib != nil {
		return q.follow(ctx, conn, name)
	}
	if err := q.Lists(s); err != nil {
		return Job{}, err
	}
	c := q.Open(ctx, conn)
	defer c.Leave()
	var found []place.Element
	_, err := q.SelectNamed(c, s, q.Places[s], []string{name}, func(e place.Element) { found = append(found, e) })
	if err != nil {
		return Job{}, err
	}
	if len(found) == 0 {
		return Job{}, message.Errorf(message.ErrNotFound, "%s has no %s job %s", message.Printable(q.Name), s, message.Printable(name))
	}
	jobs, err := q.DecodeAll(c, s, found[:1], false)
	if err != nil {
		return Job{}, err
	}
	j := jobs[0]
	q.markRefused(found[0], &j)
	q.markEditable(c, found[0], &j)
	if q.Lib.Log != nil {
		if j.Log, err = q.Lib.Log(c, q, &j); err != nil && !wire.Replied(err) {
			return Job{}, err
		}
	}
	if j.Flow, err = q.readFlow(c, j.ID); err != nil && !wire.Replied(err) {
		return Job{}, err
	}
	return j, nil
}

// follow finds a job in any state. It looks in the order in which jobs move on, so as not to miss one that does.
func (q *Queue) follow(ctx context.Context, conn wire.Conn, name string) (Job, error) {
	whole := *q
	whole.Places, whole.States = maps.Clone(q.Places), nil
	maps.Copy(whole.Places, q.Shared)
	var hidden error
	for _, s := range []State{Deferred, Delayed, Waiting, Running, Failed, Completed} {
		p := whole.Places[s].Listed()
		if len(p) == 0 || p[0].Read == nil {
			continue
		}
		whole.Places[s] = p
		whole.States = []State{s}
		switch j, err := whole.Job(ctx, conn, s, name); {
		case wire.Denied(err):
			hidden = err
		case !errors.Is(err, message.ErrNotFound):
			return j, err
		}
	}
	if q.Lib.Outcome != nil {
		c := q.Open(ctx, conn)
		defer c.Leave()
		if _, j, err := q.result(c, q.Places[Failed], name); err != nil || j.State != "" {
			return j, err
		}
	}
	return Job{}, cmp.Or(hidden, message.Errorf(message.ErrNotFound, "%s has no job %s%s", message.Printable(q.Name), message.Printable(name), q.Lib.NoOutcome))
}

// DecodeAll reads the jobs that elements stand for. Unless strict is set, a job that the user
// may not read is returned with what its element tells.
func (q *Queue) DecodeAll(c *wire.Client, s State, found []place.Element, strict bool) ([]Job, error) {
	c.Failure = nil
	if reads := q.Lib.Reads; reads != nil {
		var commands [][]any
		for _, e := range found {
			commands = append(commands, reads(q, e)...)
		}
		if err := c.Prefetch(commands); err != nil {
			return nil, err
		}
		defer c.Forget()
	}
	jobs := make([]Job, len(found))
	for i, e := range found {
		j := &jobs[i]
		*j = Job{State: s, ID: e.ID, Raw: e.Text, Ref: place.RefOf(e).String()}
		q.Decode(c, e, j)
		if err := c.Failure; err != nil && (!wire.Replied(err) || strict && wire.Denied(err)) {
			return nil, err
		}
		// The clones let go of a large job's text.
		j.Raw, j.Error = strings.Clone(j.Raw[:min(len(j.Raw), MaxRaw)]), j.Error[:min(len(j.Error), MaxStack)]
		j.Stack = strings.Clone(j.Stack[:min(len(j.Stack), MaxStack)])
		for _, t := range []*float64{&j.At, &j.FailedAt, &j.FinishedAt} {
			if math.IsInf(*t, 0) || math.IsNaN(*t) { // JSON has neither
				*t = 0
			}
		}
	}
	return jobs, q.markAbandoned(c, s, found, jobs)
}

// Decode reads what clients have stored, which may be anything.
func (q *Queue) Decode(c *wire.Client, e place.Element, j *Job) {
	defer func() {
		if recover() != nil { // of a library that was given nonsense: the job is shown as it is
			j.Data = nil
		}
	}()
	if e.Holder != place.FromResults {
		q.Lib.Decode(c, q, e, j)
		return
	}
	j.State = "" // unless the result has one
	if e.ID == "" {
		return
	}
	if found, _ := q.Lib.Outcome(c, q, e); found != nil {
		*j = *found
		j.ID, j.Ref, j.Stack = e.ID, e.ID, j.Stack[max(len(j.Stack)-MaxStack, 0):]
	}
}

// UseResultsIn has the results of a Celery queue read from another database, as with result_backend.
func (q *Queue) UseResultsIn(db int) error {
	if !q.Lib.ResultsApart || db < 0 {
		return message.Errorf(message.ErrInvalid, "only Celery can keep its results in another database, which has a number from 0")
	}
	for _, s := range q.Places[Failed] {
		s.Results.DB = db
	}
	return nil
}

// result returns the element and the job that an ID has in a place of results. The job's State is "" if there is none.
func (q *Queue) result(c *wire.Client, p place.Place, id string) (place.Element, Job, error) {
	for i, s := range p {
		if s.Results == nil {
			continue
		}
		found, err := s.Results.Get(c, id)
		if err != nil {
			return place.Element{}, Job{}, err
		}
		if found[0].After.Source = i; found[0].ID == "" {
			continue
		}
		if _, err := q.Lib.Outcome(c, q, found[0]); err != nil {
			return place.Element{}, Job{}, err
		}
		jobs, err := q.DecodeAll(c, "", found, true)
		if err != nil {
			return place.Element{}, Job{}, err
		}
		q.markRefused(found[0], &jobs[0])
		return found[0], jobs[0], nil
	}
	return place.Element{}, Job{}, nil
}

// Belongs reports whether a job that was read from the place of a state is to be listed there.
func Belongs(e place.Element, j *Job, s State) bool {
	return e.Holder != place.FromResults || j.State == s && !j.Unlisted
}

// Uncounted reports whether some jobs of a state are found among results, and so have no count and no order.
func (q *Queue) Uncounted(s State) bool { return q.Places[s].Uncounted() }

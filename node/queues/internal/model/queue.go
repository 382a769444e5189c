// Package model has queues and jobs, and the Library that an adapter fills in. It reads jobs, but knows no library.
package model

import (
	"context"
	"fmt"
	"slices"

	"github.com/trivetdb/trivet/fsm/layout"
	"github.com/trivetdb/trivet/node/queues/internal/place"
	"github.com/trivetdb/trivet/node/queues/internal/wire"
)

// A Queue is where a library keeps jobs. A number that the library does not have, or that the
// user may not read, is nil.
type Queue struct {
	ID      string `json:"id"`      // opaque and safe in a URL, even if the name is not UTF-8
	Library string `json:"library"` // such as celery; list or stream for one that no library is known of
	Name    string `json:"name"`    // as the library calls it; All for what its queues share
	DB      int    `json:"db"`
	// Namespace starts Name and all keys, if the library is set up with one.
	Namespace string `json:"namespace,omitempty"`
	Key       string `json:"key"` // where jobs wait; "" for none

	Waiting *int64 `json:"waiting"`
	Running *int64 `json:"running"`
	Delayed *int64 `json:"delayed"` // scheduled, or to be tried again
	Failed  *int64 `json:"failed"`  // for good
	// Completed counts the finished jobs that the library still keeps with the queue.
	Completed *int64 `json:"completed"`
	// Deferred counts those of the Delayed jobs that wait for other jobs.
	Deferred *int64 `json:"deferred"`
	// Abandoned counts those of the first running jobs whose worker is gone.
	Abandoned *int64 `json:"abandoned"`
	// Bytes is the size of the jobs in all states. Only a listing and MeasureBytes set it.
	Bytes *int64 `json:"bytes"`

	In     *float64 `json:"in"`     // jobs a second that came to wait, over the last minute
	Out    *float64 `json:"out"`    // and that were taken
	Oldest *float64 `json:"oldest"` // seconds that the first waiting job has waited, or a delayed one is overdue; 0 for none
	// Drain is the estimated time until no job waits, in seconds; nil if the backlog is not shrinking.
	Drain *float64 `json:"drain"`

	Paused  *bool  `json:"paused"`
	Workers *int64 `json:"workers"`
	Limit   *Limit `json:"limit,omitempty"`
	// LimitName is what the setting queue-limits calls this queue alone.
	LimitName string `json:"limit_name,omitempty"`

	States  []State            `json:"states"`  // whose jobs can be listed
	Actions map[State][]Action `json:"actions"` // that the jobs of each state allow
	// SharedID is that of the queue called All, if that has the jobs of the SharedStates of this one.
	SharedID     string  `json:"shared_id,omitempty"`
	SharedStates []State `json:"shared_states,omitempty"`

	Editable  bool   `json:"editable"`  // a Retry may change the data
	Schedules bool   `json:"schedules"` // its library records schedulers
	Pausable  bool   `json:"pausable"`
	Missing   bool   `json:"missing,omitempty"`   // Finder.Of knows nothing of its key
	ReadOnly  string `json:"read_only,omitempty"` // why there are no actions

	Added, Removed float64 `json:"-"` // jobs, since the node knows the queue

	Entry   `json:"-"`
	Places  map[State]place.Place `json:"-"`
	Shared  map[State]place.Place `json:"-"` // see Library.Shared
	Helpers []string              `json:"-"` // lists of the queue that hold no waiting jobs
	Prefix  string                `json:"-"` // of keys that belong to the queue; "" if the library's Owns knows them
	Deletes bool                  `json:"-"` // jobs that are done are deleted from the stream at Key

	Absent     bool   `json:"-"` // no key has its name, and the node remembers none
	Hint       string `json:"-"` // suggests other names for an absent queue
	Unlisted   bool   `json:"-"` // it is a library's, but discovery has not found it
	Unpausable string `json:"-"` // why Pausable is false although the library can pause
}

// Whole reports whether what is at Key is all that there is of a job, so that jobs can be moved
// or deleted without the library.
func (q *Queue) Whole() bool { return q.Key != "" && (q.Lib == nil || !q.Lib.IDs) }

// All is the name of a queue that stands for all of a library, which has what the library
// keeps for them together, such as Sidekiq's retries.
const All = "*"

// A State is where jobs of a queue are.
type State string

// The states.
const (
	Waiting State = "waiting"
	Running State = "running"
	Delayed State = "delayed"
	Failed  State = "failed"

	Completed State = "completed"
	Deferred  State = "deferred" // these are among the Delayed, too
)

var States = []State{Waiting, Running, Delayed, Deferred, Failed, Completed}

// ParseState returns the state with a name.
func ParseState(name string) (State, error) {
	if s := State(name); slices.Contains(States, s) {
		return s, nil
	}
	return "", fmt.Errorf("state %q: use waiting, running, delayed, deferred, failed or completed", name)
}

// Number returns where the number of a state is kept.
func (q *Queue) Number(s State) **int64 {
	return [...]**int64{&q.Waiting, &q.Running, &q.Delayed, &q.Deferred, &q.Failed, &q.Completed}[slices.Index(States, s)]
}

// Open returns a client for the queue's database. The caller must call Leave.
func (q *Queue) Open(ctx context.Context, conn wire.Conn) *wire.Client {
	return &wire.Client{Conn: conn, Context: ctx, DB: q.DB}
}

// A Limit bounds the waiting jobs of a queue. A maximum of 0 means any number.
type Limit struct {
	Pattern  string `json:"pattern"` // of the rule that applies
	MaxJobs  int64  `json:"max_jobs"`
	MaxBytes int64  `json:"max_bytes"`
	// Used is the larger of the two fractions that the queue has reached. Workers can take it beyond 1.
	Used float64 `json:"used"`
	Full bool    `json:"-"` // another job of the average size would exceed it
}

// NearLimit is the Limit.Used from which the metrics prefer a queue.
const NearLimit = 0.75

func (q *Queue) MeasureLimit(c *wire.Client) error {
	q.LimitName = layout.LimitName(q.DB, q.Key)
	if c.Unlimited {
		return nil
	}
	v, err := c.Call("QUEUE", "LIMIT", q.Key)
	if err != nil && !wire.Replied(err) {
		return err
	}
	c.Unlimited = v == nil && !wire.Denied(err)
	fields := wire.Pairs(v)
	if len(fields) == 0 {
		return nil
	}
	l := &Limit{Pattern: wire.Text(fields["pattern"])}
	jobs, _ := fields["jobs"].(int64)
	for name, most := range map[string]*int64{"jobs": &l.MaxJobs, "bytes": &l.MaxBytes} {
		if *most, _ = fields["max-"+name].(int64); *most > 0 {
			used, _ := fields[name].(int64)
			l.Used = max(l.Used, float64(used)/float64(*most))
			l.Full = l.Full || used+used/max(jobs, 1) > *most
		}
	}
	q.Limit = l
	return nil
}

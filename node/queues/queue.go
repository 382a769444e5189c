package queues

import (
	"encoding/json"
	"fmt"
	"slices"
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

	In     *float64 `json:"in"`     // jobs a second that came to wait, over the last minute
	Out    *float64 `json:"out"`    // and that were taken
	Oldest *float64 `json:"oldest"` // seconds that the first waiting job has waited, or a delayed one is overdue; 0 for none
	// Drain is the estimated time until no job waits, in seconds; nil if the backlog is not shrinking.
	Drain *float64 `json:"drain"`

	Paused  *bool  `json:"paused"`
	Workers *int64 `json:"workers"`
	Limit   *Limit `json:"limit,omitempty"`

	States    []State            `json:"states"`    // whose jobs can be listed
	Actions   map[State][]Action `json:"actions"`   // that the jobs of each state allow
	Editable  bool               `json:"editable"`  // a Retry may change the data
	Schedules bool               `json:"schedules"` // its library records schedulers
	Pausable  bool               `json:"pausable"`
	Missing   bool               `json:"missing,omitempty"`   // Finder.Of knows nothing of its key
	ReadOnly  string             `json:"read_only,omitempty"` // why there are no actions

	added, removed float64 // jobs, since the node knows the queue

	entry
	shared  map[State]place // see library.shared
	helpers []string        // lists of the queue that hold no waiting jobs
	places  map[State]place
	deletes bool   // jobs that are done are deleted from the stream at Key
	absent  bool   // no key has its name, and the node remembers none
	hint    string // suggests other names for an absent queue
	prefix  string // of keys that belong to the queue; "" if the library's owns knows them

	resultsDB   *int   // see UseResultsIn
	unlisted    bool   // it is a library's, but discovery has not found it
	unpausable  string // why Pausable is false although the library can pause
	prioritized bool   // huey's; see hueyRunning
}

// Whole reports whether what is at Key is all that there is of a job, so that jobs can be moved
// or deleted without the library.
func (q *Queue) Whole() bool { return q.Key != "" && (q.library == nil || !q.library.ids) }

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

var states = []State{Waiting, Running, Delayed, Deferred, Failed, Completed}

// ParseState returns the state with a name.
func ParseState(name string) (State, error) {
	if s := State(name); slices.Contains(states, s) {
		return s, nil
	}
	return "", fmt.Errorf("state %q: use waiting, running, delayed, deferred, failed or completed", name)
}

// number returns where the number of a state is kept.
func (q *Queue) number(s State) **int64 {
	switch s {
	case Waiting:
		return &q.Waiting
	case Running:
		return &q.Running
	case Delayed:
		return &q.Delayed
	case Deferred:
		return &q.Deferred
	case Completed:
		return &q.Completed
	}
	return &q.Failed
}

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

	FinishedAt float64         `json:"finished_at,omitempty"` // of a completed job; Unix seconds
	Result     json.RawMessage `json:"result,omitempty"`
	Options    json.RawMessage `json:"options,omitempty"`
	Progress   json.RawMessage `json:"progress,omitempty"`

	Flow *Flow `json:"flow,omitempty"` // only [Queue.Job] reads it

	unlisted bool   // its result belongs to another queue, or is not final
	stored   string // the data before it is decoded, for a search in case that fails

	doubt float64 // seconds before At at which it may be due
}

// MaxRaw bounds Job.Raw, in bytes.
const MaxRaw = 4096

const (
	maxStack    = 16 << 10 // bytes of Job.Stack and of Job.Error
	maxLogLines = 200
)

// A decoder reads what a library keeps of a job of the client's queue. It fills in what it can.
type decoder func(c *client, e element, j *Job)

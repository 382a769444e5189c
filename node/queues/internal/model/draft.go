package model

import (
	"fmt"
	"strings"

	"github.com/trivetdb/trivet/node/queues/internal/message"
	"github.com/trivetdb/trivet/node/queues/internal/place"
	"github.com/trivetdb/trivet/node/queues/internal/wire"
)

// An Action changes jobs, or a whole queue.
type Action string

// The actions.
const (
	Release Action = "release" // a running job waits again, without using up an attempt
	Retry   Action = "retry"   // a failed job waits again
	Delete  Action = "delete"  // a job is removed with all its data
	RunNow  Action = "run"     // a delayed job waits at once
	Move    Action = "move"    // a job goes to the end of another queue
	Pause   Action = "pause"   // workers stop taking jobs
	Resume  Action = "resume"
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

	// Abandoned narrows All to the running jobs whose worker is gone.
	Abandoned bool `json:"abandoned,omitempty"`

	Parents Parents `json:"parents,omitempty"` // for Delete
	// NewData replaces the data of one job that is retried. It is JSON text, in the form of [Job.Data].
	NewData string `json:"data,omitempty"`
	// Rate is the most jobs per second, or 0. It makes the steps small, and the caller pauses between them.
	Rate int `json:"-"`
}

// Parents says what a Delete does with the BullMQ jobs that wait for a deleted child.
//
// The zero value is RunParents for named jobs, as in BullMQ's Job.remove. With All it deletes the
// parents in the same queue, as Queue.drain and Queue.clean do, and refuses the plan if there are
// others: BullMQ would run those.
type Parents string

// The choices.
const (
	DeleteParents Parents = "delete" // in any queue, and their own parents too
	RunParents    Parents = "run"    // they stop waiting for the deleted child
	KeepParents   Parents = "keep"   // only for scripts: no parent changes
)

// Relatives counts the jobs of BullMQ flows that change along with the deleted ones.
type Relatives struct {
	ParentsDeleted  int64 `json:"parents_deleted,omitempty"`
	ParentsStarted  int64 `json:"parents_started,omitempty"`
	ChildrenDeleted int64 `json:"children_deleted,omitempty"` // finished ones, of named jobs
}

// MaxChildren limits the finished descendants that are deleted with one job, in one script.
const MaxChildren = 1000

// A Draft is the part of a plan that reviews see and add to.
type Draft struct {
	Count    int64    `json:"count"`
	Missing  []string `json:"missing,omitempty"` // refs and IDs that are not in the state
	Question string   `json:"question"`
	Warning  string   `json:"warning,omitempty"`
	Creates  bool     `json:"creates,omitempty"` // Move makes a list or stream that is no known queue
	// Refused counts, by reason, those of the jobs that are already known to be skipped.
	Refused map[string]int64 `json:"refused,omitempty"`
	// Held counts the running jobs that Request.Abandoned leaves out, because their workers may be alive.
	Held int64 `json:"held,omitempty"`
	// Unrecognized counts the jobs of a Move that the destination's workers may be unable to read.
	Unrecognized int64 `json:"unrecognized,omitempty"`
	// Risky says that the workers of a Move's destination drop the jobs unless they are set up alike.
	Risky bool `json:"-"`
	Relatives

	Queue   *Queue      `json:"-"`
	Request Request     `json:"-"`
	Place   place.Place `json:"-"`

	// Reviews tell the steps what they have found.
	Requeue  func(q *Queue, e place.Element) (Push, string) `json:"-"` // the library's, or another
	Details  func(e place.Element) []string                 `json:"-"` // returns job.details for the script
	Parents  Parents                                        `json:"-"` // the script's rule for them
	Children map[string][]string                            `json:"-"` // keys of the finished descendants that go with a job, by its ID
	Last     []place.Element                                `json:"-"` // jobs that follow all others, in this order
}

// Warn adds a sentence to the warning.
func (p *Draft) Warn(format string, args ...any) {
	p.Warning = strings.TrimSpace(p.Warning + " " + fmt.Sprintf(format, args...))
}

// WarnOf adds a sentence about some jobs, unless there are none.
func (p *Draft) WarnOf(n int64, noun, format string, args ...any) {
	if n > 0 {
		p.Warn(format, append([]any{message.Plural(n, noun)}, args...)...)
	}
}

// A Review looks at the jobs of a plan while they are counted, for what the action would do
// beyond them. It only reads. Either function may be nil.
type Review struct {
	// Admit returns the jobs of a batch that belong in the plan. An error refuses the plan.
	Admit func(c *wire.Client, batch []place.Element) ([]place.Element, error)
	// Conclude adds its findings to the plan, once all jobs are counted.
	Conclude func(c *wire.Client, p *Draft) error
}

// A Push says where plain.lua puts a job that it has removed.
type Push struct {
	Key     string
	Command string // LPUSH, RPUSH or ZADD; an entry of a stream is always added with XADD
	Body    string // what to push; "" for the job as it is

	Register []string // a set and the member to add to it, or nil; for ZADD, the score and a prefix
}

// Reviews make the review that each action needs.
type Reviews map[Action]func(c *wire.Client, d *Draft) (Review, error)

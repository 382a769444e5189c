package model

import (
	"strings"

	"github.com/trivetdb/trivet/node/queues/internal/place"
	"github.com/trivetdb/trivet/node/queues/internal/wire"
)

// A Library is the adapter for one that keeps jobs in Redis. Any function may be nil, except Queue, Guess, Exists and Decode.
type Library struct {
	Name string
	// Queue returns a queue's Key, places and what else it needs.
	Queue func(e Entry) Queue
	// Shared returns the places that the library keeps for all queues of a namespace.
	Shared func(namespace string) map[State]place.Place
	// QueueOf returns the queue of a job in a shared place, or "" if the job and the queue that asks do not tell.
	// A library needs it to have actions there.
	QueueOf func(asking Entry, job string) string
	// Owns reports whether a list or stream is part of a queue, if the queues' own keys and prefixes do not say that.
	Owns func(key string) bool
	// Bookkeeping is a regular expression for the keys without a deadline that idle workers create.
	Bookkeeping string

	Plain      bool // it stands for lists or streams of no known library
	IDs        bool // the lists hold IDs of jobs, which are kept elsewhere
	HidesIDs   bool // only decoding an element shows its job's ID
	StampsOnce bool // a job's time stays the same when it becomes due or is retried

	Recognizer
	Storage
	Reader
	Monitor
	Editor
	Mover
	Restorer *Restorer // nil if the jobs can only be restored as keys
}

// A Reader decodes a library's jobs.
type Reader struct {
	// Decode fills in what it can.
	Decode func(c *wire.Client, q *Queue, e place.Element, j *Job)
	// Reads returns the commands that Decode sends for a job, so that they can be pipelined.
	Reads func(q *Queue, e place.Element) [][]any
	Log   func(c *wire.Client, q *Queue, j *Job) ([]string, error)
	// Relative reads one job of a flow. Its name is the queue's prefix and its ID.
	Relative func(c *wire.Client, q *Queue, name string) (Kin, error)
	// Outcome decodes a result, if the failed and completed jobs are in a ResultStore.
	Outcome      func(c *wire.Client, q *Queue, e place.Element) (*Job, error)
	NoOutcome    string // why a job may have none
	ResultsApart bool   // they may be in another database
}

// A Monitor reads what there is to know about a queue besides its jobs.
type Monitor struct {
	// Inspect sets Paused and ReadOnly.
	Inspect func(c *wire.Client, q *Queue) error
	// Refine corrects the queue's numbers. Waiting has the number of jobs at each key.
	Refine     func(c *wire.Client, q *Queue, waiting map[string]int64)
	Workers    func(c *wire.Client, q *Queue, known *ClientList) ([]Worker, error)
	Schedulers func(c *wire.Client, q *Queue) ([]Scheduler, error)
	// Abandoned reports for each running job whether its worker is gone. In doubt it says no.
	Abandoned func(c *wire.Client, q *Queue, running []place.Element) ([]bool, error)
}

// An Editor says how actions change a library's jobs.
type Editor struct {
	// Actions says what can be done with the jobs of each state. A queue that holds whole jobs can also be purged and moved.
	Actions  map[State][]Action
	Warnings map[Action]string // what else an action does
	// Script is the Lua that carries out the actions. If the queue holds whole jobs, it follows plain.lua, and may be "".
	Script     string
	Pauses     bool   // the script can pause and resume a queue
	Polls      bool   // its workers read jobs without popping them, so the server cannot pause them
	NoRetry    string // why failed jobs cannot be retried, unless the queue offers it
	Duplicates bool   // an ID may wait twice
	AlwaysRuns bool   // RunNow also works if the queue is otherwise read-only
	// Requeue says how plain.lua retries, runs or releases a job. It may refuse with a reason.
	Requeue func(q *Queue, e place.Element) (to Push, refusal string)
	// Refuses says why an action cannot work for a job, or returns "". It is for a library whose reviews choose the Requeue.
	Refuses func(e place.Element, action Action) string
	// Edit returns what a Retry stores for a job with other data. With Requeue, that is the element's new text.
	Edit    func(c *wire.Client, q *Queue, e place.Element, data string) (string, error)
	Reviews Reviews
}

// A Mover says what a move has to know about a library.
type Mover struct {
	Format    *Format // is set if the queues hold whole jobs of a known form
	Exclusive bool    // its workers cannot run the jobs of any format
	// FullName returns that of a queue beside another one, if the prefix is no namespace.
	FullName func(beside *Queue, name string) string
	// Reserves reports whether the library needs the key of a destination for itself.
	Reserves func(to *Queue) bool
}

// A Format describes the jobs of a library that keeps them whole in its queues, so that they can
// be moved.
type Format struct {
	// Matches reports whether a job is one of this library's.
	Matches func(job string) bool
	// Pluggable says that applications can choose a serializer that Matches does not know.
	Pluggable bool
	// Reroute returns a job as it would be had it been sent to another queue. Workers use that
	// name when they retry or return the job. It is nil if jobs do not name their queue.
	Reroute func(job, queue string) string
	// NameOf returns the name of the queue that has a key, if the key alone tells that.
	NameOf func(key string) (string, bool)
	// CommonKeys says that many plain lists have such keys too.
	CommonKeys bool
	// Sibling completes the entry of a new queue next to another one, and reports whether the library can have a
	// queue of that name.
	Sibling func(from *Queue, e Entry) (Entry, bool)
	// Registration returns the set and the member that make a new queue known, or nil.
	Registration func(c *wire.Client, q *Queue) ([]string, error)
	// Risky reports whether the workers of a queue, which may be new, drop jobs unless they are set up like the senders.
	Risky func(isNew bool) bool
	// CheckMove looks at the destination of a move, once the jobs are counted.
	CheckMove func(c *wire.Client, d *Draft) error
	// CheckList may refuse an action on all of a plain list that has such jobs.
	CheckList func(c *wire.Client, q *Queue) error
}

func AfterPrefix(prefix string) func(string) (string, bool) {
	return func(key string) (string, bool) {
		name, ok := strings.CutPrefix(key, prefix)
		return name, ok && name != ""
	}
}

// UsualActions are those of a library that has them all.
var UsualActions = map[State][]Action{Waiting: {Delete}, Running: {Release, Delete}, Delayed: {RunNow, Delete}, Deferred: {Delete}, Failed: {Retry, Delete}}

func HasPrefix(prefix string) func(string) bool {
	return func(key string) bool { return strings.HasPrefix(key, prefix) }
}

// PausedBy returns an Inspect function for a library that pauses a queue by setting a key.
func PausedBy(key func(*Queue) string) func(*wire.Client, *Queue) error {
	return func(c *wire.Client, q *Queue) error {
		n, err := c.Integer("EXISTS", key(q))
		if err == nil {
			q.Paused = new(n > 0)
		}
		return err
	}
}

func EditWhole(_ *wire.Client, _ *Queue, _ place.Element, data string) (string, error) {
	return data, nil
}

func (l *Library) Make(db int, name string) Queue { return Entry{l, db, name, UsualLayout}.Queue() }

// NameBeside returns the full name of a queue that has the same prefix.
func (q *Queue) NameBeside(name string) string {
	if q.Lib.FullName != nil {
		return q.Lib.FullName(q, name)
	}
	return q.Namespace + strings.TrimPrefix(name, q.Namespace)
}

// PlainPlaces has the places of a list or stream that workers use directly.
func PlainPlaces(key string, next place.End) map[State]place.Place {
	return map[State]place.Place{Waiting: place.Either(key, place.InList(key, next), place.Unread(key)), Running: place.Either(key, place.Popped, place.Pending(key))}
}

package queues

import (
	"errors"
	"slices"
	"strings"
)

// A library is one that keeps jobs in Redis.
type library struct {
	name string
	recognizer
	// queue returns a queue's Key, places and what else it needs.
	queue func(e entry) Queue
	// shared returns the places that the library keeps for all queues of a namespace. It may be nil.
	shared func(namespace string) map[State]place
	decode decoder
	// ids says that the lists hold IDs of jobs, which are kept elsewhere.
	ids bool
	// hidesIDs says that only decoding an element shows its job's ID.
	hidesIDs bool
	// stampsOnce says that a job's time stays the same when it becomes due or is retried.
	stampsOnce bool
	// owns reports whether a list or stream is part of a queue, and so is none itself. It is nil
	// if the queues' own keys and prefixes say that.
	owns func(key string) bool
	// reads returns the commands that decode sends for a job, so that they can be pipelined.
	reads func(q *Queue, e element) [][]any
	// log returns a job's log.
	log func(c *client, j *Job) ([]string, error)
	// outcome decodes a result, if the failed and completed jobs are in a resultStore. noOutcome says why a job may have none.
	outcome   func(c *client, e element) (*Job, error)
	noOutcome string
	// relative reads one job of a flow. Its name is the queue's prefix and its ID.
	relative   func(c *client, name string) (kin, error)
	schedulers func(c *client) ([]Scheduler, error)
	// inspect sets Paused and ReadOnly.
	inspect func(c *client, q *Queue) error
	// workers returns the workers that serve a queue.
	workers func(c *client, q *Queue, known *census) ([]Worker, error)

	// actions says what can be done with the jobs of each state. A queue that holds whole jobs
	// can also be purged and moved.
	actions map[State][]Action
	// script is the Lua that carries out the actions, or "" for lua/plain.lua.
	script string
	// pauses says that the script can pause and resume a queue, and pauseWarning what else that does.
	pauses       bool
	pauseWarning string
	runWarning   string // of RunNow
	// requeue says how lua/plain.lua retries or runs a job. It may refuse with a reason.
	requeue      func(q *Queue, e element) (to push, refusal string)
	retryWarning string
	// noRetry says why failed jobs cannot be retried.
	noRetry string
	// edit returns what a Retry stores for a job with other data. With requeue, that is the element's new text.
	edit func(c *client, e element, data string) (string, error)
	// queueOf returns the queue of a job in a shared place. A library needs it to have actions there.
	queueOf func(job string) string
	// deleting and retrying return the review of a Delete and of a Retry. They may be nil.
	deleting, retrying func(x *execution) review
	// format is set if the queues hold whole jobs of a known form.
	format *format
	// restorer is nil if the jobs can only be restored as keys.
	restorer *restorer
}

// usualActions are those of a library that has them all.
var usualActions = map[State][]Action{Waiting: {Delete}, Delayed: {RunNow, Delete}, Deferred: {Delete}, Failed: {Retry, Delete}}

// libraries are those that have signs.
var libraries = []*library{huey, rq, celery, sidekiq, bullMQ, bull, beeQueue, asynq, dramatiq, arq, saq, taskiq, streaq, laravel}

var allLibraries = slices.Concat(libraries, []*library{leases, &plainList, &plainStream})

func libraryCalled(name string) *library {
	for _, l := range allLibraries {
		if l.name == name {
			return l
		}
	}
	return nil
}

// The entries for lists and streams of no known library.
var (
	plainList   = library{name: "list", recognizer: byKeys{keys: []pattern{glob("list", "*")}}, restorer: &restorer{}, queue: plainQueue, decode: decodeAny}
	plainStream = library{name: "stream", recognizer: byKeys{keys: []pattern{glob("stream", "*")}}, queue: plainQueue, decode: decodeAny}
)

func plainQueue(e entry) Queue { return Queue{Key: e.name, places: plain(e.name, front)} }

// plain has the places of a list or stream that workers use directly.
func plain(key string, next end) map[State]place {
	return map[State]place{Waiting: either(key, inList(key, next), unread(key)), Running: either(key, popped, pending(key))}
}

// errNotKept says that a library does not keep the jobs of a state.
var errNotKept = errors.New("not kept")

// popped is the place of jobs that workers took by plain pops, of which nothing is kept.
var popped = computed(func(*client) (int64, error) { return 0, errNotKept }, nil)

func hasPrefix(prefix string) func(string) bool {
	return func(key string) bool { return strings.HasPrefix(key, prefix) }
}

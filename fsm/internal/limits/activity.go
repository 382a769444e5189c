package limits

import (
	"slices"

	"github.com/trivetdb/trivet/fsm/internal/keyspace"
	"github.com/trivetdb/trivet/fsm/internal/level"
	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/resp"
)

// MaxRegistry is the size up to which a sorted set may be a registry of running jobs or of workers,
// as opposed to a backlog. It errs on the high side: a refused registry entry loses its job, while an
// accepted delayed job only takes space.
const MaxRegistry = 10_000

// MaxName is the length up to which a member of a sorted set may be a name instead of a job.
const MaxName = 100

// An Activity is what a request has done to queues. It is only recorded during a shortage, and while queues or databases have limits.
type Activity struct {
	Strict bool  // the level judges all that pins memory
	groups bool  // only a stream with a group holds jobs
	Before usage // of the resources
	Stores bool  // it has run a command that may grow the data
	Writes bool  // it has run any write of a client, if it is Strict
	Pins   bool  // one of those does more than settle or claim jobs that are pending already
	Leases bool  // one of those has the state keep a record of each job that it takes
	// Payload says that it may have stored a job: anything but members of sets, and names in sorted sets.
	// A ZADD outside a transaction or script counts, since its job may have been stored beforehand.
	Payload bool

	Taken  int  // elements that left lists and sorted sets; stream entries and leases that were read or settled
	Popped bool // some of those have left a list
	Queued int  // elements added to lists, and delayed jobs
	Filed  int  // members added to large sorted sets, long ones from level 5 on, and entries to streams without MAXLEN
	Noted  int  // members added to small sorted sets, and entries to streams with MAXLEN

	newList string // the last that a push of one element has created; if it gets a time to live, it holds a result
}

// NewActivity starts to record what a request does. Single says that it is a single command that may store data.
func NewActivity(g Gauges, single bool) Activity {
	a := Activity{Strict: g.Has(level.PinnedGrowth), groups: g.Has(level.Permits), Payload: single}
	for r := range resourceCount {
		a.Before[r] = g.Used(r)
	}
	return a
}

// Moves reports whether the request takes, finishes or moves jobs, without multiplying them.
func (a *Activity) Moves() bool { return a.Taken > 0 && a.Queued <= a.Taken }

// Added returns how many more jobs the request has added than taken.
func (a *Activity) Added() int {
	if a.Moves() {
		return 0
	}
	return a.Queued + a.Filed - a.Taken
}

// Growth returns how many more bytes of a resource are in use than before the request.
func (a *Activity) Growth(g Gauges, r Resource) int64 { return g.Used(r) - a.Before[r] }

// Add records a command that has just run. Changes are what it has changed.
func (a *Activity) Add(changes []keyspace.Change, c *spec.Row, args [][]byte, reply *resp.Value) {
	if reply.IsError() {
		return
	}
	stores := c.Flags&spec.DenyOOM != 0
	a.Stores = a.Stores || stores
	a.Payload = a.Payload || stores && !storesNames(c, args)
	if a.Strict && c.Flags&(spec.Write|spec.Internal) == spec.Write {
		a.Writes = true
		records := c.Group == spec.Stream || c.Group == spec.Queue
		a.Leases = a.Leases || records && c.Flags&spec.Blocking != 0
		a.Pins = a.Pins || a.Leases || !records
	}
	switch {
	case !a.Strict || reply.Int != 1:
	case c.Pushes:
		a.newList = string(args[1])
	case a.newList != "" && c.Expires() && a.newList == string(args[1]):
		a.Queued, a.newList = a.Queued-1, ""
	}
	if len(changes) == 0 {
		return
	}
	switch c.Role {
	case spec.AddsJob:
		a.Queued++
		return
	case spec.AddsEntry: // its trimming takes no job, and may hide that the stream got an entry
		if HasWord(args[2:min(len(args), 5)], "MAXLEN") || a.groups && !changes[len(changes)-1].HasGroup() {
			a.Noted++
		} else {
			a.Filed++
		}
		return
	case spec.Settles:
		a.Taken += int(reply.Int)
		return
	case spec.Claims:
		a.Taken += min(len(reply.Elems), 1)
		return
	}
	jobs := a.Strict && c.Role == spec.AddsScored && !storesNames(c, args)
	for _, change := range changes {
		a.addLength(&change, stores, jobs)
	}
}

func storesNames(c *spec.Row, args [][]byte) bool {
	long := func(arg []byte) bool { return len(arg) > MaxName }
	return c.Role == spec.AddsNames || c.Role == spec.AddsScored && !slices.ContainsFunc(args[2:], long)
}

// addLength records how the length of a container has changed. Commands such as RENAME seem to add
// elements, but do not store any. Jobs says that new members are too long for names.
func (a *Activity) addLength(u *keyspace.Change, stores, jobs bool) {
	kind, before, length := u.Lengths()
	switch added := length - before; {
	case kind == keyspace.Hash || kind == keyspace.Set:
	case added < 0 && kind != keyspace.Stream:
		a.Taken, a.Popped = a.Taken-added, a.Popped || kind == keyspace.List
	case added <= 0 || !stores:
	case kind == keyspace.List:
		a.Queued += added
	case kind == keyspace.ZSet && length <= MaxRegistry && !jobs:
		a.Noted += added
	default:
		a.Filed += added
	}
}

// Enqueues reports whether a command does nothing but add jobs to a list or stream.
func Enqueues(c *spec.Row) bool {
	return c.Pushes || c.Role == spec.AddsEntry || c.Role == spec.AddsJob
}

// Enqueued returns how many jobs a command adds if it Enqueues, and otherwise 0.
func Enqueued(c *spec.Row, args [][]byte) int {
	switch {
	case c.Pushes:
		return len(args) - 2
	case Enqueues(c):
		return 1
	}
	return 0
}

// Produces reports whether a command, sent outside a transaction or script, is a producer's: it
// enqueues, or stores a string without a time to live. Workers'
// locks, heartbeats and results expire.
func Produces(c *spec.Row, args [][]byte) bool {
	if c.Flags&spec.DenyOOM == 0 {
		return false
	}
	switch c.Role {
	case spec.SetsString:
		return len(args) < 4 || !HasWord(args[3:], "EX", "PX", "EXAT", "PXAT", "KEEPTTL")
	case spec.StoresString:
		return true
	}
	return Enqueues(c)
}

// HasWord reports whether one of the arguments is one of the words, in any case.
func HasWord(args [][]byte, words ...string) bool {
	return slices.ContainsFunc(args, func(arg []byte) bool {
		return slices.ContainsFunc(words, func(word string) bool { return resp.Is(arg, word) })
	})
}

package limits

import (
	"slices"

	"github.com/trivetdb/trivet/fsm/internal/keyspace"
	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/resp"
)

// MaxRegistry is the size up to which a sorted set may be a registry of running jobs or of workers,
// as opposed to a backlog. It errs on the high side: a refused registry entry loses its job, while an
// accepted delayed job only takes space.
const MaxRegistry = 10_000

// MaxName is the length up to which a member of a sorted set may be a name instead of a job.
const MaxName = 100

// An Activity is what a request has done to queues. It is only recorded during a shortage, and while queues have limits.
type Activity struct {
	Strict  bool // the level judges all that pins memory
	Borrows bool // see fsm.Group.Borrows
	Starts  bool // see fsm.Group.Starts
	before  usage
	// pins says how many eighths of the headroom it may use if it stores nothing, and yet pins more memory; 0 for any.
	pins   int64
	stores bool // it has run a command that may grow the data
	// payload says that it may have stored a job: anything but members of sets, and names in sorted sets.
	// A ZADD outside a transaction or script counts, since its job may have been stored beforehand.
	payload bool

	taken  int  // elements that left lists and sorted sets; stream entries and leases that were read or settled
	popped bool // some of those have left a list
	queued int  // elements added to lists, and delayed jobs
	filed  int  // members added to large sorted sets, long ones from level 5 on, and entries to streams without MAXLEN
	noted  int  // members added to small sorted sets, and entries to streams with MAXLEN

	newList string // the last that a push of one element has created; if it gets a time to live, it holds a result
}

// moves reports whether the request takes, finishes or moves jobs, without multiplying them.
func (a *Activity) moves() bool { return a.taken > 0 && a.queued <= a.taken }

// Taken returns how many jobs the request has taken or settled.
func (a *Activity) Taken() int { return a.taken }

// Add records a command that has just run. Changes are what it has changed.
func (a *Activity) Add(changes []keyspace.Change, c *spec.Row, args [][]byte, reply *resp.Value) {
	if reply.IsError() {
		return
	}
	stores := c.Flags&spec.DenyOOM != 0
	a.stores = a.stores || stores
	a.payload = a.payload || stores && !storesNames(c, args)
	if a.Strict && c.Flags&(spec.Write|spec.Internal) == spec.Write && a.pins != takeShare {
		a.pins = pinShare(c)
	}
	switch {
	case !a.Strict || reply.Int != 1:
	case c.Pushes:
		a.newList = string(args[1])
	case a.newList != "" && c.Expires() && a.newList == string(args[1]):
		a.queued, a.newList = a.queued-1, ""
	}
	if len(changes) == 0 {
		return
	}
	switch c.Role {
	case spec.AddsJob:
		a.queued++
		return
	case spec.AddsEntry: // its trimming takes no job, and may hide that the stream got an entry
		if HasWord(args[2:min(len(args), 5)], "MAXLEN") {
			a.noted++
		} else {
			a.filed++
		}
		return
	case spec.Settles:
		a.taken += int(reply.Int)
		return
	case spec.Claims:
		a.taken += min(len(reply.Elems), 1)
		return
	}
	jobs := a.Strict && c.Role == spec.AddsScored && !storesNames(c, args)
	for _, change := range changes {
		a.addLength(&change, stores, jobs)
	}
}

// pinShare returns Activity.pins for a write. Refusing a lease, a pending entry or a deadline loses nothing.
// Whatever settles or claims a job that is pending already gets all.
func pinShare(c *spec.Row) int64 {
	if (c.Group == spec.Stream || c.Group == spec.Queue) && c.Flags&spec.Blocking == 0 {
		return wholeShare
	}
	return takeShare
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
		a.taken, a.popped = a.taken-added, a.popped || kind == keyspace.List
	case added <= 0 || !stores:
	case kind == keyspace.List:
		a.queued += added
	case kind == keyspace.ZSet && length <= MaxRegistry && !jobs:
		a.noted += added
	default:
		a.filed += added
	}
}

// Enqueues reports whether a command does nothing but add jobs to a list or stream.
func Enqueues(c *spec.Row) bool {
	return c.Pushes || c.Role == spec.AddsEntry || c.Role == spec.AddsJob
}

// Produces reports whether a command, sent outside a transaction or script, is a producer's: it
// enqueues, or stores a string without a time to live. A shortage refuses it unless it comes
// from a worker. Workers' locks, heartbeats and results expire.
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

package limits

import (
	"cmp"

	"github.com/trivetdb/trivet/fsm/cost"
	"github.com/trivetdb/trivet/fsm/internal/level"
	"github.com/trivetdb/trivet/fsm/internal/settings"
	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/fsm/value"
	"github.com/trivetdb/trivet/resp"
)

// A request is a command, a script or a transaction. Any request may take cost.Limit steps. From
// level 4 on it may go on beyond that, until it reaches one of three limits:
//
//   - the setting work-limit, see package settings;
//   - for scripts, the steps that they have earned by handling data, see credit.go;
//   - its memory, see memory.go. From level 5 on that is checked from the start, see share.go.

const (
	CheckEvery      = 1 << 20        // steps between two checks of a request's limits
	concurrentSteps = 2 * cost.Limit // that a concurrent read may take
)

// Data is what a Budget has to know of the state. All of it but RequestRoom is the same on all nodes.
type Data interface {
	Settings() *settings.Settings
	// Bytes is the size of the data, and EntryBytes was that when the entry began.
	Bytes() int
	EntryBytes() int
	// EntryPinned is how much heap could not be evicted when the entry began.
	EntryPinned() int
	// Allocated is that of the keyspace, or its Retained if Options.Cold is set.
	Allocated() int
	// LargeBytes is the size of the large writes in progress.
	LargeBytes() int
	// KeptReplies is the bytes of strings in the replies that the state keeps for each node's last batch. A
	// write leaves out its own node's, which it replaces.
	KeptReplies() int
	// Outstanding is the bytes of those, of unconfirmed pops and of the running batch's replies, each counted once.
	Outstanding() int
	// Postpone ends a request that has so many bytes to return, if it can wait for those replies to go.
	Postpone(bytes int, fits bool)
	// RequestRoom is that of the keyspace.
	RequestRoom() int
}

// Options say what kind of requests a Budget is for.
type Options struct {
	Level      uint64    // of the cluster
	Write      bool      // they come from the log
	Cold       bool      // data may be cold, and the level counts only what they cannot evict; not for reads
	WorkLimit  int       // of the client's user, in steps; 0 for that of everybody
	Progress   func(int) // is told how many steps may pass until its next call; may be nil
	Allocating func(int) // is told of many bytes that a request is about to allocate; may be nil
	Spare      *Credit   // memory to reuse; nil for reads, which run side by side
	MaxReply   int       // bytes beyond which a read ends with TooLarge; 0 for none
	Concurrent bool      // a read ends with TooLarge if it needs much more than any request may have
	Yields     bool      // a request ends with Crowded if it exceeds Data.RequestRoom
	Peers      int       // how many such reads may run at once

	Interrupter Interrupter // of a read; may be nil
}

// A Budget counts the work, the memory and the replies of one request after another, and ends a request
// that exceeds a limit. Make one with Init.
type Budget struct {
	Options
	Meter    cost.Meter
	InScript bool // a script runs, or a command that it has called
	data     Data
	request
}

// A request is what is known of the running one.
type request struct {
	command  *spec.Row   // that is running; nil while a script runs its own code
	began    int         // steps spent when that command began, or the last one of the script ended
	overhead int         // steps of measuring scripts' memory
	searched int         // bytes, see Searched
	Sieve    value.Sieve // of its searches
	Replied  int         // bytes of the replies so far
	credit   *Credit     // nil until a script runs
	refusal  *resp.Value // why the meter is exhausted; nil if the request has not earned more
	memory
	share share
	reads diskReads
	poll  poll
}

// Init prepares a budget. It has no limit of work until the first BeginRequest.
func (b *Budget) Init(data Data) { b.data, b.Meter = data, cost.Unlimited() }

// BeginRequest gives the next request its meter.
func (b *Budget) BeginRequest() {
	b.request = request{}
	b.base = b.data.Allocated()
	if !b.Has(level.WorkLimits) {
		b.Meter = cost.New(cost.Limit)
		return
	}
	first := CheckEvery
	if b.Interrupter != nil {
		first = b.beginPolls()
	}
	b.Meter, b.share.on = cost.Renewing(first, b), b.Has(level.MemoryShares)
}

// Has reports whether the request may use a feature.
func (b *Budget) Has(f *level.Feature) bool { return f.On(b.Level) || !b.Write && level.ReadsIgnore(f) }

// Running notes which command the steps from now on are for. It may end a request that holds too much already.
func (b *Budget) Running(c *spec.Row) {
	if b.resume(c); b.share.on && b.began > 0 {
		b.checkGrowth()
	}
}

// resume is Running without a check. C is nil for a script's own code.
func (b *Budget) resume(c *spec.Row) {
	b.command, b.began, b.dropping, b.share.building = c, b.Meter.Spent(), 0, 0
	b.Release()
}

// exhausted returns the reply to a request whose meter is exhausted. Unearned is the reply if no
// setting would have helped.
func (b *Budget) exhausted(unearned resp.Value) resp.Value {
	if why := b.refusal; why != nil {
		return *why
	}
	return unearned
}

// Grant implements cost.Source.
func (b *Budget) Grant(spent, need int) int {
	if b.Interrupter != nil {
		return b.grantSlice(spent, need)
	}
	return b.grant(spent, need)
}

func (b *Budget) workLimit() int {
	return cmp.Or(b.WorkLimit, settings.WorkOf(b.data.Settings()).Steps)
}

// grant checks the limits of a request that is about to spend need more steps.
func (b *Budget) grant(spent, need int) int {
	limit := b.workLimit()
	left := limit - spent - b.overhead - need
	var why resp.Value
	switch total := spent + need; {
	case left < 0:
		why = errWorkLimit(limit)
	case total <= cost.Limit:
		left = cost.Limit - total // so that the checks below begin at that point
		if b.share.on {
			why = b.checkMemory(total, 0)
		}
	case b.InScript && !b.credit.cover(b, total):
		return -1
	case b.Concurrent && total > concurrentSteps:
		why = TooLarge
	default:
		why = b.checkMemory(total, 0)
	}
	if why.IsError() {
		refusal := why
		b.refusal = &refusal
		return -1
	}
	left = min(left, CheckEvery)
	if b.InScript {
		b.credit.fold()
	}
	if b.Progress != nil {
		b.Progress(need + left)
	}
	return left
}

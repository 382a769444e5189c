package server

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/trivetdb/trivet/node/internal/task"
	"github.com/trivetdb/trivet/node/server/internal/client"
	"github.com/trivetdb/trivet/node/server/internal/command"
)

const (
	// drainQuiet is how long clients must be silent to count as done. A client that got jobs has at least as long.
	drainQuiet = time.Second
	// drainPerJob is what each job of a reply adds to that client's time.
	drainPerJob = 50 * time.Millisecond
	drainPoll   = 50 * time.Millisecond
)

// A drain comes before a shutdown. A scheduler takes due jobs with one command, and pushes them with others, perhaps on
// other connections. So the server hands out no more jobs, but accepts and serves all else while a client may still have some to put back.
type drain struct {
	on    atomic.Bool
	until atomic.Int64 // when the jobs that were handed out are surely back, in Unix milliseconds
}

// handedOut notes that a client is about to get the only copies of some jobs.
func (d *drain) handedOut(jobs int) {
	until := time.Now().Add(drainQuiet + time.Duration(jobs)*drainPerJob).UnixMilli()
	for old := d.until.Load(); old < until && !d.until.CompareAndSwap(old, until); {
		old = d.until.Load()
	}
}

// run returns once the clients have had their time or are quiet, or ctx ends.
func (d *drain) run(ctx context.Context, conns *client.Registry) {
	d.on.Store(true)
	began := time.Now().UnixMilli()
	reads := conns.Counts.Reads.Load() // also of connections that have come and gone
	// Silence is counted in polls, so that a pause of this process is not held against the clients.
	for silence := time.Duration(0); ; silence += drainPoll {
		if now := conns.Counts.Reads.Load(); now != reads {
			reads, silence = now, 0
		}
		popping := false
		for _, c := range conns.List() {
			switch b := c.Blocked.Load(); {
			case b != nil && b.Row != nil && b.Row.TakesJob:
				c.Leave()
			case b == nil && c.Gauges.Args.Load() > 0:
				silence = 0 // it waits for a reply
				popping = popping || c.Gauges.Active.Load() <= began && mayBringJobs(c.Gauges.Last.Load())
			}
		}
		busy := silence < drainQuiet
		owed := time.Now().UnixMilli() < d.until.Load()
		if !popping && !(busy && owed) || task.Sleep(ctx, drainPoll) != nil {
			return
		}
	}
}

// mayBringJobs reports whether a request that ends with a command may pop. The row may be nil.
func mayBringJobs(r *command.Row) bool {
	return r != nil && (r.Pops || r.RunsLua() || r.Name == "EXEC")
}

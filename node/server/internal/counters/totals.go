package counters

import (
	"sync/atomic"
	"time"

	"github.com/trivetdb/trivet/node/internal/stats"
)

// A Baseline resets a counter that is kept elsewhere.
type Baseline struct{ at atomic.Uint64 }

// Set takes the counter's value for 0.
func (b *Baseline) Set(count uint64) { b.at.Store(count) }

// Since returns what was counted since then. A counter starts again when its state is replaced.
func (b *Baseline) Since(count uint64) uint64 {
	if at := b.at.Load(); count >= at {
		return count - at
	}
	b.at.Store(0)
	return count
}

// Totals count what all sessions do.
type Totals struct {
	ExpiredKeys, ExpiredFields, EvictedKeys Baseline

	Accepted, Rejected atomic.Uint64 // connections
	Handshakes         atomic.Uint64 // that failed
	Commands           atomic.Uint64
	In, Out            atomic.Uint64 // bytes
	Reads, Writes      atomic.Uint64 // system calls on connections
	Hits, Misses       atomic.Uint64 // keys that reads looked for
	Errors             atomic.Uint64
	Codes              stats.ErrorCodes
	Blocked            atomic.Int64              // clients, now
	Missed             atomic.Uint64             // subscribers that were disconnected because they missed messages
	Silent             atomic.Uint64             // clients that read nothing for the write timeout
	Ended              [endReasons]atomic.Uint64 // clients that took too much
	Throttled          atomic.Uint64             // requests that were refused
	Pipelines          Pipelines
	Saves              Saves

	// These are set before the first session starts.
	Started   time.Time
	ByCommand []*Command // sorted by name
	Seconds   *Seconds   // nil without Prometheus
}

// Ran counts n calls of a command that took the same time.
func (t *Totals) Ran(c *Command, took time.Duration, n uint64) {
	t.Commands.Add(n)
	c.Calls.Add(n)
	c.Usec.Add(n * uint64(took.Microseconds()))
	c.timed(took, n)
	if t.Seconds != nil {
		t.Seconds.of(c).add(took, n)
	}
}

// Failed counts n error replies with a code.
func (t *Totals) Failed(code string, n uint64) {
	t.Errors.Add(n)
	t.Codes.Add(code, n)
}

// Reset is CONFIG RESETSTAT. Prometheus takes it for a restart, as it should. Blocked clients, saves and Seconds stay.
func (t *Totals) Reset() {
	for _, n := range []*atomic.Uint64{&t.Accepted, &t.Rejected, &t.Handshakes, &t.Commands, &t.In, &t.Out, &t.Reads, &t.Writes, &t.Errors, &t.Hits, &t.Misses, &t.Silent, &t.Missed, &t.Throttled} {
		n.Store(0)
	}
	for i := range t.Ended {
		t.Ended[i].Store(0)
	}
	t.Codes.Reset()
	t.Pipelines.Commands.Store(0)
	t.Pipelines.Count.Store(0)
	for _, c := range t.ByCommand {
		c.reset()
	}
}

// LastSave returns the Unix time of the newest snapshot, or of the start if there is none.
func (t *Totals) LastSave(snapshotTime int64) int64 {
	if snapshotTime > 0 {
		return snapshotTime
	}
	return t.Started.Unix()
}

// Pipelines count how many commands arrive at a time.
type Pipelines struct{ Commands, Count atomic.Int64 }

// Add counts one pipeline.
func (p *Pipelines) Add(commands int64) {
	p.Commands.Add(commands)
	p.Count.Add(1)
}

// An EndReason is why the server disconnects a client that takes too much.
type EndReason uint8

// The reasons.
const (
	EndedByReplies  EndReason = iota // over client-output-buffer-limit
	EndedByMemory                    // it has stalled while others wait for maxmemory-clients, or has the most unread messages
	EndedAsNewcomer                  // too late, or its place was needed
	EndedByPatterns                  // its patterns make every published message costly
	endReasons
)

// EndReasonNames are labels of a metric.
var EndReasonNames = [endReasons]string{"output-limit", "clients-memory", "newcomer", "patterns"}

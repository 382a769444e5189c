package counters

import (
	"sync/atomic"
	"time"

	"github.com/trivetdb/trivet/node/internal/stats"
	"github.com/trivetdb/trivet/resp"
)

// A Command counts the calls of one command.
type Command struct {
	Calls, Usec      atomic.Uint64
	Rejected, Failed atomic.Uint64
	Times            atomic.Pointer[stats.Histogram]  // nil before the first call
	seconds          atomic.Pointer[secondsHistogram] // the same

	Name    string // as Redis's statistics show it
	Classic bool   // only a classic port has it

	slow atomic.Pointer[Slow] // nil before the first entry of SLOWLOG
}

// Answered counts a reply if it is an error.
func (c *Command) Answered(v resp.Value) {
	if v.IsError() {
		c.Failed.Add(1)
	}
}

// timed counts n calls that took d each.
func (c *Command) timed(d time.Duration, n uint64) {
	h := c.Times.Load()
	if h == nil {
		h = new(stats.Histogram)
		if !c.Times.CompareAndSwap(nil, h) {
			h = c.Times.Load()
		}
	}
	if h != nil { // reset may have come in between
		h.AddMany(d, n)
	}
}

func (c *Command) reset() {
	c.Calls.Store(0)
	c.Usec.Store(0)
	c.Rejected.Store(0)
	c.Failed.Store(0)
	c.Times.Store(nil)
	c.slow.Store(nil)
}

// Slow sums up entries of SLOWLOG, including those that it has dropped.
type Slow struct {
	Count    int64
	Sum, Max time.Duration
}

// Plus returns the totals of both.
func (s Slow) Plus(o Slow) Slow { return Slow{s.Count + o.Count, s.Sum + o.Sum, max(s.Max, o.Max)} }

// AddSlow counts an entry of SLOWLOG.
func (c *Command) AddSlow(took time.Duration) {
	for {
		old, sum := c.slow.Load(), Slow{1, took, took}
		if old != nil {
			sum = sum.Plus(*old)
		}
		if c.slow.CompareAndSwap(old, &sum) {
			return
		}
	}
}

// Slow returns the totals of the command's entries in SLOWLOG.
func (c *Command) Slow() Slow {
	if slow := c.slow.Load(); slow != nil {
		return *slow
	}
	return Slow{}
}

package clientmem

import (
	"time"

	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/node/server/internal/budget"
	"github.com/trivetdb/trivet/node/server/internal/client"
	"github.com/trivetdb/trivet/node/server/internal/counters"
)

// Parts of the write timeout.
const (
	waitPart  = 10 // for which clients wait before anybody is ended for them
	stallPart = 6  // for which a client may stall while those who waited for another still wait
)

// A stallWatch ends clients that have stalled, if others wait for their memory. One goroutine uses it.
type stallWatch struct {
	pool   *Pool
	conns  *client.Registry
	ended  time.Time // when a client was last ended that had stalled for the whole timeout
	unread uint64    // clients that their outputs had ended by then
	full   time.Time // since when pops have had to wait for others
	slow   reminder
}

func (w *stallWatch) check() {
	if n := w.conns.Counts.Silent.Load(); n != w.unread {
		w.unread, w.ended = n, time.Now()
	}
	w.checkPops()
	w.checkMemory()
}

// checkPops ends stalled clients with unconfirmed pops, if clients of any node may be waiting for those.
func (w *stallWatch) checkPops() {
	if w.pool.cfg.Hold().FullPops == 0 {
		w.full = time.Time{}
		return
	}
	if w.full.IsZero() {
		w.full = time.Now()
	}
	timeout := w.conns.WriteTimeout
	if time.Since(w.full) > timeout/waitPart && w.slow.due() {
		w.conns.Log.Warn("pops wait until slow workers have received their jobs; CLIENT LIST shows those by tot-mem")
	}
	for _, c := range w.conns.List() {
		stalled, _ := c.Out.Stalled()
		again := time.Since(w.ended) < timeout && stalled >= timeout/stallPart && losesNothing(c)
		if c.Out.Marked() && (stalled >= timeout || again) {
			w.ended = time.Now()
			c.EndFor(counters.EndedByMemory)
		}
	}
}

// checkMemory ends at most one client.
func (w *stallWatch) checkMemory() {
	timeout, blocked := w.conns.WriteTimeout, w.pool.Blocked()
	if blocked <= timeout/waitPart {
		return
	}
	// A process that freezes has many connections, which get the memory one after another.
	again := blocked > time.Since(w.ended)
	var stalling []*client.Conn
	var accounts []*budget.Account
	for _, c := range w.conns.List() {
		if c.Usage.Total() == 0 || c.Exempt() {
			continue
		}
		if stalled := c.Stalled(); stalled >= timeout || again && stalled >= timeout/stallPart && losesNothing(c) {
			stalling, accounts = append(stalling, c), append(accounts, c.Usage)
		}
	}
	if i := w.pool.Obstacle(accounts); i >= 0 {
		if stalling[i].Stalled() >= timeout {
			w.ended = time.Now()
		}
		stalling[i].EndFor(counters.EndedByMemory)
	}
}

// losesNothing reports whether what a client has not read is the reply to a read, or a job that returns to its queue.
func losesNothing(c *client.Conn) bool {
	_, unread := c.Out.Stalled()
	last := c.Gauges.Last.Load()
	return unread && last != nil && (last.Flags&spec.Read != 0 || last.Command != nil && last.Command.Pops && c.Out.Marked())
}

package server

import (
	"time"

	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/node/server/internal/budget"
	"github.com/trivetdb/trivet/node/server/internal/client"
	"github.com/trivetdb/trivet/node/server/internal/counters"
)

// Parts of the write timeout.
const (
	briefWait  = 10 // for which clients wait before anybody is ended for them
	briefStall = 6  // for which a client may stall while those who waited for another still wait
)

// A stallWatch ends clients that have stalled, if others wait for their memory. One goroutine uses it.
type stallWatch struct {
	srv    *Server
	ended  time.Time // when a client was last ended that had stalled for the whole timeout
	unread uint64    // clients that their outputs had ended by then
	full   time.Time // since when pops have had to wait for others
	slow   reminder
}

func (w *stallWatch) check() {
	if n := w.srv.counts.Silent.Load(); n != w.unread {
		w.unread, w.ended = n, time.Now()
	}
	w.checkPops()
	w.checkMemory()
}

// checkPops ends stalled clients with unconfirmed pops, if clients of any node may be waiting for those.
func (w *stallWatch) checkPops() {
	if w.srv.opts.Hold().FullPops == 0 {
		w.full = time.Time{}
		return
	}
	if w.full.IsZero() {
		w.full = time.Now()
	}
	timeout := w.srv.opts.WriteTimeout
	if time.Since(w.full) > timeout/briefWait && w.slow.remind() {
		w.srv.log.Warn("pops wait until slow workers have received their jobs; CLIENT LIST shows those by tot-mem")
	}
	for _, se := range w.srv.conns.List() {
		stalled, _ := se.Out.Stalled()
		again := time.Since(w.ended) < timeout && stalled >= timeout/briefStall && losesNothing(se)
		if se.Out.Marked() && (stalled >= timeout || again) {
			w.ended = time.Now()
			se.EndFor(counters.EndedByMemory)
		}
	}
}

// checkMemory ends at most one client.
func (w *stallWatch) checkMemory() {
	timeout, blocked := w.srv.opts.WriteTimeout, w.srv.usage.Blocked()
	if blocked <= timeout/briefWait {
		return
	}
	// A process that freezes has many connections, which get the memory one after another.
	again := blocked > time.Since(w.ended)
	var sessions []*client.Conn
	var accounts []*budget.Account
	for _, se := range w.srv.conns.List() {
		if se.Usage.Total() == 0 || se.Exempt() {
			continue
		}
		if stalled := se.Stalled(); stalled >= timeout || again && stalled >= timeout/briefStall && losesNothing(se) {
			sessions, accounts = append(sessions, se), append(accounts, se.Usage)
		}
	}
	if i := w.srv.usage.Obstacle(accounts); i >= 0 {
		if sessions[i].Stalled() >= timeout {
			w.ended = time.Now()
		}
		sessions[i].EndFor(counters.EndedByMemory)
	}
}

// losesNothing reports whether what a client has not read is the reply to a read, or a job that returns to its queue.
func losesNothing(se *client.Conn) bool {
	_, unread := se.Out.Stalled()
	last := se.Gauges.Last.Load()
	return unread && last != nil && (last.Flags&spec.Read != 0 || last.Command != nil && last.Command.Pops && se.Out.Marked())
}

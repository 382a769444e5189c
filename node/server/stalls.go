package server

import (
	"time"

	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/node/server/internal/budget"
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
}

// check ends at most one client.
func (w *stallWatch) check() {
	if n := w.srv.counts.Silent.Load(); n != w.unread {
		w.unread, w.ended = n, time.Now()
	}
	timeout, blocked := w.srv.opts.WriteTimeout, w.srv.usage.Blocked()
	if blocked <= timeout/briefWait {
		return
	}
	// A process that freezes has many connections, which get the memory one after another.
	again := blocked > time.Since(w.ended)
	var sessions []*session
	var accounts []*budget.Account
	for _, se := range w.srv.conns.list() {
		if se.usage.Total() == 0 || se.exempt() {
			continue
		}
		if stalled := se.stalled(); stalled >= timeout || again && stalled >= timeout/briefStall && losesNothing(se) {
			sessions, accounts = append(sessions, se), append(accounts, se.usage)
		}
	}
	if i := w.srv.usage.Obstacle(accounts); i >= 0 {
		if sessions[i].stalled() >= timeout {
			w.ended = time.Now()
		}
		sessions[i].endFor(counters.EndedByMemory)
	}
}

// losesNothing reports whether what a client has not read is the reply to a read, or a job that returns to its queue.
func losesNothing(se *session) bool {
	_, unread := se.out.Stalled()
	last := se.gauges.last.Load()
	return unread && last != nil && (last.Flags&spec.Read != 0 || last.command != nil && last.command.Pops && se.out.Marked())
}

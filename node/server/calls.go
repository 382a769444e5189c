package server

import (
	"time"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/node/server/internal/command"
	"github.com/trivetdb/trivet/node/server/internal/latency"
	"github.com/trivetdb/trivet/resp"
)

// Called counts the commands that scripts of this node's clients have called, and the lookups of their logged reads.
// The time of those calls counts for the scripts alone.
func (s *Server) Called(calls fsm.Calls) {
	s.counts.Hits.Add(calls.Lookups.Hits)
	s.counts.Misses.Add(calls.Lookups.Misses)
	for c, n := range calls.Commands {
		r := s.table.FindPath([]byte(c.Name))
		if r == nil || r.Flags&spec.Container != 0 { // the subcommand is not known
			continue
		}
		s.counts.Commands.Add(n.Run)
		r.Stats.Calls.Add(n.Run)
		r.Stats.Failed.Add(n.Failed)
		r.Stats.Rejected.Add(n.Rejected)
	}
	for code, n := range calls.Errors {
		if n > 0 {
			s.counts.Failed(code, n)
		}
	}
}

// observe counts a command of the session's client.
func (s *session) observe(r *command.Row, took time.Duration, v resp.Value) {
	s.countCalls(r, took, 1)
	r.Stats.Answered(v)
}

// countCalls counts n commands that took the same time.
func (s *session) countCalls(r *command.Row, took time.Duration, n uint64) {
	s.Gauges.Ran.Add(int64(n))
	s.srv.counts.Ran(&r.Stats, took, n)
}

// logSlow looks at how long a command took, for SLOWLOG and LATENCY.
//
// The time is that from reading the command to its reply, so that of a write includes its
// way through the log. What a client waited for on purpose, as in BRPOP or WAIT, does not
// count, and neither does asking the other members about their clients.
func (s *session) logSlow(r *command.Row, took time.Duration, args [][]byte) {
	if s.srv.latency.Ran(r, took) {
		s.srv.latency.AddSlow(&s.Conn, r, took, args, 0)
	}
}

// logSlowGroup is logSlow for the writes that went through the log together. They make one
// entry, with the arguments of the first and the number of the others.
func (s *session) logSlowGroup(took time.Duration, g *fsm.Group) {
	w := &s.writes
	if w.isPop(0) { // it is logged when it ends
		return
	}
	first, others := w.rows[0], len(w.rows)-1
	var args [][]byte
	if tx := w.requests[0].tx; tx != nil {
		q, count := tx.firstLogged()
		if count == 0 {
			return
		}
		first, args, others = q.Row, q.Args, others+count-1
	}
	if !s.srv.latency.Ran(first, took) {
		return
	}
	if args == nil {
		args = g.First()[w.requests[0].wrapped:]
		args[0] = w.name
	}
	s.srv.latency.AddSlow(&s.Conn, first, took, args, others)
}

// The events of LATENCY that the node reports.
const (
	EventSync  = latency.EventSync
	EventApply = latency.EventApply
)

// Delayed tells LATENCY how long something took. Any goroutine may call it.
func (s *Server) Delayed(event string, took time.Duration) { s.latency.Delayed(event, took) }

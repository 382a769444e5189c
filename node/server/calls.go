package server

import (
	"time"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/node/server/internal/command"
	"github.com/trivetdb/trivet/resp"
)

// Called counts the commands that scripts of this node's clients have called. Their time
// counts for the scripts alone.
func (s *Server) Called(calls fsm.Calls) {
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

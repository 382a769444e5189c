package server

import (
	"time"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/num"
	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/node/internal/stats"
	"github.com/trivetdb/trivet/node/server/internal/command"
	"github.com/trivetdb/trivet/node/server/internal/reply"
	"github.com/trivetdb/trivet/resp"
)

// SLOWLOG shows what was slow for clients of this node. It is kept in memory.
var slowlogCode = code{
	"SLOWLOG|GET":   slowlogGet,
	"SLOWLOG|LEN":   slowlogLen,
	"SLOWLOG|RESET": slowlogReset,
}

// logSlow looks at how long a command took, for SLOWLOG and LATENCY.
//
// The time is that from reading the command to its reply, so that of a write includes its
// way through the log. What a client waited for on purpose, as in BRPOP or WAIT, does not
// count.
func (s *session) logSlow(r *command.Row, took time.Duration, args [][]byte) {
	s.srv.delayedCommand(r, took)
	if s.srv.isSlow(r, took) {
		s.addSlow(r, took, args, 0)
	}
}

// logSlowGroup is logSlow for the writes that went through the log together. They make one
// entry, with the arguments of the first and the number of the others.
func (s *session) logSlowGroup(took time.Duration, g *fsm.Group) {
	w := &s.writes
	if len(w.rows) == 0 {
		return
	}
	first := w.rows[0]
	s.srv.delayedCommand(first, took)
	if s.srv.isSlow(first, took) {
		args := g.First()[w.wrapped[0]:]
		args[0] = w.name
		s.addSlow(first, took, args, len(w.rows)-1)
	}
}

// logSlow is logSlowGroup for what a transaction sent.
func (tx *transaction) logSlow(s *session, took time.Duration) {
	var first *queued
	count := 0
	for i := range tx.queue {
		if q := &tx.queue[i]; q.row.Command != nil {
			if count++; first == nil {
				first = q
			}
		}
	}
	if first == nil {
		return
	}
	s.srv.delayedCommand(first.row, took)
	if s.srv.isSlow(first.row, took) {
		s.addSlow(first.row, took, first.args, count-1)
	}
}

// isSlow reports whether a command belongs into SLOWLOG. A negative threshold turns the log
// off, 0 logs everything.
func (s *Server) isSlow(r *command.Row, took time.Duration) bool {
	least := s.limits.slowerThan.Load()
	return least >= 0 && took.Microseconds() >= least && r.Flags&spec.SkipSlowlog == 0
}

// addSlow logs a command and the number of others that went through the log with it.
func (s *session) addSlow(r *command.Row, took time.Duration, args [][]byte, more int) {
	c := stats.SlowCommand{
		At: time.Now(), Took: took, Command: r.FullName(), Keys: len(r.KeysOf(args)), More: more, Args: stats.SlowArgs(r.Redacted(args), more),
		Addr: s.Address(), Name: s.Who.Name, User: s.Who.User,
	}
	r.Stats.AddSlow(took)
	s.srv.slowLog.Add(c, s.srv.limits.slowMaxLen.Load())
	if s.srv.opts.OnSlow != nil {
		s.srv.opts.OnSlow(c)
	}
}

func slowlogGet(s *session, args [][]byte) resp.Value {
	count := int64(10)
	if len(args) > 3 {
		return reply.SubcommandSyntax(args)
	}
	if len(args) == 3 {
		n, ok := num.Parse(args[2])
		switch {
		case !ok || n < -1:
			return errSlowCount
		case n == -1:
			n = int64(s.srv.slowLog.Len())
		}
		count = n
	}
	list := resp.List()
	for _, c := range s.srv.slowLog.Newest(count) {
		list.Elems = append(list.Elems, resp.List(
			resp.Int(c.ID), resp.Int(c.At.Unix()), resp.Int(c.Took.Microseconds()), resp.Strs(c.Args...),
			resp.Str(c.Addr), resp.Str(c.Name),
		))
	}
	return list
}

var errSlowCount = resp.Err("ERR count should be greater than or equal to -1")

func slowlogLen(s *session, _ [][]byte) resp.Value { return resp.Int(int64(s.srv.slowLog.Len())) }

func slowlogReset(s *session, _ [][]byte) resp.Value {
	s.srv.slowLog.Reset()
	return resp.OK
}

package server

import (
	"encoding/json"
	"time"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/num"
	"github.com/trivetdb/trivet/node/internal/stats"
	"github.com/trivetdb/trivet/node/server/internal/reply"
	"github.com/trivetdb/trivet/resp"
)

var queueCode = code{
	"QUEUE|HISTORY": queueHistory,
	"QUEUE|INFO":    queueInfo,
	"QUEUE|LIST":    queueList,
}

// Flowed takes note of how queues grew and shrank. The node calls it with the time of the log
// entry that did it, in milliseconds since 1970.
func (s *Server) Flowed(now int64, flows []fsm.Flow) { s.flows.Add(now, flows) }

func queueInfo(s *session, args [][]byte) resp.Value {
	now, err := s.srv.opts.Backend.CatchUp(s.Ctx, false)
	if err != nil {
		s.call.fault = err
		return noReply
	}
	jobs, err := s.srv.opts.Backend.Read(s.Ctx, JobsOf(s.Who.DB, args[2]), false)
	if err != nil {
		s.call.fault = err
		return noReply
	}
	flow, known := s.srv.flows.Of(now, s.Who.DB, string(args[2]))
	if !known {
		// A list that came from a snapshot has waited at least since the node started.
		length, err := s.srv.opts.Backend.Read(s.Ctx, fsm.Request{Command: listLength, Args: [][]byte{nil, args[2]}, DB: s.Who.DB}, false)
		if known = err == nil && length.Kind == resp.Integer && length.Int > 0; known {
			flow.Oldest = time.Since(s.srv.counts.Started)
		}
	}
	return queueInfoReply(flow, known, jobs)
}

var heads = map[fsm.End]string{fsm.Left: "left", fsm.Right: "right"}

var listLength = fsm.Lookup("LLEN")

// queueHistory takes no key, because a queue has several. The recorder checks the user's access
// to each of them.
func queueHistory(s *session, args [][]byte) resp.Value {
	span := time.Hour
	switch {
	case len(args) > 5:
		return reply.SubcommandSyntax(args)
	case len(args) == 5:
		n, ok := num.Parse(args[4])
		if !ok || n < 0 {
			return errNotInteger
		}
		span = time.Duration(min(n, int64(span/time.Second))) * time.Second
	}
	if err := s.srv.Settle(s.Ctx); err != nil { // a node that has just started may not know the users yet
		return s.srv.loading()
	}
	allowed := s.srv.Allows(s.Who.User)
	h := s.srv.opts.Queues.History(s.Who.DB, string(args[2]), string(args[3]), span, func(command []string) bool {
		return allowed(s.Who.DB, command)
	})
	if h == nil {
		return resp.Nil
	}
	text, err := json.Marshal(h)
	if err != nil {
		return resp.Err("ERR " + err.Error())
	}
	return resp.Str(string(text))
}

// queueList shows what the user could find with SCAN and further reads.
func queueList(s *session, args [][]byte) resp.Value {
	if s.srv.opts.Catalog == nil {
		return resp.Nil
	}
	if _, err := s.srv.opts.Backend.Leader(s.Ctx); err != nil || s.srv.Settle(s.Ctx) != nil { // its counts could be of any age
		return s.srv.loading()
	}
	if _, err := s.ask(JobsOf(0, nil)); err != nil { // the state is then as fresh as for the client's other reads
		return s.srv.loading()
	}
	if why := s.srv.Refusals(s.Who.User, [][]string{{"SCAN", "0"}})[0]; why != "" {
		return resp.Err("NOPERM " + why)
	}
	options := make([]string, len(args)-2)
	for i := range options {
		options[i] = string(args[2+i])
	}
	v, err := s.srv.opts.Catalog.Answer(s.Ctx, options, s.srv.Allows(s.Who.User))
	if err != nil {
		return resp.Err("ERR " + err.Error())
	}
	return v
}

// txJobs counts the jobs of a list that are out of it.
var txJobs = fsm.Lookup("TX|JOBS")

// JobsOf returns the read whose reply QueueInfo needs.
func JobsOf(db int, key []byte) fsm.Request {
	return fsm.Request{Command: txJobs, Args: [][]byte{nil, key}, DB: db}
}

// QueueInfo returns the reply to QUEUE INFO at a time, in milliseconds since 1970. Jobs is the
// reply to JobsOf. The result is null if there are none, and the queue has not changed since the
// node started, or not for long.
func (s *Server) QueueInfo(now int64, db int, key string, jobs resp.Value) resp.Value {
	flow, known := s.flows.Of(now, db, key)
	return queueInfoReply(flow, known, jobs)
}

func queueInfoReply(flow stats.Flow, known bool, jobs resp.Value) resp.Value {
	paused := len(jobs.Elems) > 3
	if len(jobs.Elems) < 3 || !known && !paused && jobs.Elems[0].Int+jobs.Elems[1].Int+jobs.Elems[2].Int == 0 {
		return resp.Nil
	}
	v := resp.List(
		resp.Str("added"), resp.Int(int64(flow.Added)), resp.Str("removed"), resp.Int(int64(flow.Removed)),
		resp.Str("added-per-second"), resp.Float(flow.In), resp.Str("removed-per-second"), resp.Float(flow.Out),
		resp.Str("oldest-ms"), resp.Int(flow.Oldest.Milliseconds()),
		resp.Str("taken"), jobs.Elems[0], resp.Str("delayed"), jobs.Elems[1], resp.Str("dead"), jobs.Elems[2])
	if head, known := heads[flow.Head]; known {
		v.Elems = append(v.Elems, resp.Str("head"), resp.Str(head))
	}
	if paused {
		v.Elems = append(v.Elems, resp.Str("paused"), resp.Int(1))
	}
	v.Kind = resp.Map
	return v
}

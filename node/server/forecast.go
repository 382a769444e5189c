package server

import (
	"slices"
	"time"

	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/node/server/internal/budget"
	"github.com/trivetdb/trivet/node/server/internal/command"
	"github.com/trivetdb/trivet/resp"
)

// A write cannot be dropped and repeated like a read. So it waits for the memory of its reply before it
// runs, and the size of that is guessed from the replies to similar writes.

const (
	// replyCopies is how many times a write's reply counts. Each node also holds those for the clients of
	// the other two: as their last replies, and as pops that are not delivered yet.
	replyCopies = 3
	// forecastAge is how often the forecast ages.
	forecastAge = time.Minute
)

// about returns what sets a command apart in a budget.Question. The key of a queue does, but strings and
// hashes have a key for each job.
func about(r *command.Row, args [][]byte) (script, key []byte) {
	c := throttleCommand(r, args)
	if c.Script == nil && !slices.Contains([]spec.Group{spec.List, spec.SortedSet, spec.Stream, spec.Queue}, r.Group) {
		return nil, nil
	}
	return c.Script, c.Key
}

// hold counts the replies to some writes instead of what was expected, and returns their size.
func (s *session) hold(question func() budget.Question, replies []resp.Value) (size int) {
	for i := range replies {
		size += budget.Size(&replies[i])
	}
	small := size < s.srv.usage.Small()
	if !small {
		s.srv.forecast.Alert()
	}
	if !s.srv.forecast.Idle() {
		s.srv.forecast.Record(question(), size)
	}
	if small {
		s.Usage.Set(budget.Expected, 0)
	} else if n := replyCopies*size + s.Out.Len(); !s.tryTake(budget.Expected, n) {
		s.Usage.Set(budget.Expected, n) // they exist already
	}
	return size
}

// question stands for the next requests. Of a pipeline, only so many count.
func (p *submission) question(commands int) (q budget.Question) {
	if b := p.pop; b != nil {
		q.Add(b.Row.Name, func() (script, key []byte) { return about(b.Row, b.Args) })
	}
	for _, c := range p.queue {
		if c.row.Fetches(c.args) {
			q.Add(c.row.Name, func() (script, key []byte) { return about(c.row, c.args) })
		}
	}
	if p.indivisible {
		return q
	}
	w, counted := &p.s.writes, 0
	for _, at := range w.fetching {
		if at < p.done() {
			continue
		}
		r := w.rows[at]
		q.Add(r.Name, func() (script, key []byte) { return about(r, p.rest.From(at - p.done()).First()[w.wrapped[at]:]) })
		if at < p.done()+commands {
			counted++
		}
	}
	q.Commands = counted
	return q
}

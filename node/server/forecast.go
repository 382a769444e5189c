package server

import (
	"slices"
	"time"

	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/node/server/internal/budget"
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

// returnsData reports whether a row's reply may have stored strings of any size.
func (r *row) returnsData() bool {
	switch {
	case r.command == nil:
		return false
	case runsLua(r), r.Flags&spec.Read != 0, slices.Contains([]string{"GETSET", "XCLAIM", "XAUTOCLAIM"}, r.Name):
		return true
	case r.Flags&spec.Fast != 0 && r.Flags&spec.DenyOOM != 0: // such as INCR
		return false
	case r.Flags&spec.ClassicOnly != 0:
		return true
	}
	return slices.ContainsFunc(r.Uses, func(u spec.KeyUse) bool { return u&spec.KeyAccess != 0 })
}

// fetches is returnsData for a command with these arguments. SET does only with GET.
func (r *row) fetches(args [][]byte) bool {
	return r.returns && (r.UseOf == nil || r.UseOf(args)&spec.KeyAccess != 0)
}

// about returns what sets a command apart in a budget.Question. The key of a queue does, but strings and
// hashes have a key for each job.
func (r *row) about(args [][]byte) (script, key []byte) {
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
		s.usage.Set(budget.Expected, 0)
	} else if n := replyCopies*size + s.out.Len(); !s.tryTake(budget.Expected, n) {
		s.usage.Set(budget.Expected, n) // they exist already
	}
	return size
}

// question stands for the next commands of a pipeline, of which only so many count.
func (p *pipeline) question(commands int) (q budget.Question) {
	w, counted := &p.s.writes, 0
	for _, at := range w.fetching {
		if at < p.done() {
			continue
		}
		r := w.rows[at]
		q.Add(r.Name, func() (script, key []byte) { return r.about(p.rest.From(at - p.done()).First()[w.wrapped[at]:]) })
		if at < p.done()+commands {
			counted++
		}
	}
	q.Commands = counted
	return q
}

func (tx *transaction) question() (q budget.Question) {
	for _, c := range tx.queue {
		if c.row.fetches(c.args) {
			q.Add(c.row.Name, func() (script, key []byte) { return c.row.about(c.args) })
		}
	}
	return q
}

func (b *blocked) question() (q budget.Question) {
	q.Add(b.row.Name, func() (script, key []byte) { return b.row.about(b.args) })
	return q
}

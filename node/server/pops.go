package server

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/node/server/internal/command"
	"github.com/trivetdb/trivet/resp"
)

// A numbered command pops, and the state keeps what it pops under a number.
type numbered struct {
	row    *command.Row
	place  int // among the replies
	number uint64
}

// popNumber returns the number under which the state is to keep what a command pops; 0 for none.
func (s *session) popNumber(r *command.Row, args [][]byte) uint64 {
	switch {
	case s.tracksPops(r, args):
		return s.srv.pops.Number()
	case r.RunsLua() && s.mayPop(r) && fsm.FeaturePermits.On(s.srv.opts.Backend.Level()):
		return fsm.Untracked
	}
	return 0
}

// mayPop reports whether a command's reply can carry elements that it has removed.
func (s *session) mayPop(r *command.Row) bool {
	return r.Flags&(spec.Write|spec.Logged) != 0 && fsm.Delivers(r.Command) && !s.Classic
}

// awaitTracking holds a pop until the node knows whether the cluster's level lets it be tracked.
// A node that has just started does not, and would send a pop that a broken connection loses.
func (s *session) awaitTracking() resp.Value {
	if _, err := s.srv.opts.Backend.CatchUp(s.Ctx, false); err != nil {
		return s.srv.loading()
	}
	return resp.Nil
}

// tracksPops reports whether the state is to keep what a command pops until the client has it.
func (s *session) tracksPops(r *command.Row, args [][]byte) bool {
	return s.mayPop(r) && fsm.FeatureTrackedPops.On(s.srv.opts.Backend.Level()) && s.wantsReturns(r, args)
}

// wantsReturns reports whether the setting undelivered-pops has a command's elements return.
func (s *session) wantsReturns(r *command.Row, args [][]byte) bool {
	settings := s.srv.settings.Load()
	if settings.ReturnsAll() {
		return true
	}
	keys := make([][]byte, 0, 4)
	for _, at := range r.KeysOf(args) {
		keys = append(keys, args[at])
	}
	return settings.Returns(s.Who.User, keys)
}

// brings turns the reply to a numbered command into what the client gets, and notes that the next
// reply has what was popped, if anything was. It returns 1 for a script that has taken jobs, else 0.
func (s *session) brings(p numbered, v *resp.Value) (taken int) {
	popped := v.Kind != resp.Null && v.Kind != resp.NullArray && v.Kind != resp.Error
	if v.Kind == resp.Error && p.row.Pops && fsm.AtLimit(*v) {
		s.writes.batch.spoil(s)
	}
	if popped && p.row.RunsLua() {
		takes := fsm.ScriptTakes(*v)
		if *v, popped = fsm.OfScript(*v); popped || takes {
			taken = 1
		}
	}
	if popped {
		s.popped = append(s.popped, p.number)
		size, _ := v.Weight(0)
		s.writes.batch.last += size
		s.srv.drain.handedOut(jobsIn(v))
	}
	return taken
}

// jobsIn returns about how many elements the reply to a pop has.
func jobsIn(v *resp.Value) int {
	if n := len(v.Elems); n > 0 {
		return max(n, len(v.Elems[n-1].Elems)) // LMPOP has them behind the key
	}
	return 1
}

// lose has what was popped return: the replies cannot be sent.
func (s *session) lose(pops []numbered) {
	for _, p := range pops {
		if p.number != fsm.Untracked {
			s.srv.pops.Decide(false, p.number)
		}
	}
}

// settleTimeout is how long a shutdown that has run out of time still takes to report deliveries.
const settleTimeout = 3 * time.Second

// settleKilled reports the deliveries of connections that were cut off. Otherwise the node's next
// process would return elements that their clients have.
func (s *Server) settleKilled() {
	ctx, cancel := context.WithTimeout(context.Background(), settleTimeout)
	defer cancel()
	go func() { // a write without a leader outlasts its context
		s.pops.Settle(ctx)
		cancel()
	}()
	<-ctx.Done()
}

// A popBatch tells the output which pops the client has sent in one pipeline.
type popBatch struct {
	open    bool
	spoiled int      // how many more return, because one has ended at a limit
	numbers []uint64 // of the first maxSpoiled
	bytes   int64    // of all
	last    int      // bytes of the reply that is being made
}

const (
	maxSpoiled = 20_000
	popBytes   = 128 // about what the state counts for a pop, besides its elements
)

// parkedPops counts the bytes of the pops of those pipelines that may wait halfway, such as BRPOP followed by RPOP with a
// count. They are too few to be what anybody waits for.
type parkedPops struct{ bytes atomic.Int64 }

func (p *parkedPops) take(bytes int64) bool {
	const most = 2 << 20
	fits := p.bytes.Add(bytes) <= most
	if !fits {
		p.release(bytes)
	}
	return fits
}

func (p *parkedPops) release(bytes int64) { p.bytes.Add(-bytes) }

// add has the delivery of the last reply's pops watched.
func (b *popBatch) add(s *session, popped []uint64) {
	if b.begin(s); b.spoiled > 0 {
		b.spoiled -= len(popped)
		s.srv.pops.Decide(false, popped...)
		return
	}
	if b.open {
		b.bytes += int64(b.last + popBytes*len(popped))
	}
	if b.last = 0; b.open && len(b.numbers) < maxSpoiled {
		b.numbers = append(b.numbers, popped...)
	}
	s.srv.pops.Watch(s.Out, popped)
}

// spoil has the pipeline's jobs return, because libraries discard all replies if one is an error.
func (b *popBatch) spoil(s *session) {
	b.begin(s)
	s.srv.pops.Decide(false, b.numbers...)
	if b.numbers = nil; b.open {
		b.spoiled = maxSpoiled
	}
}

func (b *popBatch) begin(s *session) {
	if !b.open && (s.pipelined > 0 || len(s.writes.rows) > 1 || s.Reader.Buffered() > 0) {
		b.open = true
		s.Out.BeginPipeline()
	}
}

// answered is called before the next read, also by a client that is blocked. A read of a few has not cut a pipeline.
func (b *popBatch) answered(s *session, commands int) {
	const few = 32
	if b.open && s.Blocked.Load() == nil && (commands <= few || s.Reader.Buffered() == 0 && !s.Ahead.Any() && !s.Out.HasInput()) {
		if *b = (popBatch{numbers: b.numbers[:0]}); cap(b.numbers) > few {
			b.numbers = nil
		}
		s.Out.EndPipeline()
	}
}

// abort has the pipeline's jobs return, because the session ends without answering the rest.
func (b *popBatch) abort(s *session) {
	if b.open {
		s.Out.GiveUp()
	}
}

package server

import (
	"net"
	"time"

	"github.com/trivetdb/trivet/node/server/internal/admission"

	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/node/server/internal/budget"
	"github.com/trivetdb/trivet/node/server/internal/counters"
	"github.com/trivetdb/trivet/resp"
)

// This file has sessions wait for the memory of their requests, and ends clients that keep others
// waiting. For replies see read.go and replyturn.go. DESIGN.md has the reasons.

// holdings are what a session knows of its client's memory, besides its account.
type holdings struct {
	request int // bytes that were admitted for the request at hand
	upload  upload
	job     largeJob   // of the request or transaction at hand
	refusal resp.Value // of the request that is being skipped
	kept    int        // bytes of its transaction and channels when they were last admitted
	queue   int        // bytes that are reserved for its transaction
}

// tryTake counts so many bytes for a use unless the client has to wait for them.
func (s *session) tryTake(use budget.Use, n int) bool {
	if s.Exempt() {
		s.Usage.Set(use, n)
		return true
	}
	return s.Usage.TryTake(use, n)
}

// take is tryTake that waits. The session must have no slot for reads. The error ends it.
func (s *session) take(use budget.Use, n int) error {
	if s.tryTake(use, n) {
		return nil
	}
	return s.takeUntil(use, n, s.Ctx.Done())
}

// takeUntil is the wait of take. It fails if cancel fires.
func (s *session) takeUntil(use budget.Use, n int, cancel <-chan struct{}) error {
	if err := s.Out.Flush(); err != nil {
		return err
	}
	began := time.Now()
	if !s.takeUnless(use, n, cancel) {
		return net.ErrClosed
	}
	s.call.waited += time.Since(began)
	return nil
}

// takeUnless waits for memory until cancel fires, and reports whether it got it. That time is not held
// against the client, which may be unable to read before it has sent everything.
func (s *session) takeUnless(use budget.Use, n int, cancel <-chan struct{}) bool {
	defer s.Out.Heard(true)
	s.Usage.Urge(s.admission.Role() == admission.Worker)
	return s.Usage.Take(use, n, cancel)
}

// admitRequest is the reader's resp.Reader.Admit.
func (s *session) admitRequest(length, memory int) error {
	if err := s.checkRequest(length); err != nil {
		return err
	}
	if !s.Who.Authed { // a stranger gets no turn
		s.holds.request = memory
		if s.Usage.Set(budget.Requests, s.inputBytes()); s.Usage.Short() {
			s.EndFor(counters.EndedByMemory)
			return net.ErrClosed
		}
		return nil
	}
	s.ComeIn() // a wait is not the client's fault
	s.holds.upload.rank(s)
	switch {
	case s.holds.upload.advance(budget.Requests, memory+s.Ahead.Len()):
		s.growRequest(memory)
		return nil
	case s.holds.upload.divert():
		return nil
	}
	return s.takeRequest(memory, true)
}

// checkRequest returns resp.ErrSkip if the node cannot have a request of that length. Otherwise it submits those before it.
func (s *session) checkRequest(length int) error {
	if err := s.holds.job.await(s, length); err != nil {
		return err
	}
	if s.holds.refusal = s.beyondMemory(length); s.holds.refusal.IsError() {
		s.releaseRequest()
		return resp.ErrSkip
	}
	return s.submit()
}

// takeRequest waits for the memory of the request at hand.
func (s *session) takeRequest(memory int, arriving bool) error {
	take := s.take
	if arriving {
		take = s.holds.upload.take
	}
	if err := take(budget.Requests, memory+s.Ahead.Len()); err != nil {
		return err
	}
	s.growRequest(memory)
	return nil
}

// growRequest notes what the account has got for the request at hand, and waits for the heap to have that.
func (s *session) growRequest(memory int) {
	s.srv.opts.Views.Await(s.Ctx, 2*int64(memory-s.holds.request)) // with its copy in the log
	s.holds.request = memory
}

// inputBytes returns the memory of the requests that were read and not carried out.
func (s *session) inputBytes() int { return s.holds.request + s.Ahead.Len() }

// releaseRequest gives back the memory of the request at hand, and of its reply.
func (s *session) releaseRequest() {
	if g := s.writes.group; g != nil && s.holds.request > 0 { // or the next in line gets the memory of this copy
		s.Usage.Set(budget.Writes, g.Size())
	}
	s.holds.upload.end()
	if s.holds.request = 0; !s.tx.open {
		s.holds.job = largeJob{}
	}
	s.Usage.Set(budget.Requests, s.inputBytes())
	s.Usage.Set(budget.Expected, 0)
}

// admitKept finds memory for a transaction or for channels, which grow command by command.
func (s *session) admitKept() error {
	before, bytes := s.holds.kept, s.tx.resident()
	if s.holds.kept = bytes + s.feeds.subs.bytes; s.holds.kept <= max(before, s.srv.usage.Small()) {
		return nil
	}
	var queue upload
	queue.rank(s)
	switch {
	case bytes == 0:
		return s.take(budget.Queue, 0)
	case bytes <= s.holds.queue || queue.advance(budget.Queue, bytes):
		return nil
	case queue.maySpool() && s.tx.spooled.store(s):
		s.holds.kept = s.tx.resident() + s.feeds.subs.bytes
		return nil
	}
	// If each got just enough for one more command, many would grow side by side, and only one could finish.
	s.holds.queue = bytes + int(s.srv.usage.Limit()/32)
	return queue.take(budget.Queue, s.holds.queue)
}

// surelyFits is a number of bytes that any node has for one client.
const surelyFits = 1 << 20

// beyondMemory returns an error if a request or a transaction of so many bytes could kill the node.
// Otherwise it has the node make room.
func (s *session) beyondMemory(bytes int) resp.Value {
	if opts := &s.srv.opts; bytes > surelyFits && opts.LargestWrite != nil {
		if most, _ := opts.LargestWrite(); bytes > max(most, s.holds.job.granted) {
			return spec.ErrorID("large-memory").Reply(most >> 20)
		}
		if opts.Expect != nil {
			opts.Expect(bytes)
		}
	}
	return resp.Nil
}

// cannotKeep is beyondMemory for what the session keeps already, and these arguments.
func (s *session) cannotKeep(args [][]byte) resp.Value {
	return s.beyondMemory(s.tx.weight() + s.feeds.subs.bytes + argBytes(args))
}

func argBytes(args [][]byte) (n int) {
	for _, arg := range args {
		n += len(arg)
	}
	return n
}

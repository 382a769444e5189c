package server

import (
	"errors"
	"io"
	"os"
	"time"

	"github.com/trivetdb/trivet/node/server/internal/budget"
	"github.com/trivetdb/trivet/node/server/internal/netio"
)

// A source is what a session's reader reads from.
type source struct{ s *session }

// Read waits for the client to send more. The reader calls it when it has no whole request
// left, so everything read before is answered first. So the writes of a pipeline go through
// the log together, and its replies leave in one system call.
func (src source) Read(p []byte) (int, error) {
	s := src.s
	commands := int(s.pipelined)
	s.endPipeline()
	if s.ahead.Any() {
		defer func() { s.usage.Set(budget.Requests, s.inputBytes()) }()
		return s.ahead.Read(p)
	}
	if err := s.submit(); err != nil {
		return 0, err
	}
	s.writes.batch.answered(s, commands)
	last := s.endsNow()
	if last {
		netio.Cork(s.conn)
	}
	if err := s.flush(); err != nil {
		return 0, err
	}
	if last {
		s.end.linger = true
		return 0, io.EOF
	}
	if err := s.admitKept(); err != nil {
		return 0, err
	}
	if s.ahead.Any() { // came while the replies were sent
		return s.ahead.Read(p)
	}
	// The client may be silent for hours.
	s.writes.shrink()
	begun := s.reader.Buffered()
	s.gauges.setBuffer(begun, begun+len(p))
	holding := s.usage.Total() > 0
	if holding {
		s.holds.silent.Store(time.Now().UnixNano())
	}
	ending, waits := s.ending(), s.blocked.Load() != nil
	if !waits {
		s.gauges.args.Store(0)
	}
	if !waits && !s.feeds.any() {
		s.gauges.idle.Store(time.Now().UnixMilli())
	}
	n, err := s.conn.Read(p)
	if errors.Is(err, os.ErrDeadlineExceeded) && s.blocked.Load() == nil && s.reader.Buffered() > 0 {
		// The session is to end, but not in the middle of a request, which may be one of
		// many that the client has sent at once.
		s.conn.SetReadDeadline(time.Now().Add(quietTime))
		n, err = s.conn.Read(p)
	}
	// What comes now was sent later, and must see what was acknowledged until then.
	s.reads.fresh = false
	s.writes.burst.read(n == len(p))
	s.gauges.idle.Store(0)
	if err != nil && ending {
		s.end.linger = true // the client may have sent what is never read
	}
	s.received(n)
	if holding {
		s.holds.silent.Store(0)
	}
	s.gauges.unread.Store(int64(begun + n))
	s.reader.LimitAhead(s.srv.usage.Small())
	s.srv.opts.Views.Pace(n)
	return n, err
}

// endPipeline counts the commands that came with the last read.
func (s *session) endPipeline() {
	if s.pipelined > 0 {
		s.gauges.pipelines.Add(s.pipelined)
		s.srv.counts.Pipelines.Add(s.pipelined)
		s.pipelined, s.reads.ahead = 0, lookahead{}
	}
}

// received notes that n bytes were read from the connection.
func (s *session) received(n int) {
	s.gauges.active.Store(time.Now().UnixMilli())
	s.gauges.in.Add(int64(n))
	s.gauges.reads.Add(1)
	s.srv.counts.In.Add(uint64(n))
	s.srv.counts.Reads.Add(1)
	s.out.Heard(n > 0)
}

// awaitRoom waits until few enough replies wait for the client, and reads ahead what the
// client sends meanwhile. The error ends the session. If the session just stopped reading, a
// client that writes a long pipeline before it reads would wait for ever, and the session
// with it.
func (s *session) awaitRoom() error {
	if wake, err := s.out.Room(s.srv.usage.Small(), false); wake == nil {
		return err
	}
	if wake, err := s.out.Room(s.mostUnread(), false); wake == nil {
		return err
	}
	defer s.holds.urgent.Store(s.holds.urgent.Load())
	for deafAt := int64(-1); ; {
		// Behind these replies are jobs that others could do, or a client that can neither send nor read.
		if len(s.popped)+len(s.writes.pops) > 0 || s.ahead.Full() {
			s.holds.urgent.Store(true)
		}
		most := s.mostUnread() / 2
		wake, err := s.out.Room(most, false)
		switch {
		case err != nil:
			return err
		case wake == nil:
			s.resetDeadline()
			return nil
		case s.ahead.Full() || s.ending():
			<-wake // within the write timeout, the output is sent or fails
		case s.mayReadAhead(wake, &deafAt):
			if wake, _ := s.out.Room(most, true); wake != nil {
				s.readAhead()
			}
		}
	}
}

// mostUnread returns how many bytes of replies may wait while the session goes on.
func (s *session) mostUnread() int {
	if s.usage.Short() {
		return s.srv.usage.Small()
	}
	return netio.MaxUnread
}

// deafTime is how long a client must have read nothing to count as one that first sends everything.
const deafTime = 100 * time.Millisecond

// mayReadAhead waits for memory to read ahead, and reports false if it is time to look at the output again.
// If memory is short, only a client that does not read gets any: one that goes on reading and sending would
// never give it back. DeafAt is what had been sent when that was last found out.
func (s *session) mayReadAhead(wake <-chan struct{}, deafAt *int64) bool {
	if s.ahead.Len() < s.srv.usage.Small() {
		return true
	}
	if sent := s.out.Sent(); sent != *deafAt && s.usage.Short() {
		select {
		case <-wake:
		case <-time.After(deafTime):
			*deafAt = sent
		}
		return false
	}
	return s.tryTake(budget.Requests, s.inputBytes()) || s.takeUnless(budget.Requests, s.inputBytes(), wake)
}

// readAhead reads once from the connection, for later.
func (s *session) readAhead() {
	if s.ending() { // perhaps Room has just taken away the deadline that says so
		s.out.Heard(false)
		return
	}
	s.ahead.LimitChunks(s.srv.usage.Small())
	n, err := s.conn.Read(s.ahead.Room())
	if errors.Is(err, os.ErrDeadlineExceeded) {
		err = nil // there is room for replies
	}
	s.ahead.Filled(n, err)
	if n == 0 {
		s.out.Heard(false)
		return
	}
	s.received(n)
	s.usage.Set(budget.Requests, s.inputBytes())
}

// resetDeadline removes the deadline that ended a read, but not that of a session that is
// to end.
func (s *session) resetDeadline() {
	s.conn.SetReadDeadline(time.Time{})
	if s.ending() {
		s.conn.SetReadDeadline(time.Now().Add(quietTime))
	}
}

// leave ends the session once everything that was read is answered, even if its client is
// blocked. Any goroutine may call it; it does not block.
func (s *session) leave() {
	s.end.leaving.Store(true)
	s.conn.SetReadDeadline(time.Unix(1, 0))
	if b := s.blocked.Load(); b != nil {
		b.notify(nothing)
	}
}

// ending reports whether the session is to end, by leave or with the server.
func (s *session) ending() bool { return s.end.leaving.Load() || s.srv.conns.stopping.Load() }

// endsNow reports whether the connection closes with the replies that are about to be sent.
// By leave, it does so after any whole request. When the server stops, it does not if the
// client has only just connected, or is in a transaction.
func (s *session) endsNow() bool {
	switch {
	case s.blocked.Load() != nil || s.reader.Buffered() > 0 || s.ahead.Any():
		return false
	case s.end.leaving.Load():
		return true
	case !s.srv.conns.stopping.Load() || !s.out.Unflushed():
		return false
	}
	last := s.gauges.last.Load()
	return last != nil && last.Group != "connection" && !s.tx.open && len(s.tx.watched) == 0
}

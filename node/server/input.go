package server

import (
	"errors"
	"io"
	"os"
	"time"

	"github.com/trivetdb/trivet/node/server/internal/client"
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
	if s.Ahead.Any() {
		defer s.memory.CountInput()
		return s.Ahead.Read(p)
	}
	if err := s.submit(); err != nil {
		return 0, err
	}
	s.writes.batch.answered(s, commands)
	last := s.endsNow()
	if last {
		netio.Cork(s.Net)
	}
	if err := s.flush(); err != nil {
		return 0, err
	}
	if last {
		s.End.Linger = true
		return 0, io.EOF
	}
	if err := s.memory.AdmitKept(); err != nil {
		return 0, err
	}
	if s.Ahead.Any() { // came while the replies were sent
		return s.Ahead.Read(p)
	}
	// The client may be silent for hours.
	s.writes.shrink()
	begun := s.Reader.Buffered()
	s.Gauges.SetBuffer(begun, begun+len(p))
	holding := s.Usage.Total() > 0
	if holding {
		s.Silent.Store(time.Now().UnixNano())
	}
	ending, waits := s.Ending(), s.Blocked.Load() != nil
	if !waits {
		s.Gauges.Args.Store(0)
	}
	if !waits && !s.feeds.Subscribes() {
		s.Gauges.Idle.Store(time.Now().UnixMilli())
	}
	n, err := s.Net.Read(p)
	if errors.Is(err, os.ErrDeadlineExceeded) && s.Blocked.Load() == nil && s.Reader.Buffered() > 0 {
		// The session is to end, but not in the middle of a request, which may be one of
		// many that the client has sent at once.
		s.Net.SetReadDeadline(time.Now().Add(client.QuietTime))
		n, err = s.Net.Read(p)
	}
	// What comes now was sent later, and must see what was acknowledged until then.
	s.reads.fresh = false
	s.Gauges.Idle.Store(0)
	if err != nil && ending {
		s.End.Linger = true // the client may have sent what is never read
	}
	s.Received(n)
	if holding {
		s.Silent.Store(0)
	}
	s.Gauges.Unread.Store(int64(begun + n))
	s.Reader.LimitAhead(s.srv.usage.Small())
	s.srv.opts.Views.Pace(n)
	return n, err
}

// endPipeline counts the commands that came with the last read.
func (s *session) endPipeline() {
	if s.pipelined > 0 {
		s.Gauges.Pipelines.Add(s.pipelined)
		s.srv.counts.Pipelines.Add(s.pipelined)
		s.pipelined, s.reads.ahead = 0, lookahead{}
	}
}

// awaitRoom waits until few enough replies wait for the client, and reads ahead what the
// client sends meanwhile. The error ends the session. If the session just stopped reading, a
// client that writes a long pipeline before it reads would wait for ever, and the session
// with it.
func (s *session) awaitRoom() error {
	if wake, err := s.Out.Room(s.srv.usage.Small(), false); wake == nil {
		return err
	}
	if wake, err := s.Out.Room(s.mostUnread(), false); wake == nil {
		return err
	}
	defer s.Urgent.Store(s.Urgent.Load())
	for deafAt := int64(-1); ; {
		// Behind these replies are jobs that others could do, or a client that can neither send nor read.
		if len(s.popped)+len(s.writes.pops) > 0 || s.Ahead.Full() {
			s.Urgent.Store(true)
		}
		most := s.mostUnread() / 2
		wake, err := s.Out.Room(most, false)
		switch {
		case err != nil:
			return err
		case wake == nil:
			s.ResetDeadline()
			return nil
		case s.Ahead.Full() || s.Ending():
			<-wake // within the write timeout, the output is sent or fails
		case s.mayReadAhead(wake, &deafAt):
			if wake, _ := s.Out.Room(most, true); wake != nil {
				s.readAhead()
			}
		}
	}
}

// mostUnread returns how many bytes of replies may wait while the session goes on.
func (s *session) mostUnread() int {
	if s.Usage.Short() {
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
	if s.Ahead.Len() < s.srv.usage.Small() {
		return true
	}
	if sent := s.Out.Sent(); sent != *deafAt && s.Usage.Short() {
		select {
		case <-wake:
		case <-time.After(deafTime):
			*deafAt = sent
		}
		return false
	}
	return s.memory.AwaitInput(wake)
}

// readAhead reads once from the connection, for later.
func (s *session) readAhead() {
	if s.Ending() { // perhaps Room has just taken away the deadline that says so
		s.Out.Heard(false)
		return
	}
	s.Ahead.LimitChunks(s.srv.usage.Small())
	n, err := s.Net.Read(s.Ahead.Room())
	if errors.Is(err, os.ErrDeadlineExceeded) {
		err = nil // there is room for replies
	}
	s.Ahead.Filled(n, err)
	if n == 0 {
		s.Out.Heard(false)
		return
	}
	s.Received(n)
	s.memory.CountInput()
}

// endsNow reports whether the connection closes with the replies that are about to be sent.
// By leave, it does so after any whole request. When the server stops, it does not if the
// client has only just connected, or is in a transaction.
func (s *session) endsNow() bool {
	switch {
	case s.Blocked.Load() != nil || s.Reader.Buffered() > 0 || s.Ahead.Any():
		return false
	case s.End.Leaving.Load():
		return true
	case !s.srv.conns.Stopping.Load() || !s.Out.Unflushed():
		return false
	}
	last := s.Gauges.Last.Load()
	return last != nil && last.Group != "connection" && !s.tx.open && len(s.tx.watched) == 0
}

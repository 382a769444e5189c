package server

import (
	"cmp"
	"net"
	"time"

	"github.com/trivetdb/trivet/node/server/internal/admission"

	"github.com/trivetdb/trivet/node/internal/task"
)

// A largeJob is the wait of a worker's request or transaction for the node's memory. The zero value has not waited.
type largeJob struct {
	granted int // bytes that it may have, since they fitted once
}

// await leaves a long argument unread while the data leave no memory for it, if it may be a worker's only copy
// of a job that was accepted when they did. A worker may store each job again as soon as it has taken it.
func (j *largeJob) await(s *session, length int) error {
	bytes := s.tx.weight() + length
	if bytes <= surelyFits || bytes > admission.MaxJob || s.tx.weight()+s.holds.request > surelyFits || // a batch must not hold its memory
		s.srv.opts.LargestWrite == nil || !s.Who.Authed || s.admission.Role() == admission.Producer {
		return nil
	}
	s.ComeIn()
	for began := time.Now(); ; s.Out.Heard(true) {
		switch now, empty := s.srv.opts.LargestWrite(); {
		case bytes > empty:
			return nil
		case bytes <= now:
			j.granted = bytes + surelyFits
			return nil
		}
		if err := cmp.Or(s.submit(), s.Out.Flush()); err != nil {
			return err
		}
		s.admission.RemindOfWait(time.Since(began))
		if s.Ending() || s.Out.ClientLeft() || task.Sleep(s.Ctx, heldPoll) != nil {
			return net.ErrClosed
		}
	}
}

package server

import (
	"io"
	"net"
	"time"

	"github.com/trivetdb/trivet/node/server/internal/admission"

	"github.com/trivetdb/trivet/node/internal/spool"
	"github.com/trivetdb/trivet/node/server/internal/budget"
)

// An upload is a request or a transaction that is still arriving. Its client decides how long that takes, so it gets
// only a part of the memory for clients. For a request that does not fit, it is the resp.Spool.
type upload struct {
	s    *session
	part budget.Part
	file *spool.File // nil unless the request at hand was diverted
}

// rank chooses the part by the client's role.
func (u *upload) rank(s *session) {
	u.s = s
	u.part = [...]budget.Part{admission.Producer: budget.Quarter, admission.Unknown: budget.Half, admission.Worker: budget.Whole}[s.admission.Role()]
}

// advance takes memory if there is some to spare.
func (u *upload) advance(use budget.Use, n int) bool {
	return u.s.Exempt() && u.s.tryTake(use, n) || u.s.Usage.TryAdvance(max(u.part, budget.Half), use, n)
}

// take waits for memory, if the spool is no option. The error ends the session.
func (u *upload) take(use budget.Use, n int) error {
	s := u.s
	if err := s.Out.Flush(); err != nil {
		return err
	}
	if s.srv.usage.Blocked() >= time.Second && s.srv.heldUploads.remind() {
		s.srv.log.Warn("large requests wait for memory, and cannot be received on disk meanwhile; look for slow producers in CLIENT LIST, or add disk space")
	}
	defer s.Out.Heard(true)
	if s.Usage.Urge(u.part == budget.Whole); !s.Usage.TakeWithin(u.part, use, n, s.Ctx.Done()) {
		return net.ErrClosed
	}
	return nil
}

// maySpool reports whether the upload may go to disk. In a crowd only a worker's may: each file takes memory in the
// kernel, and the connections may have all that is left.
func (u *upload) maySpool() bool {
	srv := u.s.srv
	return srv.opts.Spool != nil && (u.part == budget.Whole || srv.usage.Small() >= budget.Small/4)
}

// divert reports whether the request at hand goes to the spool. It gets one try.
func (u *upload) divert() bool {
	if u.file != nil || !u.maySpool() || !u.s.Reader.Divert(u) {
		return false
	}
	u.file = u.s.srv.opts.Spool.NewFile(u.part == budget.Whole)
	return true
}

func (u *upload) Append(p []byte) bool {
	if _, err := u.file.Write(p); err != nil {
		return false
	}
	u.s.holds.request = 0
	u.s.Usage.Set(budget.Requests, u.s.inputBytes())
	return true
}

func (u *upload) Admit(length, memory int) error {
	arriving := u.file.Err() != nil || u.s.tx.spooled.file.Err() != nil // then its transaction keeps it in memory
	if err := u.s.checkRequest(length); err != nil {
		return err
	}
	return u.s.takeRequest(memory, arriving)
}

func (u *upload) Load(p []byte) error {
	defer u.file.Remove()
	_, err := io.ReadFull(u.file, p)
	return u.s.srv.spoolFault(err)
}

// end is called after each request.
func (u *upload) end() {
	if u.file != nil {
		u.file.Remove()
		u.file = nil
	}
}

// spoolFault logs an error in reading the spool, which ends a session, and returns it.
func (s *Server) spoolFault(err error) error {
	if err != nil {
		s.log.Error("cannot read a request back from the disk, so it is not run and its client is disconnected; check the disk", "err", err)
	}
	return err
}

package server

import (
	"io"

	"github.com/trivetdb/trivet/node/internal/spool"
	"github.com/trivetdb/trivet/node/server/internal/budget"
)

// An upload is a request that goes to the spool while it arrives. It implements resp.Spool.
type upload struct {
	s    *session
	file *spool.File // nil unless the request at hand was diverted
}

// divert reports whether the request at hand goes to the spool. It gets one try.
func (u *upload) divert(s *session) bool {
	if u.file != nil || s.srv.opts.Spool == nil || !s.reader.Divert(u) {
		return false
	}
	u.s, u.file = s, s.srv.opts.Spool.NewFile()
	return true
}

func (u *upload) Append(p []byte) bool {
	if _, err := u.file.Write(p); err != nil {
		return false
	}
	u.s.holds.request = 0
	u.s.usage.Set(budget.Requests, u.s.inputBytes())
	return true
}

func (u *upload) Admit(length, memory int) error {
	arriving := u.file.Err() != nil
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
		s.log.Error("cannot read a request back from the disk, so it is not run and its client is disconnected", "err", err)
	}
	return err
}

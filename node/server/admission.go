package server

import (
	"context"
	"net"
	"time"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/node/internal/task"
	"github.com/trivetdb/trivet/node/server/internal/admission"
	"github.com/trivetdb/trivet/resp"
)

// This file connects sessions to package admission.

// heldPoll is how often a pop that waits for space looks at this node's state.
const heldPoll = 100 * time.Millisecond

func (s *Server) newAdmission() *admission.Controller {
	return admission.New(admission.Config{
		Backend: s.opts.Backend, Settings: s.settings.Load, Log: s.log,
		Hold:       func() fsm.Hold { return s.opts.Hold() },
		NearlyFull: func() bool { return s.opts.NearlyFull != nil && s.opts.NearlyFull() },
		Paused:     func() bool { return s.Paused() != "" },
	})
}

// Paused returns what CLIENT PAUSE holds back: "write", "all", or "" for nothing.
func (s *Server) Paused() string {
	if actions, _ := s.conns.Pause.Left(); actions != "none" {
		return actions
	}
	return ""
}

// Admission returns the part of the server that decides who may add to a full cluster.
func (s *Server) Admission() *admission.Controller { return s.admission }

// HoldsJobs reports whether pops have to wait, because little of a reserve is left for what their jobs store.
func HoldsJobs(r fsm.Reserve) bool { return admission.HoldsJobs(r) }

func hostOf(conn net.Conn) string {
	host, _, _ := net.SplitHostPort(conn.RemoteAddr().String()) // a Unix socket has none
	return host
}

// admitted is a session as an admission.Conn.
type admitted struct{ *session }

func (s admitted) User() string     { return s.Who.User }
func (s admitted) DB() int          { return s.Who.DB }
func (s admitted) Flush() error     { return s.Out.Flush() }
func (s admitted) ClientLeft() bool { return s.Out.ClientLeft() }

// took notes that the client has taken jobs. An operator who removes some in the console is no worker.
func (s *session) took(jobs int) {
	if jobs > 0 && !s.Visitor {
		s.admission.Took(jobs)
	}
}

// peek runs a command on the session's database as this node has it now. It returns the zero value if that fails.
// The arguments follow the command's name.
func (s *session) peek(c *fsm.Command, args ...[]byte) resp.Value {
	v, _ := s.srv.opts.Backend.Read(s.Ctx, fsm.Request{Command: c, Args: append([][]byte{nil}, args...), DB: s.Who.DB}, false)
	return v
}

// awaitJob reports whether the client may take a job from some keys before the context ends.
func (s *session) awaitJob(ctx context.Context, keys [][]byte) bool {
	for !s.admission.AdmitsPop(func() bool { return s.peek(exists, keys...).Int > 0 }) {
		if task.Sleep(ctx, heldPoll) != nil {
			return false
		}
	}
	return true
}

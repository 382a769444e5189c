package server

import (
	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/node/server/internal/command"
)

// The states of a link.
const (
	LinkConnecting = fsm.LinkConnecting
	LinkSyncing    = fsm.LinkSyncing
	LinkUp         = fsm.LinkUp
	LinkPaused     = fsm.LinkPaused
	LinkStopped    = fsm.LinkStopped
)

// LinkKeepsData is in the detail of a link that has stopped rather than replace the cluster's data.
const LinkKeepsData = fsm.LinkKeepsData

// SetReadOnly says whether the cluster follows a primary.
func (s *Server) SetReadOnly(on bool) { s.readOnly.Store(on) }

// refusesWrites reports whether a command fails because the cluster follows a primary. The state would refuse
// it too, but a transaction has to fail as a whole, and a blocking command at once.
func (s *session) refusesWrites(r *command.Row) bool {
	if !s.srv.readOnly.Load() || r.Command == nil || !r.Command.Changes() {
		return false
	}
	_, err := s.srv.opts.Backend.CatchUp(s.Ctx, true) // another node may have acknowledged a promotion
	return err == nil && s.srv.readOnly.Load()
}

package operator

import (
	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/num"
	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/node/server/internal/reply"
	"github.com/trivetdb/trivet/resp"
)

// mayArchive returns an error unless the client can keep an archive of the cluster.
func mayArchive(s *Session) resp.Value {
	if fail := s.conn.Permit("RAFT|BACKUP"); fail.IsError() {
		return fail
	}
	if _, err := s.Backend.CatchUp(s.ctx, false); err != nil {
		return reply.Loading(s.Backend)
	}
	if !fsm.FeatureArchives.On(s.Backend.Level()) {
		return spec.ErrorID("archive-level").Reply()
	}
	return resp.Nil
}

// recordArchived sets fsm.Archived, to 0 if there is to be no archive, or fsm.ArchiveGap. The state keeps
// them, so that the alerts outlast restarts.
func recordArchived(s *Session, setting string, seconds []byte) resp.Value {
	if _, ok := num.Parse(seconds); !ok {
		return reply.NotInteger
	}
	if fail := mayArchive(s); fail.IsError() {
		return fail
	}
	return s.changeLink("SETTINGS|SET", setting, string(seconds))
}

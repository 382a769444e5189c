package server

import (
	"strings"

	"github.com/trivetdb/trivet/node/server/internal/info"
	"github.com/trivetdb/trivet/resp"
)

var infoCode = code{
	"INFO": afterWrites(func(s *session, args [][]byte) resp.Value {
		return s.srv.info.Info(s.srv.ctx, args, &s.Conn, s.grants.Databases(), s.insists())
	}),
}

func (s *Server) newReporter() *info.Reporter {
	o := &s.opts
	return info.New(info.Sources{
		Spooled: s.opts.Spool.Bytes,
		Backend: o.Backend, Counts: &s.counts, Settings: &s.settings, Hub: &s.Hub, Tracked: &s.Tracked, ACLLog: &s.aclLog, Usage: s.usage.Budget,
		Version: o.Version, RunID: o.RunID, RedisAddr: o.RedisAddr, ClassicAddr: o.ClassicAddr, Redirect: o.Redirect, Views: o.Views,
		RedisVersion: o.RedisVersion, Clients: s.conns, MaxClients: s.maxClients, Returned: s.pops.Returned, Dead: s.pops.Dead,
		HoldsJobs: s.admission.HoldsJobs,
	})
}

// insists reports whether the client's library looks for a primary by INFO, and gives up if
// none of its addresses is one. If its writes are forwarded, any node will do, so this one says that
// it leads.
func (s *session) insists() bool {
	return !s.followsMoved() && strings.HasPrefix(s.Who.LibName, "Glide")
}

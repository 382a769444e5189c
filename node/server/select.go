package server

import (
	"context"
	"strconv"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/num"
	"github.com/trivetdb/trivet/node/server/internal/client"
	"github.com/trivetdb/trivet/node/server/internal/reply"
	"github.com/trivetdb/trivet/resp"
)

var selectCode = code{"SELECT": selectDB}

func selectDB(s *session, args [][]byte) resp.Value {
	db, ok := num.Parse(args[1])
	switch {
	case !ok || db != int64(int32(db)):
		return reply.NotInteger
	case db < 0 || db >= fsm.Databases:
		return client.ErrDBIndex
	}
	exists, err := s.srv.hasDatabase(s.Ctx, int(db))
	if !exists {
		s.call.fault = err
		return client.ErrDBIndex
	}
	s.Set(func(who *client.Identity) { who.DB = int(db) })
	return resp.OK
}

// hasDatabase reports whether the cluster has a database. The error says that the node cannot tell yet, and ends the
// session: some clients ignore a refused SELECT, and would go on in database 0.
func (s *Server) hasDatabase(ctx context.Context, db int) (bool, error) {
	if db < s.settings.Load().Databases() {
		return true, nil
	}
	if _, err := s.opts.Backend.CatchUp(ctx, true); err != nil {
		return false, ErrUnknown
	}
	if db < s.settings.Load().Databases() {
		return true, nil
	}
	if configured, _ := strconv.Atoi(s.opts.Settings[fsm.DatabaseCount]); db < configured {
		return false, ErrUnknown // the leader has yet to put that into the log
	}
	return false, nil
}

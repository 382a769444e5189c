package server

import (
	"context"
	"time"

	"github.com/trivetdb/trivet/resp"
)

// Snapshots are for cutting the log, not for durability: a write is in the log on disk
// before it is answered. The node takes snapshots by itself; these commands take one now.
var saveCode = code{
	"SAVE":         save,
	"BGSAVE":       bgSave,
	"BGREWRITEAOF": bgRewrite,
	"LASTSAVE":     lastSave,
}

// save takes a snapshot, which saves.begin was told of.
func (s *Server) save(ctx context.Context) error {
	began := time.Now()
	err := s.opts.Backend.Save(ctx)
	s.counts.Saves.End(time.Since(began), err)
	return err
}

// background starts a snapshot, and reports whether none was running. Shutdown waits for it.
func (s *Server) background() bool {
	if !s.counts.Saves.Begin() {
		return false
	}
	s.conns.running.Go(func() {
		if err := s.save(s.ctx); err != nil {
			s.log.Error("take a snapshot", "err", err)
		}
	})
	return true
}

var (
	errSaving    = resp.Err("ERR Background save already in progress")
	errRewriting = resp.Err("ERR Background append only file rewriting already in progress")
)

// save takes a snapshot and waits for it. Other clients are served meanwhile, unlike in
// Redis.
func save(s *session, _ [][]byte) resp.Value {
	if s.srv.counts.Saves.State().Running {
		return errSaving
	}
	s.srv.counts.Saves.Begin()
	return done(s.srv.save(s.ctx))
}

func bgSave(s *session, args [][]byte) resp.Value {
	switch {
	case len(args) > 2, len(args) == 2 && !resp.Is(args[1], "SCHEDULE"):
		return errSyntax
	case !s.srv.background():
		return errSaving
	}
	return resp.Status("Background saving started")
}

// bgRewrite takes a snapshot, too: that is what cuts the log, as a rewrite shortens Redis's
// AOF.
func bgRewrite(s *session, _ [][]byte) resp.Value {
	if !s.srv.background() {
		return errRewriting
	}
	return resp.Status("Background append only file rewriting started")
}

func lastSave(s *session, _ [][]byte) resp.Value {
	status := s.srv.opts.Backend.Status()
	return resp.Int(s.srv.counts.LastSave(status.SnapshotTime))
}

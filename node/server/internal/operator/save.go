package operator

import (
	"context"
	"time"

	"github.com/trivetdb/trivet/node/server/internal/reply"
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

// save takes a snapshot, which Saves.Begin was told of.
func (s *Service) save(ctx context.Context) error {
	began := time.Now()
	err := s.Backend.Save(ctx)
	s.Counts.Saves.End(time.Since(began), err)
	return err
}

// background starts a snapshot, and reports whether none was running. Shutdown waits for it.
func (s *Service) background() bool {
	if !s.Counts.Saves.Begin() {
		return false
	}
	s.Go(func(ctx context.Context) {
		if err := s.save(ctx); err != nil {
			s.Log.Error("cannot take the snapshot that a client asked for; check the disk, and send the command again", "err", err)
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
func save(s *Session, _ [][]byte) resp.Value {
	if s.Counts.Saves.State().Running {
		return errSaving
	}
	s.Counts.Saves.Begin()
	return reply.Done(s.save(s.ctx))
}

func bgSave(s *Session, args [][]byte) resp.Value {
	switch {
	case len(args) > 2, len(args) == 2 && !resp.Is(args[1], "SCHEDULE"):
		return reply.Syntax
	case !s.background():
		return errSaving
	}
	return resp.Status("Background saving started")
}

// bgRewrite takes a snapshot, too: that is what cuts the log, as a rewrite shortens Redis's
// AOF.
func bgRewrite(s *Session, _ [][]byte) resp.Value {
	if !s.background() {
		return errRewriting
	}
	return resp.Status("Background append only file rewriting started")
}

func lastSave(s *Session, _ [][]byte) resp.Value {
	status := s.Backend.Status()
	return resp.Int(s.Counts.LastSave(status.SnapshotTime))
}

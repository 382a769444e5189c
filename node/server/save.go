package server

import (
	"context"
	"sync"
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

// saves are the snapshots that clients asked for. All methods may be called from many
// goroutines.
type saves struct {
	mu sync.Mutex
	saveState
}

type saveState struct {
	running  bool
	began    time.Time     // of the running one
	took     time.Duration // of the last one
	failures int64         // since the last successful one
	count    int64         // successful ones
}

// begin notes that one starts, and reports whether none was running.
func (v *saves) begin() bool {
	v.mu.Lock()
	defer v.mu.Unlock()
	was := v.running
	v.running = true
	if !was {
		v.began = time.Now()
	}
	return !was
}

func (v *saves) end(took time.Duration, err error) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.running, v.took = false, took
	if err == nil {
		v.count, v.failures = v.count+1, 0
	} else {
		v.failures++
	}
}

func (v *saves) look() saveState {
	v.mu.Lock()
	defer v.mu.Unlock()
	return v.saveState
}

// save takes a snapshot, which saves.begin was told of.
func (s *Server) save(ctx context.Context) error {
	began := time.Now()
	err := s.opts.Backend.Save(ctx)
	s.saves.end(time.Since(began), err)
	return err
}

// background starts a snapshot, and reports whether none was running. Shutdown waits for it.
func (s *Server) background() bool {
	if !s.saves.begin() {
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
	if s.srv.saves.look().running {
		return errSaving
	}
	s.srv.saves.begin()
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

// savedAt returns the Unix time of the newest snapshot, or of the start.
func (s *Server) savedAt(st *Status) int64 {
	if st.SnapshotTime > 0 {
		return st.SnapshotTime
	}
	return s.started.Unix()
}

func lastSave(s *session, _ [][]byte) resp.Value {
	status := s.srv.opts.Backend.Status()
	return resp.Int(s.srv.savedAt(&status))
}

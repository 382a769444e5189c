package server

import (
	"context"
	"errors"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/resp"
)

var configCode = code{
	"CONFIG|GET":       upToDate(func(s *session, args [][]byte) resp.Value { return s.srv.config.Get(args) }),
	"CONFIG|RESETSTAT": afterWrites(configResetStat),
	"CONFIG|REWRITE":   configRewrite,
	"CONFIG|SET":       configSet,
}

// configResetStat resets the counts of this node alone.
func configResetStat(s *session, _ [][]byte) resp.Value {
	status := s.srv.opts.Backend.Status()
	s.srv.counts.Reset()
	s.srv.counts.ExpiredKeys.Set(status.ExpiredKeys)
	s.srv.counts.ExpiredFields.Set(status.ExpiredFields)
	s.srv.counts.EvictedKeys.Set(status.EvictedKeys)
	return resp.OK
}

// configRewrite has nothing to do: what CONFIG SET changes is in the replicated state.
func configRewrite(*session, [][]byte) resp.Value { return resp.OK }

// configSet sets all parameters or none. A follower forwards it even if it redirects other
// writes, since it is about all nodes.
func configSet(s *session, args [][]byte) resp.Value {
	changes, v := s.srv.config.Changes(s.Ctx, args[2:])
	if len(changes) > 1 {
		v, s.call.fault = s.applySettings(changes)
	}
	return v
}

// The rows of package fsm that settings need.
var (
	setSettings = fsm.Lookup("SETTINGS|SET")
	memoryFull  = fsm.Lookup("SETTINGS|FULL")
)

// applySettings sends settings through the log, and waits until this node has applied them.
// So a CONFIG GET that follows on this node shows them.
func (s *session) applySettings(args [][]byte) (resp.Value, error) {
	var group fsm.Group
	group.Add(setSettings, args, nil)
	replies, index, err := s.srv.opts.Backend.Write(s.Ctx, s.Who.DB, &group)
	switch {
	case errors.Is(err, ErrNoLeader):
		return resp.OK, err
	case err != nil:
		return resp.OK, errors.Join(ErrUnknown, err)
	}
	s.writes.acked = max(s.writes.acked, index)
	s.srv.full(s.Ctx) // returns once this node has applied the entry
	return replies[0], nil
}

// full reports whether the data has outgrown maxmemory, as far as this node knows. Whether
// a command is refused is decided where it is applied.
func (s *Server) full(ctx context.Context) bool {
	v, err := s.opts.Backend.Read(ctx, fsm.Request{Command: memoryFull, Args: [][]byte{nil}}, false)
	return err == nil && v.Int == 1
}

// limited reports whether maxmemory is set.
func (s *Server) limited() bool { return s.settings.Load().MaxMemory() > 0 }

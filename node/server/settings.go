package server

import (
	"context"
	"errors"
	"strings"
	"time"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/node/server/internal/config"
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

// DefaultSetting returns the value that a setting of CONFIG SET has if nothing gives one. It is "" if that depends on the node.
func DefaultSetting(name string) string { return config.Default(name) }

// ParseSetting returns the canonical form of a value in a node's configuration.
func ParseSetting(name, text string) (string, error) {
	value, err := config.Parse(name, config.Default(name), text)
	if rules, amends := strings.CutPrefix(value, "+ "); amends { // here there are no others to keep
		return fsm.ParseSetting(name, rules)
	}
	return value, err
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

// Configure applies the cluster's settings. The node calls it when an entry has changed
// them or a state was restored. It must not block.
func (s *Server) Configure(settings *fsm.Settings) {
	settings = s.opts.Settings.Apply(settings)
	if old := s.settings.Swap(settings); old != nil && requestLimits(old) != requestLimits(settings) {
		s.throttle.Reset()
	}
	normal, messages := settings.BufferLimits(config.MaxReplies, config.MaxMessages)
	s.maxReplies.Store(int64(min(normal, 1<<62)))
	s.conns.MaxMessages.Store(int64(min(messages, 1<<62)))
	s.usage.SetLimit(settings.Int("maxmemory-clients", s.opts.ClientMemory))
	s.latency.Configure(settings)
}

// requestLimits returns the settings that can let a throttled request succeed. Others change all the time, as that of an archive.
func requestLimits(settings *fsm.Settings) (values [3]string) {
	for i, name := range [...]string{"work-limit", "work-memory", "node-memory"} {
		values[i], _ = settings.Get(name)
	}
	return values
}

// maxClients is how many connections there may be.
func (s *Server) maxClients() int {
	return int(s.settings.Load().Int("maxclients", config.DefaultMaxClients))
}

// idleCheck is how often idle clients and late newcomers are looked for.
const idleCheck = 200 * time.Millisecond

// workLimit returns the fsm.Group.WorkLimit for the session's writes.
func (s *session) workLimit() int {
	if n := s.srv.settings.Load().WorkLimit(s.Who.User); n > 0 && fsm.FeatureWorkLimits.On(s.srv.opts.Backend.Level()) {
		return n
	}
	return 0
}

package server

import (
	"time"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/node/server/internal/config"
)

// Configure applies the cluster's settings. The node calls it when an entry has changed
// them or a state was restored. It must not block.
func (s *Server) Configure(settings *fsm.Settings) {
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
	return int(s.settings.Load().Int("maxclients", int64(s.opts.MaxClients)))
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

package server

import (
	"sync/atomic"
	"time"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/node/server/internal/counters"
	"github.com/trivetdb/trivet/node/server/internal/netio"
	"github.com/trivetdb/trivet/resp"
)

// limits are settings that sessions look at for each command, in the form they need. The
// names in the comments are Redis's.
type limits struct {
	slowerThan atomic.Int64 // slowlog-log-slower-than: microseconds; 0 logs all, less logs none
	slowMaxLen atomic.Int64 // slowlog-max-len: entries
	latency    atomic.Int64 // latency-monitor-threshold: milliseconds; 0 keeps none
	aclMaxLen  atomic.Int64 // acllog-max-len: entries
	replies    atomic.Int64 // client-output-buffer-limit normal: bytes; 0 is no limit
	messages   atomic.Int64 // client-output-buffer-limit pubsub: the same, also for monitors
}

// The defaults are Redis's, save for maxReplies: there Redis has no limit.
const (
	defaultSlowerThan = 10_000
	defaultSlowMaxLen = 128
	defaultACLMaxLen  = 128
	maxUnsent         = 32 << 20                       // for subscribers and monitors
	maxReplies        = fsm.MaxReply + netio.MaxUnread // for others: the largest reply behind those that may wait
)

// Configure applies the cluster's settings. The node calls it when an entry has changed
// them or a state was restored. It must not block.
func (s *Server) Configure(settings *fsm.Settings) {
	if old := s.settings.Swap(settings); old != nil && requestLimits(old) != requestLimits(settings) {
		s.throttle.Reset()
	}
	normal, messages := settings.BufferLimits(maxReplies, maxUnsent)
	s.limits.replies.Store(int64(min(normal, 1<<62)))
	s.limits.messages.Store(int64(min(messages, 1<<62)))
	s.limits.aclMaxLen.Store(min(settings.Int("acllog-max-len", defaultACLMaxLen), fsm.MaxDenied))
	s.usage.SetLimit(settings.Int("maxmemory-clients", s.opts.ClientMemory))
	s.limits.slowerThan.Store(settings.Int("slowlog-log-slower-than", defaultSlowerThan))
	s.limits.slowMaxLen.Store(min(settings.Int("slowlog-max-len", defaultSlowMaxLen), fsm.MaxSlow))
	s.limits.latency.Store(settings.Int("latency-monitor-threshold", 0))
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

// endIdleClients closes the connections of newcomers that are late, and of clients that
// were silent for longer than the setting timeout. As in Redis, that does not apply to
// blocked clients and subscribers.
func (s *Server) endIdleClients() {
	for se := s.conns.takeNewcomer(s.opts.GuestTime); se != nil; se = s.conns.takeNewcomer(s.opts.GuestTime) {
		se.endFor(counters.EndedAsNewcomer)
	}
	limit := time.Duration(s.settings.Load().Int("timeout", 0)) * time.Second
	if limit == 0 {
		return
	}
	for _, se := range s.conns.list() {
		if since := se.gauges.idle.Load(); since != 0 && time.Since(time.UnixMilli(since)) > limit {
			se.kill()
		}
	}
}

// endFor disconnects a client that takes too much. Any goroutine may call it. Only the first
// reason counts.
func (s *session) endFor(why counters.EndReason) {
	if !s.usage.End() {
		return
	}
	s.srv.counts.Ended[why].Add(1)
	s.srv.log.Warn("closing a client's connection because it has reached a limit; see docs/limits.md", "client", s.id, "addr", s.conn.RemoteAddr(), "why", counters.EndReasonNames[why])
	s.out.GiveUp()
}

// EndForPatterns implements pubsub.Subscriber.
func (s *session) EndForPatterns() { s.endFor(counters.EndedByPatterns) }

// workLimit returns the fsm.Group.WorkLimit for the session's writes.
func (s *session) workLimit() int {
	if n := s.srv.settings.Load().WorkLimit(s.who.user); n > 0 && fsm.FeatureWorkLimits.On(s.srv.opts.Backend.Level()) {
		return n
	}
	return 0
}

// maxRequest bounds a request on the largest node, in bytes. It is Redis's client-query-buffer-limit.
const maxRequest = 1 << 30

// requestLimits returns the limits of an authenticated client's requests. They grow with the node's
// memory for clients, since libraries add a whole backlog with one command.
func (s *session) requestLimits() resp.Limits {
	limits := resp.DefaultLimits
	if total := int(min(s.srv.opts.ClientMemory/3*2, maxRequest)); total > limits.Total && !s.classic {
		limits.Args, limits.Total = total/(limits.Total/limits.Args), total
	}
	return limits
}

package server

import (
	"strings"
	"time"

	"github.com/trivetdb/trivet/node/server/internal/budget"
	"github.com/trivetdb/trivet/node/server/internal/info"
	"github.com/trivetdb/trivet/resp"
)

// MEMORY USAGE is in package fsm.
var infoCode = code{
	"INFO":                afterWrites(func(s *session, args [][]byte) resp.Value { return s.srv.info.Info(s.srv.ctx, args, s.insists()) }),
	"MEMORY|DOCTOR":       func(*session, [][]byte) resp.Value { return info.Doctor() },
	"MEMORY|MALLOC-STATS": func(*session, [][]byte) resp.Value { return info.MallocStats() },
	"MEMORY|PURGE":        func(*session, [][]byte) resp.Value { return info.Purge() },
	"MEMORY|STATS":        afterWrites(func(s *session, _ [][]byte) resp.Value { return s.srv.info.MemoryStats() }),
}

func (s *Server) newReporter() *info.Reporter {
	o := &s.opts
	return info.New(info.Sources{
		Spooled: s.opts.Spool.Bytes,
		Backend: o.Backend, Counts: &s.counts, Settings: &s.settings, Hub: &s.hub, Tracked: &s.tracked, ACLLog: &s.aclLog, Usage: s.usage,
		Version: o.Version, RunID: o.RunID, RedisAddr: o.RedisAddr, ClassicAddr: o.ClassicAddr, Redirect: o.Redirect, Views: o.Views,
		RedisVersion: s.redisVersion, Listeners: s.conns.addresses, Connections: s.conns.count, Clients: s.census, Returned: s.pops.Returned,
		HoldsJobs: s.popGate.closed,
	})
}

// insists reports whether the client's library looks for a primary by INFO, and gives up if
// none of its addresses is one. If its writes are forwarded, any node will do, so this one says that
// it leads.
func (s *session) insists() bool {
	return !s.followsMoved() && strings.HasPrefix(s.who.libName, "Glide")
}

// activeTime is how long a client counts as active after it has sent something, as in Redis.
const activeTime = 512 * time.Millisecond

// census counts the clients for INFO. It asks the other members for theirs.
func (s *Server) census() info.Clients {
	own := s.clientCounts()
	others, silent := s.otherCounts()
	answers := append([]resp.Value{own}, others...)
	all := sums(answers)
	c := info.Clients{
		Connected: all.Elems[0].Int, Blocked: all.Elems[1].Int, BlockingKeys: distinctAt(answers, 2), BlockingNoKey: distinctAt(answers, 3),
		NodeConnected: own.Elems[0].Int, NodeBlocked: own.Elems[1].Int, Limit: s.maxClients(),
	}
	c.UnpausedNodes = unpausedIn(answers) + silent
	c.Paused, c.PausedFor = s.pause.left()
	keys, since := map[watchedKey]bool{}, time.Now().Add(-activeTime).UnixMilli()
	for _, se := range s.conns.list() {
		c.MaxInput = max(c.MaxInput, se.gauges.buffer.Load(), se.usage.Get(budget.Requests))
		c.MaxOutput = max(c.MaxOutput, int64(se.out.Len()))
		if b := se.blocked.Load(); b != nil && !b.until.IsZero() {
			c.Timed++
		}
		watched := se.gauges.watchedKeys()
		for _, w := range watched {
			keys[w.watchedKey] = true
		}
		if len(watched) > 0 {
			c.Watchers++
		}
		if se.gauges.subscribes() {
			c.Subscribers++
		}
		if se.gauges.active.Load() >= since {
			c.Active++
		}
	}
	c.WatchedKeys = len(keys)
	return c
}

package operator

import (
	"strings"
	"sync"
	"time"

	"github.com/trivetdb/trivet/node/server/internal/reply"
	"github.com/trivetdb/trivet/resp"
)

// MasterName is the name of the cluster's Sentinel group unless the setting sentinel-name gives another.
const MasterName = "mymaster"

// What a Sentinel answers about a group that it does not watch. Its client then asks the next one.
var (
	noAddress       = resp.Value{Kind: resp.NullArray}
	errNoSuchMaster = resp.Err("ERR No such master with that name")
)

// Group returns the only name under which Sentinel clients find the cluster. Clients may share one list
// of Sentinels among groups, so any other name, MasterName included, may be a cache's.
//
// A cluster that stands in for a group of Redis servers is not open to clients while it follows
// a primary, so that they ask that group's Sentinels.
func (s *Service) Group() (name string, open bool) {
	name = strings.TrimSpace(s.SentinelName())
	if name == "" {
		return MasterName, true
	}
	return name, !s.ReadOnly.Load()
}

// watched returns the name of the group that this node answers for, if there is one. A node
// that has not caught up since it started may not know its name.
func (s *Session) watched() (name string, ok bool) {
	if !s.conn.Settle() {
		return "", false
	}
	return s.Group()
}

// ofGroup guards a subcommand whose first argument names a group. Other groups get the reply unknown.
func ofGroup(unknown resp.Value, command func(*Session, [][]byte) resp.Value) func(*Session, [][]byte) resp.Value {
	return func(s *Session, args [][]byte) resp.Value {
		name, ok := s.watched()
		switch {
		case !ok:
			return unknown
		case string(args[2]) != name:
			s.warnOtherGroup(args[2], name)
			return unknown
		}
		return command(s, args)
	}
}

func (s *Session) warnOtherGroup(asked []byte, own string) {
	group := string(reply.Shown(asked, reply.MaxShown))
	if s.otherGroups.due(group, time.Now()) {
		s.Log.Warn("a Sentinel client asked for another group; if it is meant for this cluster, give it this cluster's name, or change that with CONFIG SET sentinel-name",
			"group", group, "name", own, "client", s.client.Net.RemoteAddr())
	}
}

// maxWarnedGroups is how many groups are named in the log within an hour.
const maxWarnedGroups = 16

// groupWarnings paces the log by group, so that a cache's clients, which rightly ask for another,
// do not hide a client with a wrong name. The zero value is ready, and may be used concurrently.
type groupWarnings struct {
	mu     sync.Mutex
	since  time.Time
	warned map[string]bool
}

// due reports true once an hour for each group.
func (w *groupWarnings) due(group string, now time.Time) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	if now.Sub(w.since) >= time.Hour {
		w.since, w.warned = now, map[string]bool{}
	}
	if w.warned[group] || len(w.warned) == maxWarnedGroups {
		return false
	}
	w.warned[group] = true
	return true
}

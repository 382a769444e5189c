package server

import (
	"github.com/trivetdb/trivet/fsm/spec"
)

// A route says where a command runs.
type route uint8

const (
	toNode  route = iota // answered by the session or the node
	toState              // read from this node's state
	toLog                // goes through the log
	toOther              // the client is sent to the leader
	toQueue              // as one of the two before, when there is something; waits until then
)

// routeOf decides where a command with these flags runs. Away says that this
// node is a follower and sends clients to the leader instead of forwarding. What
// only goes through the log to reach all nodes is forwarded even so: Redis's
// replicas take PUBLISH and SCRIPT LOAD, and Cluster clients send the latter to
// every node.
func routeOf(f spec.Flag, away bool) route {
	switch {
	case f&spec.Local != 0:
		return toNode
	case f&spec.Read != 0:
		return toState
	case away && f&(spec.Logged|spec.MovableKeys) != spec.Logged:
		return toOther
	}
	return toLog
}

// followsMoved reports whether a follower would send this session to the leader.
// simpledb's clients and HTTP clients cannot follow MOVED, so their writes are always forwarded.
func (s *session) followsMoved() bool {
	if s.Simple || s.Visitor {
		return false
	}
	return s.srv.opts.Redirect || s.srv.opts.RedirectAware && s.Who.LeaderAware
}

// redirected reports whether this session's writes are answered with the leader's address.
func (s *session) redirected() bool { return s.followsMoved() && !s.srv.opts.Backend.Leads() }

// leader returns the leader's address for clients of this session's kind, or ""
// if there is nowhere to send them. Their writes are then forwarded.
func (s *session) leader() (string, error) {
	m, err := s.srv.opts.Backend.Leader(s.Ctx)
	switch {
	case err != nil:
		return "", err
	case s.srv.opts.Backend.Leads(): // this node has been elected meanwhile
		return "", nil
	case s.Classic:
		return m.ClassicFor(s.TLS), nil
	}
	return m.RedisFor(s.RedisTLS), nil
}

package operator

import (
	"context"
	"time"

	"github.com/trivetdb/trivet/node/internal/backend"
)

// membersTime is how long a client's command waits for the members' answers.
const membersTime = 2 * time.Second

// members asks all nodes, and returns them as the client sees them. Those that do not answer in time are listed, but not alive.
func (s *Session) members() []backend.Member {
	ctx, cancel := context.WithTimeout(s.ctx, membersTime)
	defer cancel()
	members := s.Backend.Members(ctx)
	for i, m := range members {
		members[i] = s.seen(m)
	}
	return members
}

// leading returns the leader as the client sees it, and waits up to membersTime for one. It reports false if the client
// cannot reach any. A removed node does not look for one, so that its clients ask another node.
func (s *Session) leading() (backend.Member, bool) {
	if s.Removed.Load() {
		return backend.Member{}, false
	}
	ctx, cancel := context.WithTimeout(s.ctx, membersTime)
	defer cancel()
	m, err := s.Backend.Leader(ctx)
	m = s.seen(m)
	return m, err == nil && m.Redis != ""
}

// seen sets a member's Redis address to the one for this client, which is "" if it has no port of the client's kind.
func (s *Session) seen(m backend.Member) backend.Member {
	m.Redis = m.RedisFor(s.client.RedisTLS)
	return m
}

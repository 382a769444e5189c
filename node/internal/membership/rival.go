package membership

import (
	"context"
	"slices"

	"github.com/trivetdb/trivet/node/internal/peer"
)

// Rival returns the name of a node that leads this cluster although this node's log has no other voter, or "".
// If that lasts, this node runs on a copy of its data directory from before the cluster grew.
func (m *Membership) Rival(ctx context.Context) string {
	if !m.votesAlone() {
		return ""
	}
	for _, p := range m.cfg.Gossip.Peers() {
		if !p.Alive || !p.Member || p.Cluster != m.cfg.Store.Identity().Cluster {
			continue
		}
		s, err := m.cfg.Peers.Peek(ctx, peer.Member{ID: p.ID, Addr: p.Peer})
		if err == nil && s.Role == "leader" && s.Voter && m.votesAlone() {
			return p.Name
		}
	}
	return ""
}

// votesAlone reports whether this node has caught up, and is the only voter.
func (m *Membership) votesAlone() bool {
	self, _ := m.cfg.Group.Self()
	return m.cfg.Replica.Current() && self.Voter &&
		!slices.ContainsFunc(m.cfg.Group.Members(), func(other peer.Member) bool { return other.Voter && other.ID != self.ID })
}

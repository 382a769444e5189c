package membership

import (
	"context"
	"fmt"
	"slices"

	"github.com/trivetdb/trivet/node/internal/peer"
	"github.com/trivetdb/trivet/node/internal/store"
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
	return m.cfg.Replica.Current() && self.Voter && !m.hasOtherVoters()
}

func (m *Membership) hasOtherVoters() bool {
	return slices.ContainsFunc(m.cfg.Group.Members(), func(other peer.Member) bool { return other.Voter && other.ID != m.cfg.Self.ID })
}

// checkNotOutgrown keeps a copy from before the cluster grew from admitting the later members. They ask while they
// have no leader, and would give up their data for the copy's before they could become its Rival.
func (m *Membership) checkNotOutgrown(name string, committed store.Epoch) error {
	lacks := committed.Last > m.cfg.Group.LastIndex() || m.cfg.Store.Timeline().Contradicts(store.Timeline{committed})
	if !lacks || m.hasOtherVoters() {
		return nil
	}
	return fmt.Errorf("%[1]s lacks committed writes that %[2]s has, so it runs on an older copy of its data directory: "+
		"start the other voters, or stop %[1]s and start %[2]s with --recover", m.cfg.Self.Name, name)
}

package membership

import (
	"context"
	"fmt"

	"github.com/trivetdb/trivet/node/internal/peer"
)

// Locate returns the address that a node announces through gossip, or "" if it does not answer.
func (m *Membership) Locate(id string) string {
	if id == m.cfg.Self.ID {
		return m.cfg.Self.Addr
	}
	for _, p := range m.cfg.Gossip.Peers() {
		if p.Alive && p.ID == id {
			return p.Peer
		}
	}
	return ""
}

// hasMoved reports whether a member runs at another address than the configuration says.
func (m *Membership) hasMoved(member peer.Member) bool {
	now := m.Locate(member.ID)
	return now != "" && now != member.Addr
}

// occupies reports whether a member answers at its address in the configuration, and advertises it.
func (m *Membership) occupies(ctx context.Context, member peer.Member) bool {
	if member.ID == m.cfg.Self.ID {
		return member.Addr == m.cfg.Self.Addr
	}
	s, err := m.cfg.Peers.Peek(ctx, member)
	return err == nil && s.Peer == member.Addr
}

// move records a member's address, on the leader. It removes nobody, and does not wait for the leader's
// first entry, which may need an answer from that address.
func (m *Membership) move(ctx context.Context, member peer.Member, addr string) error {
	if member.Addr == addr {
		return nil
	}
	if m.occupies(ctx, member) {
		return fmt.Errorf("%s is already running at %s, so this data directory is a copy: start this node with an empty one", member.Name, member.Addr)
	}
	if err := m.vacate(ctx, addr); err != nil {
		return err
	}
	m.cfg.Log.Info("a member has a new address", "peer", member.ID, "address", addr)
	return m.cfg.Group.Add(member.ID, addr)
}

// vacate takes an address from the member that had it, since Raft lets no two members have the same.
// That member is found through gossip until it reports its new one.
func (m *Membership) vacate(ctx context.Context, addr string) error {
	for _, old := range m.cfg.Group.Members() {
		if old.Addr != addr {
			continue
		}
		if m.occupies(ctx, old) {
			return fmt.Errorf("%s is the address of %s, which is alive: give this node another", addr, old.Name)
		}
		return m.cfg.Group.Add(old.ID, "(unknown address of "+old.Name+")")
	}
	return nil
}

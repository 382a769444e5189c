package node

import (
	"slices"
	"time"

	"github.com/trivetdb/trivet/node/gossip"
	"github.com/trivetdb/trivet/node/internal/consensus"
	"github.com/trivetdb/trivet/node/internal/membership"
	"github.com/trivetdb/trivet/node/internal/peer"
	"github.com/trivetdb/trivet/node/internal/peerauth"
)

func (n *Node) gossipSelf() membership.Self {
	return membership.Self{Name: n.cfg.Name, ID: n.links.id, Addr: n.links.addr, Version: n.cfg.Version, Expect: n.cfg.BootstrapExpect}
}

func (n *Node) startGossip(member bool) (*peerauth.Gossip, error) {
	c := &n.cfg
	g, err := peerauth.StartGossip(n.keyring, gossip.Options{
		ID: n.links.id, Bind: c.Gossip, Advertise: c.gossipAdvertised(), Join: c.Join, Meta: n.gossipSelf().Meta(n.dir.Identity().Cluster, member),
		Host: c.Host, Log: n.attendance.Quiet(), Keys: c.files.gossip, Mixed: c.PeerAuth == AuthMixed && c.GossipKeyFile == "",
	})
	if err != nil {
		return nil, listenError("gossip", c.Gossip, err)
	}
	return g, nil
}

// searchTime limits the search before a recovery, when most join addresses are those of lost machines.
const searchTime = 10 * time.Second

// findMembers returns the members in the data directory, and those that gossip finds, since members may have moved
// or joined while this node was down. It runs before Raft starts. If this node has moved it may be a copy, so
// the stored members have no address.
func (n *Node) findMembers(cfg consensus.Config) ([]peer.Member, error) {
	members, err := consensus.StoredMembers(cfg)
	if err != nil {
		return nil, err
	}
	if slices.ContainsFunc(members, func(m peer.Member) bool { return m.ID == n.links.id && m.Addr != n.links.addr }) {
		for i := range members {
			members[i].Addr = ""
		}
	}
	g, err := n.startGossip(true)
	if err != nil {
		return nil, err
	}
	defer g.Close()
	for end := time.Now().Add(searchTime); !g.Searched() && time.Now().Before(end); {
		time.Sleep(20 * time.Millisecond)
	}
	for _, p := range g.Peers() {
		if p.Alive && p.Cluster == n.dir.Identity().Cluster {
			members = append(members, consensus.NewMember(p.ID, p.Peer, false))
		}
	}
	return members, nil
}

package consensus

import (
	"errors"
	"slices"

	"github.com/hashicorp/raft"

	"github.com/trivetdb/trivet/node/internal/peer"
	"github.com/trivetdb/trivet/node/internal/store"
)

// NewMember describes a member. Its Name is "" if id is malformed.
func NewMember(id, addr string, voter bool) peer.Member {
	name, origin, _ := store.ParseRaftID(raft.ServerID(id))
	return peer.Member{ID: id, Addr: addr, Voter: voter, Name: name, Origin: origin}
}

func membersOf(servers []raft.Server) []peer.Member {
	members := make([]peer.Member, len(servers))
	for i, s := range servers {
		members[i] = NewMember(string(s.ID), string(s.Address), s.Suffrage == raft.Voter)
	}
	return members
}

// A memberCache saves each linearizable read from parsing the members' IDs.
type memberCache struct {
	servers []raft.Server
	members []peer.Member
}

// Members returns the newest configuration in this node's log, which need not be committed yet.
// The caller must not change the slice.
func (g *Group) Members() []peer.Member {
	servers := g.raft.GetConfiguration().Configuration().Servers
	cache := g.members.Load()
	if cache == nil || !slices.Equal(cache.servers, servers) {
		cache = &memberCache{servers, membersOf(servers)}
		g.members.Store(cache)
	}
	return cache.members
}

// Member looks a member up by its ID.
func (g *Group) Member(id string) (peer.Member, bool) {
	for _, m := range g.Members() {
		if m.ID == id {
			return m, true
		}
	}
	return peer.Member{}, false
}

// Self returns this node's entry in the configuration, if it has one.
func (g *Group) Self() (peer.Member, bool) { return g.Member(g.id) }

// Voters returns how many members have a vote.
func (g *Group) Voters() (n int) {
	for _, m := range g.Members() {
		if m.Voter {
			n++
		}
	}
	return n
}

// Bootstrap creates a cluster of voters, of which this node is one. Its log must be empty.
func (g *Group) Bootstrap(voters []peer.Member) error {
	var c raft.Configuration
	for _, m := range voters {
		c.Servers = append(c.Servers, raft.Server{ID: raft.ServerID(m.ID), Address: raft.ServerAddress(m.Addr)})
	}
	g.terms.bootstrapping.Store(true)
	defer g.terms.bootstrapping.Store(false)
	defer g.timeouts.validLease(g.raft)()
	return g.raft.BootstrapCluster(c).Error()
}

// Add adds a node without a vote. Autopilot promotes it once it has caught up. If the node is a
// member already, Add changes its address and leaves its vote alone.
func (g *Group) Add(id, addr string) error {
	g.cfg.Peers.ResetFailure(id) // or autopilot would remove it at once for having been away
	return g.await(g.raft.AddNonvoter(raft.ServerID(id), raft.ServerAddress(addr), 0, 0))
}

var errNoMember = errors.New("it is no longer a member")

// Promote gives a member a vote.
func (g *Group) Promote(id string) error {
	g.changing.Lock()
	defer g.changing.Unlock()
	// Raft would add a node that was removed since the caller looked.
	m, ok := g.Member(id)
	if !ok {
		return errNoMember
	}
	return g.await(g.raft.AddVoter(raft.ServerID(id), raft.ServerAddress(m.Addr), 0, 0))
}

// Remove removes a member, and returns the index of the entry that does it.
func (g *Group) Remove(id string) (uint64, error) {
	g.changing.Lock()
	defer g.changing.Unlock()
	f := g.raft.RemoveServer(raft.ServerID(id), 0, 0)
	if err := g.await(f); err != nil {
		return 0, err
	}
	return f.Index(), nil
}

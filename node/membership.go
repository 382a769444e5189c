package node

import (
	"context"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/hashicorp/raft"

	"github.com/trivetdb/trivet/node/gossip"
	"github.com/trivetdb/trivet/node/lead"
	"github.com/trivetdb/trivet/node/server"
	"github.com/trivetdb/trivet/node/store"
	"github.com/trivetdb/trivet/node/tick"
)

// openGossip starts to look for other nodes.
func (n *Node) openGossip() error {
	advertise := ""
	if _, port, err := net.SplitHostPort(n.cfg.Gossip); err == nil && n.cfg.Advertise != "" {
		advertise = net.JoinHostPort(n.cfg.Advertise, port)
	}
	g, err := gossip.Start(gossip.Options{
		ID: string(n.id), Bind: n.cfg.Gossip, Advertise: advertise,
		Join: n.cfg.Join, Meta: n.meta(), Log: n.cfg.Log, Keys: n.files.gossip,
		Mixed: n.cfg.PeerAuth == AuthMixed && n.cfg.GossipKeyFile == "",
	})
	if err != nil {
		return listenError("gossip", n.cfg.Gossip, err)
	}
	n.gossip = g
	n.onClose(func() { g.Close() })
	return nil
}

// meta is what gossip tells others of this node. A node that was removed is no member, so
// that fresh nodes do not ask it to let them in.
func (n *Node) meta() gossip.Meta {
	return gossip.Meta{
		Name: n.cfg.Name, ID: string(n.id), Peer: n.addresses.peer,
		Cluster: n.dir.Identity().Cluster, Version: n.cfg.Version,
		Member: n.inConfiguration() && !n.membership.removed.Load(), Expect: n.cfg.BootstrapExpect,
	}
}

// established reports whether the cluster knows this node at its present address, and has a
// leader.
func (n *Node) established() bool {
	now, _ := n.leaders.Current()
	return now != (lead.Leader{}) && slices.ContainsFunc(n.servers(), func(s raft.Server) bool {
		return s.ID == n.id && string(s.Address) == n.addresses.peer
	})
}

// maintainMembership makes this node a member and keeps it one, even where autopilot removed
// it while the network was cut. A node that an operator removed while it ran stays out until
// it is started again. Otherwise `members remove` would have no effect.
func (n *Node) maintainMembership() {
	ctx, cancel := n.untilStop()
	defer cancel()
	told, lost := gossip.Meta{}, 0
	known := uint64(0) // an index at which the node was a member, since its start
	for pause(ctx, tick.Until(200*time.Millisecond)) == nil {
		if m := n.meta(); m != told && n.gossip.SetMeta(m) == nil {
			told = m
		}
		// Until the node has caught up, its log may show a membership that ended before its
		// start, and that removal would then look like a new one.
		current, applied, member := n.reads.current.Load(), n.machine.applied.load(), n.inConfiguration()
		if current && member {
			known = applied
		}
		switch {
		case n.established():
			n.membership.joined.Store(true)
			lost = 0
		case n.membership.removed.Load():
			if n.labels != nil {
				n.labels.unlabel(ctx)
			}
		case (member || n.membership.joined.Load()) && lost < 15: // wait: for an election, for others to start, or to hear of a removal
			lost++
		default:
			if !n.join(ctx, known) && !member {
				n.bootstrap(ctx)
			}
		}
	}
}

// A joinRequest asks the leader to add a node, or to note its new address. Its field names
// are the protocol between versions.
type joinRequest struct {
	ID          raft.ServerID
	Peer        raft.ServerAddress
	NewestLevel uint64 // the highest level that it knows
	Forwarded   bool
	Known       uint64 // an index at which the node was a member, since its start; 0 for none
}

type joinAnswer struct {
	Cluster string
	Removed bool // an operator took the node out after that
}

// join asks the members that gossip knows to let this node in, and reports whether there are
// any.
func (n *Node) join(ctx context.Context, known uint64) bool {
	found := false
	var faults []string
	for _, p := range n.gossip.Peers() {
		if !p.Alive || !p.Member {
			continue
		}
		found = true
		ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
		a, err := callJSON[joinAnswer](ctx, n, raft.ServerAddress(p.Peer), callJoin,
			joinRequest{ID: n.id, Peer: raft.ServerAddress(n.addresses.peer), NewestLevel: n.newestLevel(), Known: known})
		cancel()
		if err == nil && a.Removed {
			n.retire()
			return true
		}
		if err == nil {
			if n.dir.Identity().Cluster == "" {
				err = n.dir.Adopt(a.Cluster, "")
			}
			if err == nil {
				n.membership.unjoined.Store("")
				return true
			}
		}
		faults = append(faults, err.Error()) // mostly the leader's error, whoever was asked
	}
	slices.Sort(faults)
	why := strings.Join(slices.Compact(faults), "; ")
	if n.membership.unjoined.Swap(why) != why && why != "" {
		n.cfg.Log.Warn("cannot join yet", "err", why)
	}
	return found
}

// serveJoin answers a joinRequest. Any member may be asked. One that does not lead passes the
// request on, once. The node becomes a member without a vote, and autopilot promotes it when
// it has caught up.
func (n *Node) serveJoin(q joinRequest) (joinAnswer, error) {
	ctx, cancel := context.WithTimeout(context.Background(), 4*time.Second)
	defer cancel()
	if n.membership.removals.since(q.ID, q.Known) {
		return joinAnswer{Removed: true}, nil
	}
	if n.raft.State() != raft.Leader {
		if q.Forwarded {
			return joinAnswer{}, errors.New("no leader yet")
		}
		to, _, err := n.leaders.Wait(ctx)
		if err != nil {
			return joinAnswer{}, server.ErrNoLeader
		}
		q.Forwarded = true
		return callJSON[joinAnswer](ctx, n, to.Addr, callJoin, q)
	}
	// The level must not be raised between the check and the change of the members.
	n.membership.leveling.Lock()
	defer n.membership.leveling.Unlock()
	answer := joinAnswer{Cluster: n.dir.Identity().Cluster}
	if err := n.checkNewcomer(q); err != nil {
		return answer, err
	}
	name, _, ok := store.ParseRaftID(q.ID)
	if !ok {
		return answer, fmt.Errorf("no raft ID: %q", q.ID)
	}
	for _, s := range n.servers() {
		other, _, _ := store.ParseRaftID(s.ID)
		switch {
		case s.ID == q.ID && s.Address == q.Peer:
			return answer, nil
		case s.ID == q.ID:
			n.cfg.Log.Info("a member has a new address", "peer", q.ID, "address", q.Peer)
			if s.Suffrage == raft.Voter {
				return answer, n.raft.AddVoter(q.ID, q.Peer, 0, 0).Error()
			}
		case other == name || s.Address == q.Peer:
			if err := n.replace(ctx, s, q.ID); err != nil {
				return answer, err
			}
		}
	}
	n.peers.unseen.note(q.ID, true) // or autopilot would remove it at once for having been away
	n.cfg.Log.Info("adding a node", "peer", q.ID, "address", q.Peer)
	return answer, n.raft.AddNonvoter(q.ID, q.Peer, 0, 0).Error()
}

// replace removes the member whose name or address a new node has, since it lost its disk.
// One that still answers stays.
func (n *Node) replace(ctx context.Context, old raft.Server, by raft.ServerID) error {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	if h, err := callJSON[hello](ctx, n, old.Address, callHello, struct{}{}); err == nil && h.ID == string(old.ID) {
		return fmt.Errorf("the name or the address of %s is that of %s, which is alive: give the new node another", by, old.ID)
	}
	n.cfg.Log.Info("removing a member that lost its data", "peer", old.ID, "replaced_by", by)
	_, err := n.drop(old.ID)
	return err
}

// A promiseRequest asks a fresh node to join a new cluster, and no other.
type promiseRequest struct{ Cluster, Coordinator string }

// bootstrap creates a cluster, if that is up to this node: the first by ID of as many fresh
// nodes as were expected. Each of the others first promises durably to join this cluster, so
// two cannot be created at once.
func (n *Node) bootstrap(ctx context.Context) {
	if n.cfg.BootstrapExpect == 0 || n.lostData() {
		return
	}
	fresh := []gossip.Meta{n.meta()}
	for _, p := range n.gossip.Peers() {
		if p.Alive && p.Member {
			return
		}
		if p.Alive && p.Expect == n.cfg.BootstrapExpect {
			fresh = append(fresh, p.Meta)
		}
	}
	slices.SortFunc(fresh, func(a, b gossip.Meta) int { return strings.Compare(a.ID, b.ID) })
	if len(fresh) < n.cfg.BootstrapExpect || fresh[0].ID != string(n.id) {
		return
	}
	fresh = fresh[:n.cfg.BootstrapExpect]
	if err := n.createCluster(ctx, fresh); err != nil {
		n.cfg.Log.Warn("cannot start the cluster yet", "err", err)
	}
}

// lostData reports whether the node belongs to a cluster that others have created, and has
// nothing of it, as after its data were found damaged. It must not create another.
func (n *Node) lostData() bool {
	own := n.dir.Identity()
	return own.Cluster != "" && own.Coordinator == ""
}

// createCluster creates a cluster of the given nodes, of which this is the first. A second
// try uses the same identity, so promises that were given stay good.
func (n *Node) createCluster(ctx context.Context, nodes []gossip.Meta) error {
	own := n.dir.Identity()
	q := promiseRequest{own.Cluster, string(n.id)}
	if own.Cluster == "" || own.Coordinator != string(n.id) {
		var random [8]byte
		rand.Read(random[:])
		q.Cluster = hex.EncodeToString(random[:])
	}
	if _, err := n.promise(q); err != nil {
		return err
	}
	var c raft.Configuration
	for _, m := range nodes {
		c.Servers = append(c.Servers, raft.Server{ID: raft.ServerID(m.ID), Address: raft.ServerAddress(m.Peer)})
		if m.ID == string(n.id) {
			continue
		}
		ctx, cancel := context.WithTimeout(ctx, time.Second)
		_, err := callJSON[struct{}](ctx, n, raft.ServerAddress(m.Peer), callPromise, q)
		cancel()
		if err != nil {
			return fmt.Errorf("%s: %w", m.Name, err)
		}
	}
	n.cfg.Log.Info("starting a cluster", "cluster", q.Cluster, "voters", len(nodes))
	return n.raft.BootstrapCluster(c).Error()
}

// promise answers a promiseRequest. A promise to a coordinator that is gone may be replaced:
// a cluster whose coordinator never got a majority holds nothing.
func (n *Node) promise(q promiseRequest) (struct{}, error) {
	own := n.dir.Identity()
	switch {
	case len(n.servers()) > 0 || n.raft.LastIndex() > 0:
		return struct{}{}, errors.New("this node is of a cluster already")
	case n.lostData():
		return struct{}{}, fmt.Errorf("this node is of cluster %s, and waits to join it again", own.Cluster)
	case own.Cluster == q.Cluster:
		return struct{}{}, nil
	case own.Cluster != "" && own.Coordinator != q.Coordinator && n.alive(own.Coordinator):
		return struct{}{}, fmt.Errorf("promised to %s", own.Coordinator)
	}
	return struct{}{}, n.dir.Adopt(q.Cluster, q.Coordinator)
}

// alive reports whether gossip sees the node.
func (n *Node) alive(id string) bool {
	return id == string(n.id) || slices.ContainsFunc(n.gossip.Peers(), func(p gossip.Peer) bool {
		return p.Alive && p.ID == id
	})
}

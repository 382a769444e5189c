package membership

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/trivetdb/trivet/node/gossip"
	"github.com/trivetdb/trivet/node/internal/backend"
	"github.com/trivetdb/trivet/node/internal/consensus"
	"github.com/trivetdb/trivet/node/internal/peer"
	"github.com/trivetdb/trivet/node/internal/store"
	"github.com/trivetdb/trivet/transport"
)

// A JoinRequest asks the leader to add a node, or to record its new address.
type JoinRequest struct {
	ID          string
	Peer        string // its address
	NewestLevel uint64 // the highest level that it knows
	Forwarded   bool
	Known       uint64      // an index at which the node was a member, since its start; 0 for none
	Cluster     string      // that it belongs to; "" for none, or from an older version
	Committed   store.Epoch // the newest entries that it knows to be committed
}

// A JoinReply answers a JoinRequest that was not refused.
type JoinReply struct {
	Cluster string
	Removed bool // an operator removed the node after the index Known
}

// join asks the members that gossip knows to admit this node, and reports whether there are any.
func (m *Membership) join(ctx context.Context, known uint64) (found bool) {
	q := JoinRequest{
		ID: m.cfg.Self.ID, Peer: m.cfg.Self.Addr, NewestLevel: m.cfg.NewestLevel, Known: known,
		Cluster: m.cfg.Store.Identity().Cluster, Committed: m.cfg.Store.Committed(),
	}
	var refusals []string
	var rejection string
	defer func() { m.rejection.Store(rejection) }()
	members := slices.DeleteFunc(slices.Clone(m.cfg.Gossip.Peers()), func(p gossip.Peer) bool { return !p.Alive || !p.Member })
	for _, p := range members {
		found = true
		err := checkOneCluster(q, members)
		if err == nil {
			err = m.joinThrough(ctx, p.Peer, q)
		}
		if err == nil {
			m.refusal.Store("")
			rejection = ""
			return true
		}
		if refused, ok := errors.AsType[*transport.RefusedError](err); ok && p.Cluster == q.Cluster {
			rejection = p.Name + " refuses it: " + refused.Reason
		}
		refusals = append(refusals, err.Error()) // usually the leader's error, whoever was asked
	}
	slices.Sort(refusals)
	why := strings.Join(slices.Compact(refusals), "; ")
	if m.refusal.Swap(why) != why && why != "" {
		m.cfg.Log.Warn("cannot join yet; trying again", "err", why)
	}
	return found
}

// checkOneCluster keeps a new node from choosing between clusters at its join addresses. It could give a quorum to
// the one with the wrong data.
func checkOneCluster(q JoinRequest, members []gossip.Peer) error {
	var names []string
	clusters := map[string]bool{}
	for _, p := range members {
		if p.Target && p.Cluster != "" {
			names = append(names, p.Name)
			clusters[p.Cluster] = true
		}
	}
	if q.Cluster != "" || len(clusters) < 2 {
		return nil
	}
	slices.Sort(names)
	return fmt.Errorf("%s are in different clusters: stop the nodes whose data you give up, and empty their data directories", strings.Join(names, ", "))
}

func (m *Membership) joinThrough(ctx context.Context, addr string, q JoinRequest) error {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	reply, err := peer.CallJSON[JoinReply](ctx, m.cfg.Call, addr, peer.CallJoin, q)
	switch {
	case err != nil:
		return err
	case reply.Removed:
		m.decommission()
	case m.cfg.Store.Identity().Cluster == "":
		return m.cfg.Store.Adopt(reply.Cluster, "")
	}
	return nil
}

// serveJoin answers a JoinRequest. Any member may be asked, and a follower forwards it once.
func (m *Membership) serveJoin(q JoinRequest) (JoinReply, error) {
	ctx, cancel := context.WithTimeout(context.Background(), 4*time.Second)
	defer cancel()
	switch {
	case m.removals.after(q.ID, q.Known):
		return JoinReply{Removed: true}, nil
	case m.cfg.Group.Leads():
		return JoinReply{Cluster: m.cfg.Store.Identity().Cluster}, m.admit(ctx, q)
	case q.Forwarded:
		return JoinReply{}, errors.New("no leader yet")
	}
	to, _, err := m.cfg.Group.Leaders().Wait(ctx)
	if err != nil {
		return JoinReply{}, backend.ErrNoLeader
	}
	q.Forwarded = true
	return peer.CallJSON[JoinReply](ctx, m.cfg.Call, string(to.Addr), peer.CallJoin, q)
}

// admit adds a node without a vote, or records a member's new address, on the leader.
func (m *Membership) admit(ctx context.Context, q JoinRequest) error {
	if err := m.admitting.LockContext(ctx); err != nil {
		return errors.New("the leader is busy with another membership change")
	}
	defer m.admitting.Unlock()
	newcomer := consensus.NewMember(q.ID, q.Peer, false)
	if newcomer.Name == "" {
		return fmt.Errorf("invalid Raft ID %q", q.ID)
	}
	if own := m.cfg.Store.Identity().Cluster; q.Cluster != "" && q.Cluster != own {
		return fmt.Errorf("%s belongs to cluster %s, not to %s; check its data directory and --join", newcomer.Name, q.Cluster, own)
	}
	if member, err := m.Find(q.ID); err == nil {
		return m.move(ctx, member, q.Peer)
	}
	if err := m.checkNotOutgrown(newcomer.Name, q.Committed); err != nil {
		return err
	}
	if err := m.checkLevel(newcomer.Name, q.NewestLevel); err != nil {
		return err
	}
	for _, old := range m.cfg.Group.Members() {
		if old.Name == newcomer.Name || old.Addr == q.Peer && !m.hasMoved(old) {
			if err := m.replace(ctx, old, q.ID); err != nil {
				return err
			}
		}
	}
	if err := m.vacate(ctx, q.Peer); err != nil {
		return err
	}
	m.cfg.Log.Info("adding a node", "peer", q.ID, "address", q.Peer)
	return m.cfg.Group.Add(q.ID, q.Peer)
}

// replace removes the member whose name or address a new node has, since it has lost its disk. A
// member that still answers stays.
func (m *Membership) replace(ctx context.Context, old peer.Member, by string) error {
	alive := old.ID == m.cfg.Self.ID
	if !alive {
		_, err := m.cfg.Peers.Peek(ctx, old)
		alive = err == nil
	}
	if alive {
		return fmt.Errorf("the name or the address of %s is that of %s, which is alive: give the new node another", by, old.ID)
	}
	// A removal takes effect even if it cannot be committed, and the member could then not come back with its data.
	voters, err := m.quorumWithout(ctx, old.ID)
	if err == nil && old.Voter && voters == 1 {
		err = errors.New("one voter would remain, and acknowledge writes alone")
	}
	if err != nil {
		return fmt.Errorf("cannot replace %s: %w; start the voters that are down, or this node with its own data directory", old.ID, err)
	}
	m.cfg.Log.Info("removing a member, since a new node has its name or address", "peer", old.ID, "replaced_by", by)
	_, err = m.cfg.Group.Remove(old.ID)
	return err
}

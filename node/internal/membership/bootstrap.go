package membership

import (
	"context"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/trivetdb/trivet/node/gossip"
	"github.com/trivetdb/trivet/node/internal/consensus"
	"github.com/trivetdb/trivet/node/internal/peer"
)

// A PromiseRequest asks a fresh node to join a new cluster, and no other.
type PromiseRequest struct{ Cluster, Coordinator string }

// bootstrap creates a cluster if that is up to this node: the first by ID of as many fresh nodes as
// are expected. Each of the others first promises durably to join this cluster, so two cannot be
// created at once.
func (m *Membership) bootstrap(ctx context.Context) {
	expect := m.cfg.Self.Expect
	if expect == 0 || m.lostData() || !m.cfg.Gossip.Quorate() { // the nodes that do not answer may be a cluster
		return
	}
	fresh := []gossip.Meta{m.meta()}
	for _, p := range m.cfg.Gossip.Peers() {
		if p.Member && (p.Alive || p.JustLeft || expect == 1) { // alone, it could begin while that member restarts
			return
		}
		if p.Alive && p.Expect == expect {
			fresh = append(fresh, p.Meta)
		}
	}
	slices.SortFunc(fresh, func(a, b gossip.Meta) int { return strings.Compare(a.ID, b.ID) })
	if len(fresh) < expect || fresh[0].ID != m.cfg.Self.ID {
		return
	}
	if err := m.createCluster(ctx, fresh[:expect]); err != nil {
		m.cfg.Log.Warn("cannot start the cluster yet; trying again", "err", err)
	}
}

// lostData reports whether the node belongs to a cluster that it joined, or whose data it has set
// aside. It must not create another.
func (m *Membership) lostData() bool {
	own := m.cfg.Store.Identity()
	return own.Cluster != "" && own.Coordinator == ""
}

// NewClusterID draws the identity of a cluster.
func NewClusterID() string {
	var random [8]byte
	rand.Read(random[:])
	return hex.EncodeToString(random[:])
}

// createCluster creates a cluster of the given nodes, of which this is the first. A second attempt
// uses the same identity, so promises that were given stay valid.
func (m *Membership) createCluster(ctx context.Context, nodes []gossip.Meta) error {
	own, self := m.cfg.Store.Identity(), m.cfg.Self.ID
	q := PromiseRequest{own.Cluster, self}
	if own.Cluster == "" || own.Coordinator != self {
		q.Cluster = NewClusterID()
	}
	if _, err := m.promise(q); err != nil {
		return err
	}
	var voters []peer.Member
	for _, n := range nodes {
		voters = append(voters, consensus.NewMember(n.ID, n.Peer, true))
		if n.ID == self {
			continue
		}
		ctx, cancel := context.WithTimeout(ctx, time.Second)
		_, err := peer.CallJSON[struct{}](ctx, m.cfg.Call, n.Peer, peer.CallPromise, q)
		cancel()
		if err != nil {
			return fmt.Errorf("%s: %w", n.Name, err)
		}
	}
	m.cfg.Log.Info("starting a cluster", "cluster", q.Cluster, "voters", len(nodes))
	return m.cfg.Group.Bootstrap(voters)
}

// promise answers a PromiseRequest. A promise to a coordinator that is gone may be replaced, since
// a cluster whose coordinator never got a majority holds nothing.
func (m *Membership) promise(q PromiseRequest) (struct{}, error) {
	own := m.cfg.Store.Identity()
	switch {
	case len(m.cfg.Group.Members()) > 0 || m.cfg.Group.LastIndex() > 0:
		return struct{}{}, errors.New("this node already belongs to a cluster")
	case m.lostData():
		return struct{}{}, fmt.Errorf("this node belongs to cluster %s, and is waiting to rejoin it", own.Cluster)
	case own.Cluster == q.Cluster:
		return struct{}{}, nil
	case own.Cluster != "" && own.Coordinator != q.Coordinator && m.alive(own.Coordinator):
		return struct{}{}, fmt.Errorf("this node is already forming a cluster with %s", own.Coordinator)
	}
	return struct{}{}, m.cfg.Store.Adopt(q.Cluster, q.Coordinator)
}

// alive reports whether gossip sees a node.
func (m *Membership) alive(id string) bool { return m.Locate(id) != "" }

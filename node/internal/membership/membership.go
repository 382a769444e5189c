// Package membership makes a node a member of a cluster and keeps it one. It creates a cluster
// from fresh nodes, admits and removes members, and raises the cluster's level once all of them
// know a higher one.
//
// Gossip only finds nodes. Who is a member is decided by the Raft log alone, and which process
// speaks for a member by the [AddressBook].
package membership

import (
	"context"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/node/gossip"
	"github.com/trivetdb/trivet/node/internal/consensus/lead"
	"github.com/trivetdb/trivet/node/internal/peer"
	"github.com/trivetdb/trivet/node/internal/store"
	"github.com/trivetdb/trivet/node/internal/task"
	"github.com/trivetdb/trivet/node/internal/tick"
	"github.com/trivetdb/trivet/resp"
)

// A Group is a consensus.Group.
type Group interface {
	ID() string
	Leads() bool
	Leaders() *lead.Tracker
	Established() (term uint64, ok bool)
	LastIndex() uint64
	Members() []peer.Member
	Self() (peer.Member, bool)
	Bootstrap(voters []peer.Member) error
	Add(id, addr string) error
	Promote(id string) error
	Remove(id string) (index uint64, err error)
	Transfer(ctx context.Context, id string) error
}

// A Replica is a replica.Replica.
type Replica interface {
	Level() uint64
	RaiseLevel(ctx context.Context, level uint64) error
	Applied() uint64
	Current() bool
	Settings() *fsm.Settings
	Do(ctx context.Context, name string, words ...string) (resp.Value, error)
}

// Gossip is a gossip.Gossip.
type Gossip interface {
	Peers() []gossip.Peer
	Quorate() bool
	SetMeta(gossip.Meta) error
}

// A Store is a store.Dir.
type Store interface {
	Identity() store.Identity
	Adopt(cluster, coordinator string) error
	Aside() []string
	Committed() store.Epoch
	Timeline() store.Timeline
}

// Config is what a Membership needs. All fields but Quarantined are required.
type Config struct {
	Self    Self
	Group   Group
	Replica Replica
	Gossip  Gossip
	Store   Store
	Call    peer.Client
	Router  *peer.Router
	Peers   *peer.Directory
	Log     *slog.Logger

	NewestLevel  uint64        // the highest level that this version knows
	MaxLevel     uint64        // the highest that the operator lets it claim
	WriteTimeout time.Duration // for the entries that raise the level and state the members' memory
	Memory       int64         // bytes that this process may use

	// Decommission is called once if an operator removes this node. It must not block.
	Decommission func()
	// Quarantined reports whether this node has diverged, and is about to discard its data.
	Quarantined func() bool
}

// Self is what a node tells others through gossip, apart from where it stands in a cluster.
type Self struct {
	Name, ID string
	Addr     string // for other nodes
	Version  string
	Expect   int // how many fresh nodes create a cluster; 0 if this one only joins
}

// Meta returns what gossip tells about the node.
func (s Self) Meta(cluster string, member bool) gossip.Meta {
	return gossip.Meta{Name: s.Name, ID: s.ID, Peer: s.Addr, Cluster: cluster, Version: s.Version, Member: member, Expect: s.Expect}
}

// A Membership is this node's standing in the cluster. Its methods may be called concurrently.
type Membership struct {
	cfg       Config
	joined    atomic.Bool
	removed   atomic.Bool
	refusal   atomic.Value // string: why this node was not admitted; "" once it was
	rejection atomic.Value // string, see Rejection
	removals  removals
	// admitting is held while a node is admitted or the level is raised. Neither may happen between
	// the other's check and its entry.
	admitting  task.Mutex
	holdWarned bool // only raiseLevel uses it
}

// New returns a Membership that answers other nodes.
func New(cfg Config) *Membership {
	m := &Membership{cfg: cfg, admitting: task.NewMutex()}
	cfg.Router.Handle(peer.CallPromise, peer.JSON(m.promise))
	cfg.Router.Handle(peer.CallJoin, peer.JSON(m.serveJoin))
	cfg.Router.Handle(peer.CallAdmin, peer.JSON(m.serveAdmin))
	cfg.Router.Handle(peer.CallRemoved, peer.JSON(m.serveRemoval))
	return m
}

// period is how often the node looks at its standing and at the level.
const period = 200 * time.Millisecond

// Start begins to look for a cluster.
func (m *Membership) Start(tasks *task.Group) {
	tasks.Go(m.maintain)
	tasks.Every(period, m.raiseLevel)
	tasks.Every(period, m.publishMemory)
}

// Joined reports whether this node has been a member, with a leader, since its start.
func (m *Membership) Joined() bool { return m.joined.Load() }

// Removed reports whether an operator has removed this node since its start.
func (m *Membership) Removed() bool { return m.removed.Load() }

// IsMember reports whether this node is in the configuration, and was not removed.
func (m *Membership) IsMember() bool {
	_, listed := m.cfg.Group.Self()
	return listed && !m.Removed()
}

// WhyOutside says why the node is in no cluster.
func (m *Membership) WhyOutside() string {
	if m.Removed() {
		return "an operator removed this node from the cluster; restart it to rejoin"
	}
	if why, _ := m.refusal.Load().(string); why != "" {
		return "the node is in no cluster: " + why
	}
	if m.lostData() && len(m.cfg.Store.Aside()) > 0 {
		return "its data was damaged and has been set aside; the node is waiting to join its cluster as a new member"
	}
	if m.cfg.Self.Expect > 0 && !m.cfg.Gossip.Quorate() {
		return "the node is in no cluster, and creates none until most of the nodes in --join answer"
	}
	return "the node is in no cluster"
}

// Rejection says why a member has refused this node's connection, or is "".
func (m *Membership) Rejection() string {
	if m.Settled() {
		return ""
	}
	why, _ := m.rejection.Load().(string)
	return why
}

// Strangers returns the names of the nodes at this node's join addresses that are members of another cluster.
func (m *Membership) Strangers() (names []string) {
	own := m.cfg.Store.Identity().Cluster
	for _, p := range m.cfg.Gossip.Peers() {
		if p.Alive && p.Target && p.Member && own != "" && p.Cluster != "" && p.Cluster != own {
			names = append(names, p.Name)
		}
	}
	return names
}

// meta is what gossip is to tell. A removed node is no member, so fresh nodes do not ask it to
// admit them.
func (m *Membership) meta() gossip.Meta {
	return m.cfg.Self.Meta(m.cfg.Store.Identity().Cluster, m.IsMember())
}

// Settled reports whether the cluster knows this node at its current address, and has a leader.
func (m *Membership) Settled() bool {
	leader, _ := m.cfg.Group.Leaders().Current()
	self, listed := m.cfg.Group.Self()
	return leader != (lead.Leader{}) && listed && self.Addr == m.cfg.Self.Addr
}

// patience is for how many periods a member without a leader waits before it asks to join again:
// for an election, for others to start, or to hear of its removal.
const patience = 15

// maintain makes this node a member and keeps it one, even if autopilot removed it during a
// partition. A node that an operator removed while it ran stays out until it is restarted.
func (m *Membership) maintain(ctx context.Context) {
	var told gossip.Meta
	var known uint64 // an index at which the node was a member, since its start
	for unsettled := 0; task.Sleep(ctx, tick.Until(period)) == nil; {
		if meta := m.meta(); meta != told && m.cfg.Gossip.SetMeta(meta) == nil {
			told = meta
		}
		// Until the node has caught up, its log may show a membership that ended before its start.
		// That removal would then look like a new one.
		current, applied := m.cfg.Replica.Current(), m.cfg.Replica.Applied()
		self, listed := m.cfg.Group.Self()
		if current && listed {
			known = applied
		}
		switch {
		case m.Settled():
			m.joined.Store(true)
			m.rejection.Store("")
			unsettled = 0
		case m.Removed():
		case m.cfg.Quarantined != nil && m.cfg.Quarantined() && (!listed || self.Addr == m.cfg.Self.Addr):
			// It must not get back the vote that it is about to forget. A new address is still reported.
		case (listed || m.Joined()) && unsettled < patience:
			unsettled++
		default:
			if !m.join(ctx, known) && !listed {
				m.bootstrap(ctx)
			}
		}
	}
}

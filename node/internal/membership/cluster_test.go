package membership

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/node/gossip"
	"github.com/trivetdb/trivet/node/internal/consensus"
	"github.com/trivetdb/trivet/node/internal/consensus/lead"
	"github.com/trivetdb/trivet/node/internal/peer"
	"github.com/trivetdb/trivet/node/internal/store"
	"github.com/trivetdb/trivet/node/internal/task"
	"github.com/trivetdb/trivet/resp"
)

// A world has nodes whose Raft and gossip are faked: a change reaches every running node at once, and
// the node that creates the cluster leads for ever.
type world struct {
	mu         sync.Mutex // guards the world and its nodes
	nodes      []*fakeNode
	leader     *fakeNode
	members    []peer.Member
	index      uint64
	level      uint64
	state      *fsm.State // for its settings
	bootstraps int
}

// A fakeNode is the Group, Replica, Gossip and Store of one Membership.
type fakeNode struct {
	w        *world
	m        *Membership
	tasks    *task.Group
	router   peer.Router
	leaders  *lead.Tracker
	identity store.Identity
	meta     gossip.Meta
	listed   []peer.Member // as its log has them
	applied  uint64
	cut      bool // off from all others
	dropped  bool // Config.Decommission was called
}

func inWorld(t *testing.T, f func(*testing.T, *world)) {
	synctest.Test(t, func(t *testing.T) {
		w := &world{state: fsm.NewState()}
		defer func() {
			for _, n := range w.nodes {
				n.tasks.Stop()
			}
		}()
		f(t, w)
	})
}

func locked[T any](w *world, f func() T) T {
	w.mu.Lock()
	defer w.mu.Unlock()
	return f()
}

// change runs f, and replicates the result.
func (w *world) change(f func()) uint64 {
	w.mu.Lock()
	defer w.mu.Unlock()
	f()
	w.index++
	for _, n := range w.nodes {
		switch {
		case !n.cut && slices.ContainsFunc(w.members, func(m peer.Member) bool { return m.ID == n.ID() }):
			n.listed, n.applied = slices.Clone(w.members), w.index
			n.leaders.Set(lead.Leader{ID: w.leader.identity.RaftID(), Addr: "a"})
		default:
			n.leaders.Set(lead.Leader{})
		}
	}
	return w.index
}

// start starts a node with an empty disk, whose address is its name. The first must be called a.
func (w *world) start(name string, expect int, options ...func(*Config)) *fakeNode {
	n := &fakeNode{w: w, tasks: task.NewGroup(), leaders: lead.NewTracker(), identity: store.Identity{Name: name, ID: uint64(len(w.nodes) + 1)}}
	cfg := Config{
		Self: Self{Name: name, ID: n.ID(), Addr: name, Expect: expect}, Group: n, Replica: n, Gossip: n, Store: n,
		Call: n.call, Router: &n.router, Peers: peer.NewDirectory(n.ID(), n.call), Log: slog.New(slog.DiscardHandler),
		NewestLevel: 3, MaxLevel: math.MaxUint64, WriteTimeout: time.Second,
		Decommission: func() { w.change(func() { n.dropped = true }) },
	}
	for _, option := range options {
		option(&cfg)
	}
	n.m = New(cfg)
	n.router.Handle(peer.CallStatus, func(context.Context, []byte) ([]byte, error) {
		var s peer.Status
		s.ID, s.Peer, s.NewestLevel, s.Memory = n.ID(), name, n.m.ClaimedLevel(), cfg.Memory
		return json.Marshal(s)
	})
	w.change(func() { w.nodes = append(w.nodes, n) })
	n.m.Start(n.tasks)
	return n
}

// settle lets time pass, and returns the names of the members in order.
func (w *world) settle() string {
	time.Sleep(10 * time.Second)
	synctest.Wait()
	return locked(w, func() string {
		var names []string
		for _, m := range w.members {
			names = append(names, m.Name)
		}
		slices.Sort(names)
		return strings.Join(names, "")
	})
}

func (n *fakeNode) setCut(cut bool) { n.w.change(func() { n.cut = cut }) }

func (n *fakeNode) call(ctx context.Context, addr string, request []byte) ([]byte, error) {
	to := locked(n.w, func() *fakeNode {
		for _, other := range slices.Backward(n.w.nodes) {
			if other.identity.Name == addr && !other.cut && !n.cut {
				return other
			}
		}
		return nil
	})
	if to == nil {
		return nil, errors.New("unreachable")
	}
	return to.router.Serve(ctx, request)
}

func (n *fakeNode) ID() string {
	return string(store.Identity{Name: n.identity.Name, ID: n.identity.ID}.RaftID())
}
func (n *fakeNode) Leads() bool                 { return locked(n.w, func() bool { return n.w.leader == n }) }
func (n *fakeNode) Leaders() *lead.Tracker      { return n.leaders }
func (n *fakeNode) Established() (uint64, bool) { return 1, true }
func (n *fakeNode) LastIndex() uint64           { return n.Applied() }
func (n *fakeNode) Applied() uint64             { return locked(n.w, func() uint64 { return n.applied }) }
func (n *fakeNode) Level() uint64               { return locked(n.w, func() uint64 { return n.w.level }) }
func (n *fakeNode) Current() bool               { return n.Applied() > 0 }
func (n *fakeNode) Members() []peer.Member {
	return locked(n.w, func() []peer.Member { return n.listed })
}
func (n *fakeNode) Aside() []string          { return nil }
func (n *fakeNode) Committed() store.Epoch   { return store.Epoch{Term: 1, First: 1, Last: n.Applied()} }
func (n *fakeNode) Timeline() store.Timeline { return store.Timeline{n.Committed()} }
func (n *fakeNode) Promote(string) error     { return errors.ErrUnsupported }
func (n *fakeNode) Identity() store.Identity {
	return locked(n.w, func() store.Identity { return n.identity })
}

func (n *fakeNode) Transfer(context.Context, string) error { return errors.ErrUnsupported }

func (n *fakeNode) Self() (peer.Member, bool) {
	for _, m := range n.Members() {
		if m.ID == n.ID() {
			return m, true
		}
	}
	return peer.Member{}, false
}

func (n *fakeNode) Bootstrap(voters []peer.Member) error {
	n.w.change(func() { n.w.leader, n.w.members, n.w.bootstraps = n, voters, n.w.bootstraps+1 })
	return nil
}

func (n *fakeNode) Add(id, addr string) error {
	n.w.change(func() { n.w.members = append(n.w.members, consensus.NewMember(id, addr, true)) })
	return nil
}

func (n *fakeNode) Remove(id string) (uint64, error) {
	return n.w.change(func() { n.w.members = slices.DeleteFunc(n.w.members, func(m peer.Member) bool { return m.ID == id }) }), nil
}

func (n *fakeNode) Settings() *fsm.Settings { return locked(n.w, n.w.state.Settings) }

func (n *fakeNode) Do(_ context.Context, name string, words ...string) (resp.Value, error) {
	if name == "SETTINGS|SET" {
		var g fsm.Group
		g.Add(fsm.Lookup(name), [][]byte{nil, []byte(words[0]), []byte(words[1])}, nil)
		return resp.OK, locked(n.w, func() error {
			index := n.w.state.Index() + 1
			_, err := n.w.state.Apply(index, fsm.Entry{Batches: []fsm.Batch{{Seq: index, Body: g.Append(nil, 0)}}})
			return err
		})
	}
	return resp.Nil, fmt.Errorf("%s %v", name, words)
}

func (n *fakeNode) RaiseLevel(_ context.Context, level uint64) error {
	n.w.change(func() { n.w.level = level })
	return nil
}

func (n *fakeNode) Adopt(cluster, coordinator string) error {
	n.w.change(func() { n.identity.Cluster, n.identity.Coordinator = cluster, coordinator })
	return nil
}

func (n *fakeNode) SetMeta(m gossip.Meta) error {
	n.w.change(func() { n.meta = m })
	return nil
}

func (n *fakeNode) Quorate() bool { return true }

func (n *fakeNode) Peers() []gossip.Peer {
	return locked(n.w, func() (peers []gossip.Peer) {
		for _, other := range n.w.nodes {
			if other != n && other.meta.ID != "" {
				peers = append(peers, gossip.Peer{Meta: other.meta, Alive: !other.cut && !n.cut})
			}
		}
		return peers
	})
}

package membership

import (
	"context"
	"crypto/rand"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/trivetdb/trivet/node/gossip"
	"github.com/trivetdb/trivet/node/internal/consensus/lead"
	"github.com/trivetdb/trivet/node/internal/peer"
	"github.com/trivetdb/trivet/node/internal/task"
	"github.com/trivetdb/trivet/node/store"
	"github.com/trivetdb/trivet/transport"
)

// An AddressBook has the one address at which this node talks to each other node. It keeps copies of a
// data directory, which have the same identities and secrets, away from the original cluster:
//
//   - A node dials only addresses that it has found for itself, through gossip or because a peer dialed it.
//     It forgets them when its own address changes. An address in the log is never enough.
//   - A node admits a peer only from the address in the book. [AddressBook.Recognize] says when that changes.
//
// Its methods may be called concurrently.
type AddressBook struct {
	dir     *store.Dir
	log     *slog.Logger
	fail    func(error)
	process string
	view    atomic.Pointer[view] // nil until Attach
	saving  task.Mutex

	mu       sync.Mutex // guards what follows
	identify Identify   // nil until Open
	known    store.Addresses
	unsaved  bool
	inherit  bool // the directory is from a version without an address book
	seenSelf bool // this process has answered at its own address
}

// Identify is transport.Mux.Identify.
type Identify func(ctx context.Context, addr, node string) (transport.Introduction, error)

// A view is what the log and gossip say about the cluster.
type view struct {
	Group
	Gossip
}

// NewAddressBook returns the address book of a data directory. Fail ends the process, and must not block.
func NewAddressBook(dir *store.Dir, log *slog.Logger, fail func(error)) *AddressBook {
	return &AddressBook{dir: dir, log: log, fail: fail, process: rand.Text(), saving: task.NewMutex()}
}

// Open loads the addresses, unless they were found at another address than self.
func (b *AddressBook) Open(self string, identify Identify) {
	stored, err := b.dir.Addresses()
	if err != nil {
		b.log.Warn("cannot read the addresses of the other nodes; finding them through --join", "err", err)
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.identify, b.inherit = identify, stored == nil && err == nil
	b.known = store.Addresses{Self: self, Incarnation: rand.Text(), Nodes: map[string]string{}, Copies: map[string]string{}}
	b.unsaved = true
	if stored == nil {
		return
	}
	b.known.Replaced = stored.Replaced
	if stored.Self != self {
		b.log.Info("this node has a new address, so it talks only to the nodes that it finds through --join", "was", stored.Self, "address", self)
		b.known.Moving = true
		return
	}
	b.known.Incarnation, b.known.Moving, b.unsaved = stored.Incarnation, stored.Moving, false
	maps.Copy(b.known.Nodes, stored.Nodes)
	maps.Copy(b.known.Copies, stored.Copies)
}

// Attach gives the book its sources. A node without a book that has not moved takes the addresses in its log.
func (b *AddressBook) Attach(group Group, gossip Gossip) {
	self, _ := group.Self()
	members := group.Members()
	b.mu.Lock()
	if b.inherit && self.Addr == b.known.Self {
		for _, m := range members {
			b.known.Nodes[m.ID] = m.Addr
		}
	}
	b.mu.Unlock()
	b.view.Store(&view{group, gossip})
	b.save()
}

// Start keeps the book up to date. Call it after Attach.
func (b *AddressBook) Start(tasks *task.Group) {
	tasks.Every(period, func(ctx context.Context) {
		b.followGossip(ctx)
		if b.view.Load().hasLeader() { // or else the log may lack members that this node has to hear from
			b.settle()
		}
		b.save()
	})
	tasks.Go(b.watchOwnAddress)
}

// Introduce is transport.Options.Introduce.
func (b *AddressBook) Introduce() transport.Introduction {
	b.mu.Lock()
	i := transport.Introduction{Addr: b.known.Self, Incarnation: b.known.Incarnation, Process: b.process, Moving: b.known.Moving}
	b.mu.Unlock()
	i.Node, i.Cluster = string(b.dir.RaftID()), b.dir.Identity().Cluster
	i.Moving = i.Moving || b.view.Load().recorded(i.Node) != i.Addr
	return i
}

// Route is transport.Options.Route.
func (b *AddressBook) Route(addr, node string) (string, error) {
	peers := b.view.Load().peers()
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, p := range peers {
		if p.Alive {
			b.add(p.ID, p.Peer)
		}
	}
	if found := b.known.Nodes[node]; found != "" {
		return found, nil
	}
	if node == "" && (addr == b.known.Self || slices.Contains(slices.Collect(maps.Values(b.known.Nodes)), addr)) {
		return addr, nil
	}
	return "", fmt.Errorf("%s is not dialed, since this node has not found it through --join", addr)
}

// add records a node's first address. The caller holds mu.
func (b *AddressBook) add(id, addr string) {
	if b.known.Nodes[id] == "" && addr != "" {
		b.known.Nodes[id], b.unsaved = addr, true
	}
}

// settle ends this node's move, and forgets the nodes that are neither members nor known to gossip.
func (b *AddressBook) settle() {
	v := b.view.Load()
	peers, members := v.peers(), v.Members()
	gone := func(id string) bool {
		return !slices.ContainsFunc(members, func(m peer.Member) bool { return m.ID == id }) &&
			!slices.ContainsFunc(peers, func(p gossip.Peer) bool { return p.ID == id })
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	before := len(b.known.Nodes) + len(b.known.Copies)
	maps.DeleteFunc(b.known.Nodes, func(id, _ string) bool { return gone(id) })
	maps.DeleteFunc(b.known.Copies, func(_, id string) bool { return gone(id) })
	b.unsaved = b.unsaved || b.known.Moving || len(b.known.Nodes)+len(b.known.Copies) < before
	b.known.Moving = false
}

// save writes the book if it has changed. After a failure, as on a full disk, the next call tries again.
func (b *AddressBook) save() {
	b.saving.Lock()
	defer b.saving.Unlock()
	b.mu.Lock()
	if !b.unsaved {
		b.mu.Unlock()
		return
	}
	known := b.known
	known.Nodes, known.Copies = maps.Clone(known.Nodes), maps.Clone(known.Copies)
	b.unsaved = false
	b.mu.Unlock()
	if err := b.dir.SetAddresses(known); err != nil {
		b.log.Debug("cannot save the addresses of the other nodes", "err", err)
		b.mu.Lock()
		defer b.mu.Unlock()
		b.unsaved = true
	}
}

// recorded returns a member's address in the log, or "".
func (v *view) recorded(id string) string {
	if v == nil {
		return ""
	}
	for _, m := range v.Members() {
		if m.ID == id {
			return m.Addr
		}
	}
	return ""
}

func (v *view) hasLeader() bool {
	if v == nil {
		return false
	}
	leader, _ := v.Leaders().Current()
	return leader != lead.Leader{}
}

func (v *view) peers() []gossip.Peer {
	if v == nil {
		return nil
	}
	return v.Peers()
}

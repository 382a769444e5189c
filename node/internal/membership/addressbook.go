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
	"github.com/trivetdb/trivet/node/internal/store"
	"github.com/trivetdb/trivet/node/internal/task"
	"github.com/trivetdb/trivet/transport"
)

// An AddressBook has the one address at which this node talks to each other node. It keeps copies of a
// data directory, which have the same identities and secrets, away from the original cluster:
//
//   - A node dials only addresses that it has found for itself, through gossip or because a peer dialed it.
//     It forgets them when its own address changes. An address in the log is never enough.
//   - A node admits a peer only from the address in the book. That changes only to an address that the log
//     records, or that this node's own --join leads to.
//
// Its methods may be called concurrently.
type AddressBook struct {
	dir     *store.Dir
	log     *slog.Logger
	fail    func(error)
	process string
	view    atomic.Pointer[view] // nil until Attach
	saving  task.Mutex

	identify Identify // set by Open, like peers
	peers    *peer.Directory

	mu       sync.Mutex // guards what follows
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
func (b *AddressBook) Open(self string, identify Identify, peers *peer.Directory) {
	stored, err := b.dir.Addresses()
	if err != nil {
		b.log.Warn("cannot read the addresses of the other nodes; finding them through --join", "err", err)
	}
	b.identify, b.peers = identify, peers
	b.mu.Lock()
	defer b.mu.Unlock()
	b.inherit = stored == nil && err == nil
	b.known, b.unsaved = store.Addresses{Self: self, Nodes: map[string]string{}}, true
	if stored == nil {
		return
	}
	b.known.Replaced = stored.Replaced
	if stored.Self == self {
		maps.Copy(b.known.Nodes, stored.Nodes)
		b.unsaved = false
	}
}

// Attach gives the book its sources. Until the log has a node at its present address, each start forgets what it has
// found, which a wrong --join may have led to. A node without a book that has not moved takes the addresses in its log.
func (b *AddressBook) Attach(group Group, gossip Gossip) {
	self, listed := group.Self()
	members := group.Members()
	b.mu.Lock()
	switch {
	case listed && self.Addr != b.known.Self:
		b.log.Info("this node has a new address, so it talks only to the nodes that it finds through --join", "was", self.Addr, "address", b.known.Self)
		clear(b.known.Nodes)
		b.unsaved = true
	case listed && b.inherit:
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
		for _, p := range b.view.Load().Peers() {
			b.follow(ctx, p)
		}
		b.prune()
		b.save()
	})
	tasks.Go(b.watchOwnAddress)
}

// Introduce is transport.Options.Introduce.
func (b *AddressBook) Introduce() transport.Introduction {
	i := transport.Introduction{Node: string(b.dir.RaftID()), Cluster: b.dir.Identity().Cluster, Process: b.process}
	b.mu.Lock()
	defer b.mu.Unlock()
	i.Addr = b.known.Self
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

// prune forgets the nodes that are neither members nor known to gossip.
func (b *AddressBook) prune() {
	v := b.view.Load()
	if leader, _ := v.Leaders().Current(); leader == (lead.Leader{}) { // its log may lack members that it has to hear from
		return
	}
	peers := v.Peers()
	members := v.Members()
	b.mu.Lock()
	defer b.mu.Unlock()
	for id := range b.known.Nodes {
		listed := slices.ContainsFunc(members, func(m peer.Member) bool { return m.ID == id })
		if !listed && !slices.ContainsFunc(peers, func(p gossip.Peer) bool { return p.ID == id }) {
			delete(b.known.Nodes, id)
			b.unsaved = true
		}
	}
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
	known.Nodes = maps.Clone(known.Nodes)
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

func (v *view) peers() []gossip.Peer {
	if v == nil {
		return nil
	}
	return v.Peers()
}

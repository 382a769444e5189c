package membership

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/trivetdb/trivet/node/gossip"
	"github.com/trivetdb/trivet/node/internal/consensus"
	"github.com/trivetdb/trivet/node/internal/peer"
	"github.com/trivetdb/trivet/node/internal/task"
	"github.com/trivetdb/trivet/transport"
)

// Recognize admits a peer from its address in the book, or from the one in the log.
func (b *AddressBook) Recognize(from transport.Introduction) error {
	if from.Node == "" {
		return nil
	}
	if b.Introduce().Addr == "" {
		return errors.New("this node is starting")
	}
	v := b.view.Load()
	if v.recorded(from.Node) == from.Addr {
		b.set(from.Node, from.Addr)
		return nil
	}
	for _, p := range v.peers() {
		if p.ID == from.Node && p.Peer == from.Addr {
			b.follow(context.Background(), p)
		}
	}
	if known := b.lookUp(from.Node, from.Addr); known != from.Addr {
		return fmt.Errorf("%s is at %s, so this data directory is a copy: give it a --join that names only other copies; "+
			"or, to move the node, add its new address to the others' --join", consensus.NewMember(from.Node, "", false).Name, known)
	}
	return nil
}

// follow takes a node's address from gossip. It replaces a known one only if the node no longer answers there, and
// the log or this node's own --join has the new one. That a node has the cluster in its --join proves nothing, since
// a copy has its original's configuration.
func (b *AddressBook) follow(ctx context.Context, p gossip.Peer) {
	if !p.Alive {
		return
	}
	old := b.lookUp(p.ID, p.Peer)
	if old == p.Peer || !p.Target && b.view.Load().recorded(p.ID) != p.Peer {
		return
	}
	if s, err := b.peers.Peek(ctx, peer.Member{ID: p.ID, Addr: old}); err != nil || s.Peer != old {
		b.set(p.ID, p.Peer)
	}
}

// lookUp returns a node's address. If the book has none, that is first.
func (b *AddressBook) lookUp(id, first string) string {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.add(id, first)
	return b.known.Nodes[id]
}

func (b *AddressBook) set(id, addr string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	old := b.known.Nodes[id]
	if old == addr {
		return
	}
	if old != "" {
		b.log.Info("found a node at a new address", "peer", id, "address", addr, "was", old)
	}
	b.known.Nodes[id], b.unsaved = addr, true
}

// foreign reports whether a peer belongs to another cluster.
func (b *AddressBook) foreign(peer transport.Introduction) bool {
	own := b.dir.Identity().Cluster
	return own != "" && peer.Cluster != "" && peer.Cluster != own
}

// CheckOwnAddress fails if another process answers as this node at the address that this one advertises. The
// clone of a whole machine, with its configuration, is such a copy.
func (b *AddressBook) CheckOwnAddress(ctx context.Context) error {
	self := b.Introduce()
	if self.Cluster == "" {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, peer.StatusTimeout)
	defer cancel()
	there, err := b.identify(ctx, self.Addr, self.Node)
	if err != nil {
		return nil // not every machine can reach its own address
	}
	if there.Process != self.Process {
		return fmt.Errorf("%s is already running at %s, so this data directory is a copy: give the node its own --advertise and --join",
			b.dir.Identity().Name, self.Addr)
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.seenSelf = true
	return nil
}

// ownAddressEvery is how often a node that cannot reach its own address tries again.
const ownAddressEvery = 5 * time.Second

// watchOwnAddress repeats CheckOwnAddress until it has an answer, since the original may be restarting.
func (b *AddressBook) watchOwnAddress(ctx context.Context) {
	for b.mayBeClone() && task.Sleep(ctx, ownAddressEvery) == nil {
		if err := b.CheckOwnAddress(ctx); err != nil {
			b.fail(err)
			return
		}
	}
}

func (b *AddressBook) mayBeClone() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return !b.seenSelf && b.dir.Identity().Cluster != ""
}

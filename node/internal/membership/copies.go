package membership

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/trivetdb/trivet/node/internal/consensus"
	"github.com/trivetdb/trivet/node/internal/peer"
	"github.com/trivetdb/trivet/node/internal/task"
	"github.com/trivetdb/trivet/transport"
)

// Recognize admits a peer from its address in the book, and decides whether one at another address has moved
// or is a copy. The address in the log always counts. Any other counts only if the node no longer answers at its
// old one. A process that has once run beside its original stays a copy, since it has missed that one's votes
// and entries. One that does not know of its move has another history, which a leader can tell.
func (b *AddressBook) Recognize(from transport.Introduction) error {
	if from.Node == "" {
		return nil
	}
	b.mu.Lock()
	if b.identify == nil {
		b.mu.Unlock()
		return errors.New("this node is starting")
	}
	b.add(from.Node, from.Addr)
	old, copied := b.known.Nodes[from.Node], b.known.Copies[from.Incarnation] == from.Node
	b.mu.Unlock()
	v, name := b.view.Load(), consensus.NewMember(from.Node, "", false).Name
	switch {
	case from.Addr == old:
		return nil
	case from.Addr == v.recorded(from.Node):
	case copied || b.answers(from.Node, old):
		b.markCopy(from, old)
		return fmt.Errorf("%s has been running at %s meanwhile, so this data directory is a copy: start the node with an empty one, or with a --join that names only other copies", name, old)
	case !from.Moving && v.hasLeader():
		return fmt.Errorf("%s has gone on at %s, so this data directory is a copy, or is outdated: start the node with an empty one", name, old)
	}
	b.log.Info("found a node at a new address", "peer", from.Node, "address", from.Addr, "was", old)
	b.mu.Lock()
	defer b.mu.Unlock()
	b.known.Nodes[from.Node], b.unsaved = from.Addr, true
	return nil
}

// whoIs asks a node at an address to introduce itself.
func (b *AddressBook) whoIs(ctx context.Context, id, addr string) (transport.Introduction, error) {
	ctx, cancel := context.WithTimeout(ctx, peer.StatusTimeout)
	defer cancel()
	return b.identify(ctx, addr, id)
}

// answers reports whether a node runs at an address, and advertises it.
func (b *AddressBook) answers(id, addr string) bool {
	there, err := b.whoIs(context.Background(), id, addr)
	return err == nil && there.Addr == addr
}

func (b *AddressBook) markCopy(from transport.Introduction, original string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if from.Incarnation == "" || b.known.Copies[from.Incarnation] != "" {
		return
	}
	b.known.Copies[from.Incarnation], b.unsaved = from.Node, true
	b.log.Warn("refusing a process that runs on a copy of a member's data directory", "peer", from.Node, "copy", from.Addr, "original", original)
}

// followGossip looks at the nodes that gossip has at other addresses than the book. While there is a leader,
// those that have moved ask it to record that, so only the addresses in the log are of interest.
func (b *AddressBook) followGossip(ctx context.Context) {
	v := b.view.Load()
	for _, p := range v.peers() {
		if !p.Alive {
			continue
		}
		b.mu.Lock()
		b.add(p.ID, p.Peer)
		old := b.known.Nodes[p.ID]
		b.mu.Unlock()
		if p.Peer == old || v.hasLeader() && p.Peer != v.recorded(p.ID) {
			continue
		}
		if there, err := b.whoIs(ctx, p.ID, p.Peer); err == nil && !b.foreign(there) {
			_ = b.Recognize(there) // a refusal is for a peer that dials
		}
	}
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
	there, err := b.whoIs(ctx, self.Node, self.Addr)
	if err != nil {
		return nil // not every machine can reach its own address
	}
	if there.Process != self.Process {
		return fmt.Errorf("%s is already running at %s, so this data directory is a copy: give the node its own --advertise and --join, or an empty directory",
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

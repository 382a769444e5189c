package membership

import (
	"errors"

	"github.com/trivetdb/trivet/transport"
)

var errReplaced = errors.New("this node's cluster was replaced when another member started with --recover, and must not go on beside the new one. " +
	"This node may have acknowledged writes that the new cluster lacks, so keep a copy of its data directory. " +
	"Remove this node's data directory, and start it again to join the new cluster. To go on with this node's data instead, start it with --recover, and empty the other nodes")

// Reached is transport.Options.Reached. Only a recovery takes a member to another cluster with its identity. A node
// that learns of one stops for good, or the old members could form a second cluster.
func (b *AddressBook) Reached(peer transport.Introduction) {
	if !b.foreign(peer) || b.view.Load().recorded(peer.Node) == "" {
		return
	}
	b.mu.Lock()
	b.known.Replaced, b.unsaved = b.dir.Identity().Cluster, true
	b.mu.Unlock()
	b.save()
	b.fail(errReplaced)
}

// CheckNotReplaced fails if an earlier process has learned that a recovery replaced its cluster.
func (b *AddressBook) CheckNotReplaced() error {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.known.Replaced != "" && b.known.Replaced == b.dir.Identity().Cluster {
		return errReplaced
	}
	return nil
}

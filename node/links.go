package node

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync/atomic"
	"syscall"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/node/internal/consensus"
	"github.com/trivetdb/trivet/node/internal/membership"
	"github.com/trivetdb/trivet/node/internal/peer"
	"github.com/trivetdb/trivet/node/internal/store"
	"github.com/trivetdb/trivet/transport"
)

// links is the peer port, and what calls between nodes go through.
type links struct {
	id     string // this node's
	addr   string // that it advertises
	dir    *store.Dir
	mux    *transport.Mux
	call   peer.Client
	router *peer.Router
	peers  *peer.Directory
	book   *membership.AddressBook

	// recovering is set while the node's cluster may still change. A connection is checked only once.
	recovering atomic.Bool

	// The port accepts connections before these are known.
	advertised atomic.Pointer[string]
	group      atomic.Pointer[consensus.Group]
}

// openLinks opens the peer port. Calls wait until the mux is served.
func openLinks(c *Config, dir *store.Dir, secrets *transport.Secrets, log *slog.Logger, fail func(error)) (_ *links, err error) {
	l := &links{id: string(dir.RaftID()), dir: dir, router: &peer.Router{}}
	l.recovering.Store(c.Recover != "")
	l.book = membership.NewAddressBook(dir, c.Log, fail)
	l.mux, err = transport.Listen(c.Network, c.Peer, transport.Options{
		Logger: log, TLS: c.files.peers, Secrets: secrets, Unproved: c.PeerAuth == AuthMixed,
		Quick: l.router.Inline, Self: l.isSelf, Admit: l.admit, Recognize: l.recognize,
		Route: l.route, Introduce: l.introduce, Reached: l.book.Reached,
		Cluster: func() string { return dir.Identity().Cluster },
	})
	if err != nil {
		return nil, listenError("peer", c.Peer, err)
	}
	l.addr = c.advertised(c.Peer, l.mux.Addr())
	l.advertised.Store(&l.addr)
	l.call = peer.NewClient(l.mux)
	l.peers = peer.NewDirectory(l.id, l.call)
	l.book.Open(l.addr, l.mux.Identify, l.peers)
	return l, nil
}

// isSelf reports whether other nodes mean this one by an address: the one that it advertises, or
// the one in the cluster's configuration, which may be older.
func (l *links) isSelf(addr string) bool {
	if own := l.advertised.Load(); own != nil && *own == addr {
		return true
	}
	g := l.group.Load()
	if g == nil {
		return false
	}
	self, ok := g.Self()
	return ok && self.Addr == addr
}

// route is transport.Options.Route. Before a recovery the node only asks questions, of the nodes that
// findMembers returns.
func (l *links) route(addr, node string) (string, error) {
	if l.recovering.Load() {
		return addr, nil
	}
	return l.book.Route(addr, node)
}

// introduce is transport.Options.Introduce. Before a recovery the node does not speak as a member.
func (l *links) introduce() transport.Introduction {
	if l.recovering.Load() {
		return transport.Introduction{}
	}
	return l.book.Introduce()
}

// recognize is transport.Options.Recognize.
func (l *links) recognize(from *transport.Introduction) error {
	if from != nil {
		return l.book.Recognize(*from)
	}
	// Releases without introductions cannot be told apart, but only the last of them reaches RollingLevel.
	// A node that is joining has no level yet.
	switch level, _, _ := l.dir.Level(); {
	case fsm.FeatureIntroductions.On(level):
		return fmt.Errorf("this cluster is at level %d, which the other node's version does not support; upgrade that node", level)
	case level > 0 && level < fsm.RollingLevel:
		return fmt.Errorf("this cluster is at level %d, which is too old for a rolling upgrade; "+
			"stop all nodes and upgrade them together, or go back and upgrade to f45931dc first: see docs/upgrading.md", level)
	}
	return nil
}

// members returns the cluster's members, or nil while Raft is starting.
func (l *links) members() []peer.Member {
	if g := l.group.Load(); g != nil {
		return g.Members()
	}
	return nil
}

// admit refuses a connection that is meant for another node, or comes from another cluster. Node is
// whom the peer expects here, and cluster its own. Either may be "".
func (l *links) admit(_ byte, cluster, node string) error {
	if l.recovering.Load() {
		return errors.New("this node is starting with --recover")
	}
	// A node that lost its disk has the address of a voter, and must not vote in its place.
	if node != "" && node != l.id {
		return fmt.Errorf("this node is %s, not %s", l.id, node)
	}
	if own := l.dir.Identity().Cluster; own != "" && cluster != "" && own != cluster {
		return fmt.Errorf("this node is of cluster %s, not of %s; if that cluster was replaced by a recovery from a lost quorum, stop the node, remove its data directory and start it again: it joins as a new one", own, cluster)
	}
	return nil
}

// broadcast sends a question to the servers of the other members, and returns the answers that
// arrive before ctx ends. A member that may be running, but gives none, has nil.
func (l *links) broadcast(ctx context.Context, members []peer.Member, question []byte) (answers [][]byte) {
	return peer.Gather(l.id, members, func(m peer.Member) ([]byte, bool) {
		answer, err := l.call(ctx, m.Addr, append([]byte{peer.CallAsk}, question...))
		return answer, !errors.Is(err, syscall.ECONNREFUSED)
	})
}

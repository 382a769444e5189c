package gossip

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"strconv"
	"sync"
	"time"

	"github.com/hashicorp/memberlist"

	"github.com/trivetdb/trivet/node/internal/host"
	"github.com/trivetdb/trivet/node/internal/logging"
	"github.com/trivetdb/trivet/node/internal/task"
)

// Options say how to find other nodes, and what to tell them.
type Options struct {
	ID        string       // unique among all nodes: raft's ID
	Bind      string       // host:port to listen on, TCP and UDP; port 0 picks one
	Advertise string       // host:port where others reach this node; default: as bound
	Join      []string     // host:port of nodes to find; a name stands for all its addresses
	Meta      Meta         // what to tell; its ID is set to ID
	Log       *slog.Logger // default: none
	Keys      [][]byte     // different secrets of 16, 24 or 32 bytes that all nodes share, see ParseKeys; default: no encryption
	Mixed     bool         // send in clear text, but understand encrypted messages, too: for the time in which nodes get their first keys
	Host      *host.Host   // default: this machine
}

// leaveFor is how long Close waits for others to hear of it, and then for the joiner to end.
const leaveFor = 200 * time.Millisecond

// A Gossip is this node among the others. Its methods may be called from many goroutines.
type Gossip struct {
	list  *memberlist.Memberlist
	peers *peers
	self  *self
	log   *slog.Logger
	bound string
	join  *joiner
	keys  *memberlist.Keyring // nil for no encryption

	changed chan struct{} // the metadata is to be sent again
	tasks   *task.Group   // runs tell; its context also ends the joining
	joined  chan struct{} // the joining ended
	once    sync.Once
}

// self implements memberlist.Delegate. Only the metadata is used.
type self struct {
	mu   sync.Mutex
	id   string
	meta []byte
}

// set replaces the metadata. It does not send it: memberlist asks for NodeMeta when it does.
func (s *self) set(m Meta) (changed bool, err error) {
	m.ID = s.id
	b, err := m.encode()
	if err != nil {
		return false, err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	changed = string(s.meta) != string(b)
	s.meta = b
	return changed, nil
}

// NodeMeta implements memberlist.Delegate.
func (s *self) NodeMeta(int) []byte {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.meta
}

func (s *self) NotifyMsg([]byte)                {}
func (s *self) GetBroadcasts(int, int) [][]byte { return nil }
func (s *self) LocalState(bool) []byte          { return nil }
func (s *self) MergeRemoteState([]byte, bool)   {}

// Start listens, and looks for other nodes in the background. That none can be found yet is
// no error. The error means that this node cannot listen, or is configured wrongly.
func Start(opts Options) (*Gossip, error) {
	if opts.Log == nil {
		opts.Log = slog.New(slog.DiscardHandler)
	}
	opts.Host = host.OrOS(opts.Host)
	g := &Gossip{
		peers:   newPeers(opts.ID),
		self:    &self{id: opts.ID},
		log:     opts.Log,
		changed: make(chan struct{}, 1),
		tasks:   task.NewGroup(),
		joined:  make(chan struct{}),
	}
	if opts.ID == "" {
		return nil, errors.New("gossip: the node has no ID")
	}
	if _, err := g.self.set(opts.Meta); err != nil {
		return nil, fmt.Errorf("gossip: %w", err)
	}
	conf, err := g.config(opts)
	if err != nil {
		return nil, fmt.Errorf("gossip: %w", err)
	}
	guard, err := listen(opts.Host, conf, len(opts.Keys) == 0 || opts.Mixed)
	if err != nil {
		return nil, fmt.Errorf("gossip on %s: %w", opts.Bind, err)
	}
	conf.Transport = guard
	if g.list, err = memberlist.Create(conf); err != nil {
		guard.Shutdown()
		return nil, fmt.Errorf("gossip on %s: %w", opts.Bind, err)
	}
	g.bound = net.JoinHostPort(conf.BindAddr, strconv.Itoa(conf.BindPort))
	g.join = &joiner{machine: opts.Host, targets: opts.Join, self: g.advertised(), list: g.list, peers: g.peers, log: g.log}
	go func() {
		defer close(g.joined)
		g.join.run(g.tasks.Context())
	}()
	g.tasks.Go(g.tell)
	return g, nil
}

// config tunes memberlist for a few nodes that have to notice changes quickly. A name that
// cannot be resolved yet holds up the start; see resolve.
func (g *Gossip) config(opts Options) (*memberlist.Config, error) {
	warn := func(err error) {
		g.log.Warn("gossip is waiting for a name to resolve; if this persists, check DNS", "err", err)
	}
	c := memberlist.DefaultLANConfig()
	c.Name, c.Delegate, c.Events, c.Conflict, c.Alive = opts.ID, g.self, g.peers, g.peers, g.peers
	c.Logger = logging.Lines(opts.Log, "memberlist: ")
	c.EnableCompression = false // each ping would allocate a compressor of 64 KB
	c.GossipInterval = 100 * time.Millisecond
	c.ProbeInterval = 500 * time.Millisecond
	c.ProbeTimeout = 200 * time.Millisecond
	c.TCPTimeout = 2 * time.Second
	c.PushPullInterval = 10 * time.Second
	c.SuspicionMult, c.SuspicionMaxTimeoutMult = 3, 2
	// A restarted pod has a new address and its old ID.
	c.DeadNodeReclaimTime = time.Second

	if len(opts.Keys) > 0 {
		var err error
		if g.keys, err = memberlist.NewKeyring(opts.Keys, opts.Keys[0]); err != nil {
			return nil, err
		}
		c.Keyring = g.keys
		c.GossipVerifyIncoming, c.GossipVerifyOutgoing = !opts.Mixed, !opts.Mixed
	}
	host, port, err := split(opts.Bind)
	if err != nil {
		return nil, err
	}
	if c.BindAddr, err = resolve(opts.Host, cmp.Or(host, "0.0.0.0"), warn); err != nil {
		return nil, err
	}
	c.BindPort, c.AdvertisePort = port, port
	if opts.Advertise == "" {
		return c, nil
	}
	if host, port, err = split(opts.Advertise); err != nil {
		return nil, err
	}
	if c.AdvertiseAddr, err = resolve(opts.Host, host, warn); err != nil {
		return nil, err
	}
	c.AdvertisePort = cmp.Or(port, c.BindPort)
	return c, nil
}

// tell sends the metadata again whenever it has changed.
func (g *Gossip) tell(ctx context.Context) {
	for task.Wait(ctx, g.changed) == nil {
		// An error only means that it took long. memberlist goes on.
		if err := g.list.UpdateNode(time.Second); err != nil {
			g.log.Debug("gossip is slow", "err", err)
		}
	}
}

// SetMeta changes what this node tells of itself. It does not wait until others have heard
// of it. If the metadata is too large it returns an error and changes nothing.
func (g *Gossip) SetMeta(m Meta) error {
	changed, err := g.self.set(m)
	if err != nil || !changed {
		return err
	}
	task.Signal(g.changed) // if one is pending, the next message has this change, too
	return nil
}

// Peers returns all other nodes, sorted by ID, even those that do not answer any more.
func (g *Gossip) Peers() []Peer { return g.peers.list() }

// Searched reports whether each join address has been tried once.
func (g *Gossip) Searched() bool { return g.join.searched.Load() }

// Quorate reports whether most of the nodes at the join addresses, counting this one, answered at the
// last attempt to join.
func (g *Gossip) Quorate() bool { return g.join.quorate.Load() }

// Mismatched reports whether, at the last attempt to join, one of the join addresses answered in
// clear text although this node encrypts, or the other way round.
func (g *Gossip) Mismatched() bool { return g.join.mismatched.Load() }

// Addr returns the address that this node is bound to, as host:port.
func (g *Gossip) Addr() string { return g.bound }

func (g *Gossip) advertised() string {
	n := g.list.LocalNode()
	return net.JoinHostPort(n.Addr.String(), strconv.Itoa(int(n.Port)))
}

// Close tells the others that this node leaves, which is only a hint, and stops.
func (g *Gossip) Close() error { return g.end(true) }

// end stops, and tells the others if leave is set.
func (g *Gossip) end(leave bool) error {
	var err error
	g.once.Do(func() {
		g.tasks.Stop()
		if leave {
			if e := g.list.Leave(leaveFor); e != nil {
				g.log.Debug("gossip left unheard", "err", e)
			}
		}
		err = g.list.Shutdown()
		select {
		case <-g.joined:
		case <-time.After(leaveFor): // it hangs on a node that does not answer
		}
	})
	return err
}

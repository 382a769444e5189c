package peerauth

import (
	"bytes"
	"slices"
	"sync/atomic"

	"github.com/trivetdb/trivet/node/gossip"
	"github.com/trivetdb/trivet/node/internal/task"
)

// A Gossip is a gossip.Gossip whose encryption follows a Keyring. memberlist cannot turn
// encryption off while it runs, so a Gossip restarts it when the mode changes. Its methods may be
// called concurrently.
type Gossip struct {
	ownKeys bool // they come from the configuration, and not from a keyring
	running atomic.Pointer[gossip.Gossip]

	mu      task.Mutex     // guards what follows
	opts    gossip.Options // as they are in effect
	stopped bool           // a restart has failed
}

// StartGossip starts gossip with the keys in opts or, if there are none, those of the keyring,
// which may be nil.
func StartGossip(k *Keyring, opts gossip.Options) (*Gossip, error) {
	g := &Gossip{ownKeys: len(opts.Keys) > 0, mu: task.NewMutex()}
	if k != nil {
		r := k.ring.Load()
		opts.Meta.Closed = !r.open()
		if !g.ownKeys && !r.open() {
			opts.Keys = r.gossipKeys()
		}
	}
	running, err := gossip.Start(opts)
	if err != nil {
		return nil, err
	}
	opts.Bind = running.Addr() // a restart keeps a port that was picked
	g.opts = opts
	g.running.Store(running)
	return g, nil
}

// Peers returns the other nodes.
func (g *Gossip) Peers() []gossip.Peer { return g.running.Load().Peers() }

// Quorate is gossip.Gossip.Quorate.
func (g *Gossip) Quorate() bool { return g.running.Load().Quorate() }

// Searched is gossip.Gossip.Searched.
func (g *Gossip) Searched() bool { return g.running.Load().Searched() }

// SetKeys replaces keys that come from the configuration.
func (g *Gossip) SetKeys(keys [][]byte) error { return g.running.Load().SetKeys(keys) }

// SetMeta changes what this node tells about itself.
func (g *Gossip) SetMeta(m gossip.Meta) error {
	g.mu.Lock()
	defer g.mu.Unlock()
	m.Closed = g.opts.Meta.Closed
	if err := g.running.Load().SetMeta(m); err != nil {
		return err
	}
	g.opts.Meta = m
	return nil
}

// Close stops gossip. The keyring must have stopped.
func (g *Gossip) Close() error { return g.running.Load().Close() }

// foundOpenCluster reports whether the nodes that this one was told to join accept peers without a
// proof. It trusts only the join addresses and the holders of a gossip key, never a node that
// merely contacts this one.
func (g *Gossip) foundOpenCluster() bool {
	if g.ownKeys {
		return slices.ContainsFunc(g.Peers(), func(p gossip.Peer) bool { return p.Alive && !p.Closed })
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	return len(g.opts.Keys) > 0 && g.cutOff()
}

// cutOff reports whether this node finds no member because it uses the wrong mode.
func (g *Gossip) cutOff() bool {
	return g.running.Load().Mismatched() && !slices.ContainsFunc(g.Peers(), func(p gossip.Peer) bool { return p.Alive && p.Member })
}

// follow applies a ring. While that is open but has keys, the other nodes may have closed their
// ports or not, so gossip switches to the mode in which the join addresses answer.
func (g *Gossip) follow(r ring) error {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.opts.Meta.Closed == r.open() {
		g.opts.Meta.Closed = !r.open()
		if err := g.running.Load().SetMeta(g.opts.Meta); err != nil {
			return err
		}
	}
	if g.ownKeys {
		return nil
	}
	keys, encrypts := r.gossipKeys(), len(g.opts.Keys) > 0
	if r.open() && encrypts == g.cutOff() {
		keys = nil
	}
	switch {
	case g.stopped || encrypts != (len(keys) > 0):
		return g.restart(keys)
	case slices.EqualFunc(keys, g.opts.Keys, bytes.Equal):
		return nil
	}
	if err := g.running.Load().SetKeys(keys); err != nil {
		return err
	}
	g.opts.Keys = keys
	return nil
}

// restart replaces the running gossip. The caller holds mu.
func (g *Gossip) restart(keys [][]byte) error {
	g.stopped, g.opts.Keys = true, keys
	if err := g.running.Load().Close(); err != nil {
		return err
	}
	running, err := gossip.Start(g.opts)
	if err != nil {
		return err
	}
	g.stopped = false
	g.running.Store(running)
	return nil
}

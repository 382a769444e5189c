package gossip

import (
	"encoding/json"
	"slices"
	"sort"
	"sync"
	"time"

	"github.com/hashicorp/memberlist"

	"github.com/trivetdb/trivet/node/internal/task"
)

// A Peer is another node, as it last told of itself.
type Peer struct {
	Meta
	Alive  bool // answers, as far as is known
	Target bool // is at one of the join addresses
	// JustLeft says that it was declared dead moments ago. It may yet refute that, as after a copy of it has left.
	JustLeft bool
}

// forgetAfter is how long a node that does not answer is still named. Each
// lost disk leaves an ID behind that never comes back.
const forgetAfter = time.Hour

// refuteWithin is how long a node that runs may take to learn that it was declared dead, and to say that it is not.
const refuteWithin = 10 * time.Second

// followFor is how long a node is sought at an address that it moved to.
const followFor = 30 * time.Second

// peers implements memberlist's EventDelegate, ConflictDelegate and AliveDelegate. It
// remembers the nodes that memberlist knows and, for a while, those that it has given up.
// memberlist calls it with a lock held, so nothing here may call memberlist.
type peers struct {
	self string

	mu    sync.Mutex
	known map[string]*peer     // by memberlist's name, which is raft's ID
	moved map[string]time.Time // address -> when a known node was heard of there
	named []string             // the join addresses, as last resolved

	kick chan struct{} // there is something new to join
}

func newPeers(self string) *peers {
	return &peers{self: self, known: map[string]*peer{}, moved: map[string]time.Time{}, kick: make(chan struct{}, 1)}
}

type peer struct {
	Peer
	addr string // where memberlist reaches it
	left time.Time
}

// NotifyJoin implements memberlist.EventDelegate.
func (p *peers) NotifyJoin(n *memberlist.Node) { p.note(n, true) }

// NotifyUpdate implements memberlist.EventDelegate.
func (p *peers) NotifyUpdate(n *memberlist.Node) { p.note(n, true) }

// NotifyLeave implements memberlist.EventDelegate.
func (p *peers) NotifyLeave(n *memberlist.Node) { p.note(n, false) }

// NotifyConflict implements memberlist.ConflictDelegate. A node was heard of at another
// address than the one where memberlist believes it alive. That is how a restarted pod
// appears, and memberlist would only notice at its next full exchange.
func (p *peers) NotifyConflict(n, other *memberlist.Node) {
	if n.Name == p.self {
		return
	}
	var was, is Meta
	p.mu.Lock()
	// One with another peer address may be a copy. It is found only if it is at a join address.
	if json.Unmarshal(n.Meta, &was) == nil && json.Unmarshal(other.Meta, &is) == nil && was.Peer == is.Peer {
		p.moved[other.Address()] = time.Now()
	}
	p.mu.Unlock()
	task.Signal(p.kick)
}

// name records the join addresses.
func (p *peers) name(addrs []string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.named = slices.Clone(addrs)
}

// sought returns addresses that nodes have moved to and where they are not known to be alive
// yet.
func (p *peers) sought() (addrs []string) {
	alive := p.alive()
	p.mu.Lock()
	defer p.mu.Unlock()
	for addr, heard := range p.moved {
		if alive[addr] || time.Since(heard) > followFor {
			delete(p.moved, addr)
			continue
		}
		addrs = append(addrs, addr)
	}
	return addrs
}

// note takes in what memberlist says of a node. Metadata that cannot be read, as from a newer
// version, leaves the last one in place.
func (p *peers) note(n *memberlist.Node, alive bool) {
	if n.Name == p.self {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	q := p.known[n.Name]
	if q == nil {
		q = &peer{}
		p.known[n.Name] = q
	}
	var m Meta
	if json.Unmarshal(n.Meta, &m) == nil {
		q.Meta = m
	}
	q.ID = n.Name
	q.Alive, q.addr = alive, n.Address()
	if !alive {
		q.left = time.Now()
	}
}

// list returns the other nodes, sorted by ID.
func (p *peers) list() []Peer {
	p.mu.Lock()
	defer p.mu.Unlock()
	all := make([]Peer, 0, len(p.known))
	for name, q := range p.known {
		if !q.Alive && time.Since(q.left) > forgetAfter {
			delete(p.known, name)
			continue
		}
		q.Target = slices.Contains(p.named, q.addr)
		q.JustLeft = !q.Alive && time.Since(q.left) < refuteWithin
		all = append(all, q.Peer)
	}
	sort.Slice(all, func(i, j int) bool { return all[i].ID < all[j].ID })
	return all
}

// alive returns the addresses of the other nodes that answer.
func (p *peers) alive() map[string]bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	addrs := make(map[string]bool, len(p.known))
	for _, q := range p.known {
		if q.Alive {
			addrs[q.addr] = true
		}
	}
	return addrs
}

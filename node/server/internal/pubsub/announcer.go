package pubsub

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"
)

const (
	// RefreshEvery is how often Announcer.Refresh and Remote.Expire must be called.
	RefreshEvery = 250 * time.Millisecond
	// maxAwait is how long a node may take to answer before nobody waits for it any more.
	maxAwait = 250 * time.Millisecond
	// maxJournalParts bounds what waits for one node. If it falls further behind, it gets a new stream.
	maxJournalParts = 64
)

// Peers are the other nodes, as an Announcer needs them.
type Peers struct {
	Self  string          // this node's ID
	Addrs func() []string // of the other members
	// Call hands an update to Remote.Receive of the node at an address, and returns the answer.
	Call func(ctx context.Context, addr string, update []byte) ([]byte, error)
}

// An Announcer tells the other nodes how many subscribers a Hub has for each name. It sends a node one update at
// a time, with all that has changed meanwhile. All methods may be called from many goroutines.
type Announcer struct {
	ctx   context.Context
	hub   *Hub
	peers Peers

	mu      sync.Mutex // guards what follows, and the links' fields; taken after the hub's lock
	links   []*link
	version uint64        // counts the hub's changes
	moved   chan struct{} // is closed when a link has got further; nil while nobody waits
}

// A link is the state of the updates to one node.
type link struct {
	addr string
	wake chan struct{}
	stop context.CancelFunc

	journal journal
	follows bool   // the journal continues the stream; otherwise it is empty, and a new stream is due
	told    uint64 // the version that the node has
	absent  bool   // it has failed or been slow, and nobody waits for it
}

// NewAnnouncer returns one that works until ctx ends. Nobody may use the hub yet.
func NewAnnouncer(ctx context.Context, hub *Hub, peers Peers) *Announcer {
	hub.announcer = &Announcer{ctx: ctx, hub: hub, peers: peers}
	return hub.announcer
}

// changed notes a name's new number of subscribers. It needs the hub's lock.
func (a *Announcer) changed(k Kind, name string, count int) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.version++
	for _, l := range a.links {
		if l.follows {
			l.journal.add(k, name, count)
		}
		if len(l.journal.parts) > maxJournalParts {
			l.interrupt()
		}
		if l.follows || !l.absent {
			l.signal()
		}
	}
}

// cleared notes that the hub has lost all subscribers. It needs the hub's lock.
func (a *Announcer) cleared() {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.version++
	for _, l := range a.links {
		l.interrupt()
		l.signal()
	}
}

func (l *link) interrupt() { l.journal, l.follows = journal{}, false }

func (l *link) signal() {
	select {
	case l.wake <- struct{}{}:
	default:
	}
}

// Refresh shows the others that this node's subscribers are still there, and tries absent nodes again.
// Without subscribers a healthy cluster sends nothing.
func (a *Announcer) Refresh() {
	addrs := a.peers.Addrs()
	a.mu.Lock()
	defer a.mu.Unlock()
	a.setLinks(addrs)
	for _, l := range a.links {
		if l.absent || a.hub.active.Load() > 0 {
			l.signal()
		}
	}
}

// setLinks starts and stops links as members come and go. It needs the lock.
func (a *Announcer) setLinks(addrs []string) {
	a.links = slices.DeleteFunc(a.links, func(l *link) bool {
		gone := !slices.Contains(addrs, l.addr)
		if gone {
			l.stop()
		}
		return gone
	})
	for _, addr := range addrs {
		if slices.ContainsFunc(a.links, func(l *link) bool { return l.addr == addr }) {
			continue
		}
		ctx, stop := context.WithCancel(a.ctx)
		l := &link{addr: addr, wake: make(chan struct{}, 1), stop: stop}
		a.links = append(a.links, l)
		l.signal()
		go a.run(ctx, l)
	}
}

// Await waits until all nodes that answer know of the hub's changes so far.
func (a *Announcer) Await() {
	addrs := a.peers.Addrs()
	a.mu.Lock()
	defer a.mu.Unlock()
	a.setLinks(addrs)
	version := a.version
	owes := func(l *link) bool { return !l.absent && l.told < version }
	if !slices.ContainsFunc(a.links, owes) {
		return
	}
	timeout := time.NewTimer(maxAwait)
	defer timeout.Stop()
	for slices.ContainsFunc(a.links, owes) {
		if a.awaitMove(timeout.C) {
			continue
		}
		for _, l := range a.links {
			l.absent = l.absent || owes(l)
		}
		a.move()
	}
}

// awaitMove reports false if it has waited in vain. It needs the lock, and unlocks meanwhile.
func (a *Announcer) awaitMove(timeout <-chan time.Time) bool {
	if a.moved == nil {
		a.moved = make(chan struct{})
	}
	moved := a.moved
	a.mu.Unlock()
	defer a.mu.Lock()
	select {
	case <-moved:
		return true
	case <-timeout:
	case <-a.ctx.Done():
	}
	return false
}

// move wakes those who wait. It needs the lock.
func (a *Announcer) move() {
	if a.moved != nil {
		close(a.moved)
		a.moved = nil
	}
}

// run sends a link's updates until ctx ends.
func (a *Announcer) run(ctx context.Context, l *link) {
	s := stream{peers: &a.peers, addr: l.addr}
	for {
		select {
		case <-l.wake:
		case <-ctx.Done():
			return
		}
		began := time.Now()
		version, err := a.send(ctx, l, &s)
		a.finish(l, version, err, time.Since(began))
	}
}

// send brings a node up to date, and returns the version that it then has.
func (a *Announcer) send(ctx context.Context, l *link, s *stream) (version uint64, err error) {
	changes, version, follows := a.take(l)
	switch {
	case follows:
		err = s.send(ctx, changes)
		if !errors.Is(err, errStartOver) {
			return version, err
		}
	case s.failed: // listing all names is only worth it if the node is back
		if err := s.probe(ctx); err != nil {
			return 0, err
		}
	}
	all, version := a.list(l)
	s.begin()
	return version, s.send(ctx, all)
}

// take empties a link's journal.
func (a *Announcer) take(l *link) (changes journal, version uint64, follows bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	changes, l.journal = l.journal, journal{}
	return changes, a.version, l.follows
}

// list returns a record for each of the hub's names, and has the link's journal go on from there.
func (a *Announcer) list(l *link) (all journal, version uint64) {
	a.hub.mu.RLock()
	defer a.hub.mu.RUnlock()
	for k := range a.hub.names {
		for name, subscribers := range a.hub.names[k].each {
			all.add(Kind(k), name, subscribers.len())
		}
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	l.journal, l.follows = journal{}, true
	return all, a.version
}

// finish notes the outcome of send.
func (a *Announcer) finish(l *link, version uint64, err error, took time.Duration) {
	a.mu.Lock()
	defer a.mu.Unlock()
	l.absent = err != nil || took >= maxAwait
	if err == nil {
		l.told = version
	} else {
		l.interrupt()
	}
	a.move()
}

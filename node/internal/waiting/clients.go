package waiting

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/resp"
)

// Clients are those of this node that are in a blocking command. Its methods may be called concurrently.
type Clients struct {
	watchers watchers
	behind   atomic.Bool

	mu     sync.Mutex // guards what follows, and each place's notice
	places map[uint64]*Place
}

// NewClients returns Clients that look at the state by view, at the time that now returns in Unix milliseconds.
func NewClients(view func(func(*fsm.State)), now func() int64) *Clients {
	return &Clients{watchers: watchers{view: view, now: now, keys: map[key][]*Place{}}, places: map[uint64]*Place{}}
}

// A Place is that of one client. It implements backend.Place.
type Place struct {
	of     *Clients
	number uint64
	db     int
	wait   fsm.Wait
	wake   func()

	notice fsm.Notice // the one with its reply, if there was one
	index  uint64     // of that entry
	at     int64      // its time

	watch *watch // nil until Watch
}

// Add begins to listen for the notices with a number. Wake must not block.
func (cs *Clients) Add(number uint64, db int, w fsm.Wait, wake func()) *Place {
	p := &Place{of: cs, number: number, db: db, wait: w, wake: wake}
	cs.mu.Lock()
	defer cs.mu.Unlock()
	cs.places[number] = p
	return p
}

// Len returns the number of clients.
func (cs *Clients) Len() int {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	return len(cs.places)
}

// Tell passes on the notices of the entry at an index and a time. It may be called with the state's lock.
func (cs *Clients) Tell(index uint64, at int64, notices []fsm.Notice) {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	for _, n := range notices {
		p := cs.places[n.Number]
		if p == nil { // it has given up, and has the element returned
			continue
		}
		if n.Served {
			p.notice, p.index, p.at = n, index, at
		}
		if n.Returned {
			p.notice = n
		}
		p.wake()
	}
}

// WakeAll has every client try again, since it may have missed something.
func (cs *Clients) WakeAll() {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	for _, p := range cs.places {
		p.wake()
	}
}

// SetBehind says whether this node applies the log so late that its clients had better ask the leader from time to time.
func (cs *Clients) SetBehind(behind bool) {
	if cs.behind.Swap(behind) != behind {
		cs.WakeAll()
	}
}

// Behind returns what was last given to SetBehind.
func (p *Place) Behind() bool { return p.of.behind.Load() }

// Served returns the reply that the state has for the client, and the index of its entry. That is 0 if there is none yet.
func (p *Place) Served() (reply resp.Value, index uint64) {
	p.of.mu.Lock()
	defer p.of.mu.Unlock()
	return p.notice.Reply, p.index
}

// freshFor is far less than the leader waits before it returns the elements of a silent node.
const freshFor = time.Second

// Stale reports whether the client was served so long ago that a later entry may have returned its element.
func (p *Place) Stale() bool {
	p.of.mu.Lock()
	at := p.at
	p.of.mu.Unlock()
	return p.of.watchers.now()-at > freshFor.Milliseconds()
}

// Returned reports whether this node has applied such an entry.
func (p *Place) Returned() bool {
	p.of.mu.Lock()
	defer p.of.mu.Unlock()
	return p.notice.Returned
}

// Leave ends the listening and the watching.
func (p *Place) Leave() {
	if p.watch != nil {
		p.of.watchers.remove(p)
	}
	p.of.mu.Lock()
	defer p.of.mu.Unlock()
	delete(p.of.places, p.number)
}

package queues

import (
	"context"
	"sync"
	"sync/atomic"
	"time"
)

// A Finder finds the queues of a server. It remembers their names for a while, since to find
// them it goes over all keys. It may be used by many goroutines. Its memory is that of one
// user: what it remembers was found with that user's permissions.
type Finder struct {
	looking sync.Mutex // held while the names are looked for
	next    time.Time  // when to look again
	failed  error      // of the last look
	stale   atomic.Bool

	known   atomic.Pointer[Listing] // without numbers
	clients atomic.Pointer[clientList]
}

// How long a Finder remembers, and how much longer than it took to find them.
const (
	minRemembered = 10 * time.Second
	patience      = 50
)

// A Listing has the queues of all databases.
type Listing struct {
	Queues []Queue `json:"queues"`        // by library, database and name
	Cut    string  `json:"cut,omitempty"` // says which queues are left out, if there are too many
}

// List returns all queues, with their numbers.
func (f *Finder) List(ctx context.Context, do Do) (Listing, error) {
	if err := f.look(ctx, do); err != nil {
		return Listing{}, err
	}
	all, err := f.measure(ctx, do, true)
	return Listing{Queues: all, Cut: f.known.Load().Cut}, err
}

// Find returns the queues of List.
func (f *Finder) Find(ctx context.Context, do Do) ([]Queue, error) {
	all, err := f.List(ctx, do)
	return all.Queues, err
}

// Forget makes the next call look for queues again.
func (f *Finder) Forget() { f.stale.Store(true) }

// look finds the names of all queues, unless that was done lately.
func (f *Finder) look(ctx context.Context, do Do) error {
	f.looking.Lock()
	defer f.looking.Unlock()
	began := time.Now()
	if !f.stale.Swap(false) && began.Before(f.next) {
		return f.failed
	}
	c := &client{ctx: ctx, Conn: Conn{Do: do}}
	defer c.leave()
	known, err := discover(c)
	took := time.Since(began)
	f.failed, f.next = err, time.Now().Add(patience*took)
	if err == nil {
		f.known.Store(known)
		f.next = time.Now().Add(max(minRemembered, patience*took))
	}
	return err
}

// measure returns the queues that are known, with their numbers.
func (f *Finder) measure(ctx context.Context, do Do, workers bool) ([]Queue, error) {
	known := f.known.Load()
	if known == nil {
		return nil, nil
	}
	c, all := &client{ctx: ctx, Conn: Conn{Do: do}}, append([]Queue{}, known.Queues...)
	defer c.leave()
	var counted *census
	if workers {
		counted = f.census()
		defer f.remember(counted)
	}
	for i := range all {
		if err := all[i].measure(c, counted); err != nil {
			return nil, err
		}
	}
	return all, nil
}

// census returns a census that knows the last CLIENT LIST, if that is recent. The command asks
// all nodes, waits for those that are down, and can have a large reply.
func (f *Finder) census() *census {
	if last := f.clients.Load(); last != nil && time.Since(last.read) < minRemembered {
		return &census{clients: last}
	}
	return &census{}
}

func (f *Finder) remember(k *census) {
	if k.clients != nil && (k.clients.err == nil || replied(k.clients.err)) {
		f.clients.Store(k.clients)
	}
}

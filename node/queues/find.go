package queues

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"time"
)

// A Finder finds the queues of a server. It asks the server's Catalog. If there is none, as in Redis, it scans all
// keys and remembers the names for a while. It may be used by many goroutines, but only for one user.
type Finder struct {
	looking sync.Mutex // guards the next four
	scan    scan       // one that has run out of time goes on at the next call
	index   *index
	next    time.Time // when to scan again
	failed  error     // of the last scan

	stale   atomic.Bool
	clients atomic.Pointer[clientList]
}

// How long a Finder remembers, and how much longer than it took to find them.
const (
	minRemembered = 10 * time.Second
	patience      = 50
)

// maxListed is the most queues in one Listing.
const maxListed = 2500

// A ListQuery asks for a page of queues.
type ListQuery struct {
	Search string // part of the library and the name, in any case
	Cursor string // the previous page's Next, or "" for the first page
	Count  int    // 2500 by default, and at most
	DB     *int   // nil for all
}

func (q ListQuery) check() error {
	if _, ok := parseID(q.Cursor); !ok && q.Cursor != "" {
		return errorf(ErrInvalid, "invalid cursor: use the one that the previous page returned")
	}
	if q.DB != nil && (*q.DB < 0 || *q.DB >= maxDatabases) {
		return errorf(ErrInvalid, "there is no database %d", *q.DB)
	}
	if q.Count < 0 {
		return errorf(ErrInvalid, "the count cannot be negative")
	}
	return nil
}

// A Listing has queues of all databases.
type Listing struct {
	Queues []Queue `json:"queues"`         // by library, database and name
	Next   string  `json:"next,omitempty"` // "" after the last page
	Cut    string  `json:"cut,omitempty"`  // says which queues are left out, if there are too many
}

// Page returns some queues, with their numbers.
func (f *Finder) Page(ctx context.Context, conn Conn, query ListQuery) (Listing, error) {
	if err := query.check(); err != nil {
		return Listing{}, err
	}
	c := &client{ctx: ctx, Conn: conn}
	defer c.leave()
	if query.DB != nil { // a user who may not select it would get an empty list
		c.db = *query.DB
	}
	if err := c.selectDB(); err != nil {
		return Listing{}, err
	}
	found, err := f.ask(c, question{ListQuery: query})
	if err != nil {
		return Listing{}, err
	}
	if found.next != "" && query.Count == 0 { // the caller may know nothing of pages
		found.cut = fmt.Sprintf("The list is truncated: it has only %d queues.", maxListed)
	}
	all, known := found.queues(), f.census()
	defer f.remember(known)
	return Listing{Queues: all, Next: found.next, Cut: found.cut}, measureAll(c, all, known)
}

// List returns the first Page.
func (f *Finder) List(ctx context.Context, do Do) (Listing, error) {
	return f.Page(ctx, Conn{Do: do}, ListQuery{})
}

// Find returns the queues of List.
func (f *Finder) Find(ctx context.Context, do Do) ([]Queue, error) {
	all, err := f.List(ctx, do)
	return all.Queues, err
}

// Forget makes the next call look for queues again.
func (f *Finder) Forget() { f.stale.Store(true) }

func (f *Finder) ask(c *client, q question) (answer, error) {
	for {
		v, err := c.call(append([]any{"QUEUE", "LIST"}, q.options()...)...)
		reply, isList := v.([]any)
		if found, ok := decodeAnswer(reply); ok || failed(err) {
			return found, err
		}
		if !isList || len(reply) > 0 { // otherwise the node is still scanning
			return f.askOwn(c, q)
		}
	}
}

// askOwn scans all keys, unless that was done lately.
func (f *Finder) askOwn(c *client, q question) (answer, error) {
	f.looking.Lock()
	defer f.looking.Unlock()
	if began := time.Now(); f.stale.Swap(false) || !began.Before(f.next) {
		if f.index == nil || f.scan.done() || f.failed != nil {
			f.index, f.scan, f.failed = newIndex(), scan{}, nil
		}
		for v := f.index.visit(c); !f.scan.done() && f.failed == nil; {
			f.failed = f.scan.step(v)
		}
		if err := c.ctx.Err(); err != nil && f.failed != nil {
			f.failed, f.next = nil, began
			return answer{}, err
		}
		pause := patience * time.Since(began)
		if f.failed == nil {
			pause = max(pause, minRemembered)
		}
		f.next = time.Now().Add(pause)
	}
	if f.failed != nil {
		return answer{}, f.failed
	}
	v := f.index.visit(c)
	found := v.answer(q)
	return found, v.err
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

package queues

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/trivetdb/trivet/node/queues/internal/catalog"
	"github.com/trivetdb/trivet/node/queues/internal/message"
	"github.com/trivetdb/trivet/node/queues/internal/model"
	"github.com/trivetdb/trivet/node/queues/internal/wire"
)

// A Finder finds the queues of a server, and counts their jobs. It may be used by many goroutines, but only for one user.
type Finder struct {
	catalog.Client
	clients atomic.Pointer[model.ClientList]
}

// A Listing has queues of all databases.
type Listing struct {
	Queues []Queue `json:"queues"`         // by library, database and name
	Next   string  `json:"next,omitempty"` // "" after the last page
	Cut    string  `json:"cut,omitempty"`  // says which queues are left out, if there are too many
}

// Page returns some queues, with their numbers.
func (f *Finder) Page(ctx context.Context, conn Conn, query ListQuery) (Listing, error) {
	if err := query.Check(); err != nil {
		return Listing{}, err
	}
	c := &wire.Client{Context: ctx, Conn: conn}
	defer c.Leave()
	if query.DB != nil { // a user who may not select it would get an empty list
		c.DB = *query.DB
	}
	switch err := c.SelectDB(); {
	case err != nil && !wire.Fatal(err) && !wire.Denied(err):
		return Listing{}, message.Errorf(ErrInvalid, "there is no database %d", c.DB)
	case err != nil:
		return Listing{}, err
	}
	found, err := f.Ask(c, catalog.Question{ListQuery: query})
	if err != nil {
		return Listing{}, err
	}
	if found.Next != "" && query.Count == 0 { // the caller may know nothing of pages
		found.Cut = fmt.Sprintf("The list is truncated: it has only %d queues.", catalog.MaxListed)
	}
	all, known := found.Queues(), f.clientList()
	defer f.remember(known)
	return Listing{Queues: all, Next: found.Next, Cut: found.Cut}, measureAll(c, all, known)
}

// ClientList returns the last CLIENT LIST, if that is recent. The command asks all nodes, waits for those that are down,
// and can have a large reply.
func (f *Finder) clientList() *model.ClientList {
	if last := f.clients.Load(); last != nil && time.Since(last.Read) < catalog.MinRemembered {
		return last
	}
	return &model.ClientList{}
}

func (f *Finder) remember(l *model.ClientList) {
	if !l.Read.IsZero() && (l.Err == nil || wire.Replied(l.Err)) {
		f.clients.Store(l)
	}
}

// CheckDatabase is for a queue that was not found in a database that nobody has named. It returns an error that wraps
// ErrNotFound if the user can see a queue with that key or name in another one.
func (f *Finder) CheckDatabase(ctx context.Context, do Do, missingIn int, key string) error {
	c := &wire.Client{Context: ctx, Conn: Conn{Do: do}}
	defer c.Leave()
	found, err := f.Ask(c, catalog.Anywhere(key))
	if wire.Fatal(err) {
		return err
	}
	all := found.Queues()
	for _, q := range all {
		if q.DB != missingIn && len(catalog.Matching(all, q.DB, "", key)) > 0 {
			return message.Errorf(ErrNotFound, "database %d has no queue %s, but database %d has: add db=%[3]d, or db=%[1]d to count an empty queue", missingIn, message.Printable(key), q.DB)
		}
	}
	return nil
}

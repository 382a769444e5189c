package queues

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/trivetdb/trivet/node/queues/internal/catalog"
	"github.com/trivetdb/trivet/node/queues/internal/libraries"
	"github.com/trivetdb/trivet/node/queues/internal/libraries/plain"
	"github.com/trivetdb/trivet/node/queues/internal/message"
	"github.com/trivetdb/trivet/node/queues/internal/wire"
)

// one runs find on the queues that a question finds, and measures the queue that it returns.
func (f *Finder) one(ctx context.Context, do Do, ask catalog.Question, find func(c *wire.Client, known []Queue) (Queue, error)) (Queue, error) {
	c := &wire.Client{Context: ctx, Conn: Conn{Do: do}, DB: ask.InDB}
	defer c.Leave()
	if err := c.SelectDB(); err != nil {
		return Queue{}, err
	}
	found, err := f.Ask(c, ask)
	if err != nil {
		return Queue{}, err
	}
	q, err := find(c, found.Queues())
	if err != nil {
		return Queue{}, err
	}
	known := f.clientList()
	defer f.remember(known)
	err = measure(&q, c, known)
	return q, err
}

// Of returns the queue whose jobs wait at a key, with its numbers. A key that is no known
// queue's is a plain list or stream, which may be empty. The key may also be a queue's name.
func (f *Finder) Of(ctx context.Context, do Do, db int, key string) (Queue, error) {
	return f.one(ctx, do, catalog.About(db, key), func(c *wire.Client, known []Queue) (Queue, error) {
		if i := slices.IndexFunc(known, func(q Queue) bool { return q.DB == db && q.Key == key }); i >= 0 {
			return known[i], nil
		}
		if found := catalog.Matching(known, db, "", key); len(found) > 0 {
			return catalog.Only(found, key)
		}
		q, _, err := unlisted(c, known, db, key)
		q.Missing = q.Absent
		return q, err
	})
}

// ByID returns the queue with an ID. A list or stream that has been emptied is still found.
func (f *Finder) ByID(ctx context.Context, do Do, id string) (Queue, error) {
	e, ok := libraries.ParseID(id)
	if !ok {
		return Queue{}, message.Errorf(ErrNotFound, "there is no such queue")
	}
	db, library, name := e.DB, e.Lib.Name, e.Name
	return f.one(ctx, do, catalog.About(db, name), func(c *wire.Client, known []Queue) (Queue, error) {
		if i := slices.IndexFunc(known, func(q Queue) bool { return q.ID == id }); i >= 0 {
			return known[i], nil
		}
		if library != plain.List.Name && library != plain.Stream.Name && library != Leases {
			return Queue{}, message.Errorf(ErrNotFound, "%s has no queue called %s", message.Printable(library), message.Printable(name))
		}
		if i := slices.IndexFunc(known, func(q Queue) bool { return q.DB == db && q.Key == name && !q.Plain() }); i >= 0 {
			return known[i], nil
		}
		q, _, err := unlisted(c, known, db, name)
		if library == Leases && q.ReadOnly == "" {
			q = plain.Leased.Make(db, name)
		}
		return q, err
	})
}

// Lookup returns the queue with a name or key. Library may be empty unless several libraries
// use the name. If there is no such queue, the error suggests similar names.
func (f *Finder) Lookup(ctx context.Context, do Do, db int, library, name string) (Queue, error) {
	if library != "" && !slices.Contains(libraries.Names(), library) {
		return Queue{}, message.Errorf(ErrInvalid, "no library is called %s; use one of %s", message.Printable(library), strings.Join(libraries.Names(), ", "))
	}
	return f.one(ctx, do, catalog.Like(db, name), func(c *wire.Client, known []Queue) (Queue, error) {
		if found := catalog.Matching(known, db, library, name); len(found) > 0 {
			return catalog.Only(found, name)
		}
		q, kind, err := unlisted(c, known, db, name)
		if err != nil {
			return q, err
		}
		// The node forgets that a list is used with leases, but its dead jobs stay.
		if dead, _ := c.Text("TYPE", name+plain.DeadSuffix); library == Leases && q.ReadOnly == "" && (kind == "list" || dead == "list") ||
			library == "" && kind == "none" && dead == "list" && q.ReadOnly == "" {
			return plain.Leased.Make(db, name), nil
		}
		for _, l := range libraries.Known {
			if l.Idle == nil || !q.Absent || cmp.Or(library, l.Name) != l.Name {
				continue
			}
			if local, found := l.Idle(c, name, library != ""); found {
				return l.Make(db, local), nil
			}
		}
		switch {
		case q.Absent || library != "" && library != q.Library:
			return q, message.Errorf(ErrNotFound, "no queue is called %s%s", message.Printable(name), catalog.Suggest(known, db, name))
		case kind != "none" && kind != "list" && kind != "stream":
			return q, message.Errorf(ErrInvalid, "%s is a %s, not a queue", message.Printable(name), message.TypeName(kind))
		}
		return q, nil
	})
}

// unlisted returns a key as a plain list or stream, and the key's type.
func unlisted(c *wire.Client, known []Queue, db int, key string) (Queue, string, error) {
	c.DB = db
	kind, err := c.Text("TYPE", key)
	if wire.DeniedDatabase(err) {
		return Queue{}, "", fmt.Errorf("%w%s", err, catalog.Suggest(known, db, key))
	}
	if err != nil && !wire.Denied(err) {
		return Queue{}, "", err
	}
	if err != nil { // whatever is done with it next reports that
		return plain.List.Make(db, key), "list", nil
	}
	owners := libraries.OwnersOf(db, known)
	q := owners.Plain(kind, db, key)
	if owner := owners.Of(key); owner != nil && owner.IDs {
		q.ReadOnly = fmt.Sprintf("%s is read-only: it is part of a queue of %s", message.Printable(key), owner.Name)
	}
	if kind == "none" && !q.Places[Waiting][0].Newest {
		flow, _ := c.Call("QUEUE", "INFO", key) // the node remembers a list that was emptied
		q.Absent = flow == nil
	}
	return q, kind, nil
}

package queues

import (
	"context"
	"slices"
	"strings"

	"github.com/trivetdb/trivet/node/queues/internal/catalog"
	"github.com/trivetdb/trivet/node/queues/internal/libraries"
	"github.com/trivetdb/trivet/node/queues/internal/message"
	"github.com/trivetdb/trivet/node/queues/internal/model"
	"github.com/trivetdb/trivet/node/queues/internal/wire"
)

// Destination returns the queue that Move puts jobs into. If several libraries use the name and
// none is given, the one that the jobs come from is meant. A new queue gets the layout of that library.
func (f *Finder) Destination(ctx context.Context, do Do, from *Queue, library, name string) (Queue, error) {
	if name == "" || name == All {
		return Queue{}, message.Errorf(ErrInvalid, "jobs cannot be moved to %s, which does not stand for one queue; name one of them", message.Printable(name))
	}
	return f.one(ctx, do, catalog.Like(from.DB, name), func(c *wire.Client, known []Queue) (Queue, error) {
		found := catalog.Matching(known, from.DB, library, name)
		if own := catalog.Matching(found, from.DB, from.Library, name); len(own) > 0 {
			found = own
		}
		if len(found) > 0 {
			return catalog.Only(found, name)
		}
		q, err := newDestination(c, known, from, name)
		if err == nil && library != "" && library != q.Library && !q.Plain() {
			err = message.Errorf(ErrNotFound, "%s has no queue called %s", message.Printable(library), message.Printable(name))
		}
		if full := from.NameBeside(name); err == nil && q.Absent && q.Plain() && len(catalog.Matching(known, from.DB, from.Library, full)) > 0 {
			err = message.Errorf(ErrNotFound, "no worker of %s would read %s; its queue of that name is %s", from.Library, message.Printable(name), message.Printable(full))
		}
		if q.Absent {
			q.Hint = catalog.Suggest(slices.DeleteFunc(slices.Clone(known), func(q Queue) bool { return q.ID == from.ID || q.DB != from.DB }), from.DB, name)
		}
		return q, err
	})
}

// newDestination returns a queue that discovery has not found.
func newDestination(c *wire.Client, known []Queue, from *Queue, name string) (Queue, error) {
	plain, kind, err := unlisted(c, known, from.DB, name)
	switch {
	case err != nil:
		return plain, err
	case kind != "none" && kind != "list" && kind != "stream":
		return plain, message.Errorf(ErrInvalid, "%s is a %s, not a queue", message.Printable(name), message.TypeName(kind))
	case plain.ReadOnly != "":
		return plain, nil
	}
	for i, q := range known { // a new queue goes into the longest namespace that its name begins with
		if q.Lib == from.Lib && q.DB == from.DB && q.Key != "" && q.Namespace != "" && strings.HasPrefix(name, q.Namespace) &&
			(len(q.Namespace) > len(from.Namespace) || !strings.HasPrefix(name, from.Namespace)) {
			from = &known[i]
		}
	}
	if kind == "none" && from.Lib.Format != nil { // a list that had the name once is no reason to change the layout
		plain.Absent = true
	}
	e := layoutFor(c, from, &plain)
	if e.Lib == nil {
		return plain, nil
	}
	if sibling := e.Lib.Format.Sibling; sibling != nil && kind == "none" {
		var ok bool
		if e, ok = sibling(from, e); !ok {
			return plain, message.Errorf(ErrInvalid, "%s cannot have a queue called %s; choose another name", e.Lib.Name, message.Printable(name))
		}
	}
	q := e.Queue()
	if i := slices.IndexFunc(known, func(k Queue) bool { return k.ID == q.ID }); i >= 0 {
		return known[i], nil
	}
	key, kind, err := unlisted(c, known, q.DB, q.Key)
	q.Absent, q.Unlisted = key.Absent || kind == "none" && q.Lib.Format.Registration != nil, true
	return q, err
}

// layoutFor returns the queue that an unlisted key belongs to, or the zero value for a plain list or stream.
func layoutFor(c *wire.Client, from, plain *Queue) model.Entry {
	source := from.Lib
	for _, l := range libraries.Known {
		if l.Format == nil || l.Format.NameOf == nil {
			continue
		}
		if name, ok := l.Format.NameOf(plain.Key); ok && (!l.Format.CommonKeys || source.Format != nil || libraries.OfFirst(c, from) == l) {
			return model.Entry{Lib: l, DB: from.DB, Name: name, Layout: model.UsualLayout}
		}
	}
	if !plain.Absent || source.Format == nil || !strings.HasPrefix(plain.Key, from.Namespace) || plain.Key == from.Namespace {
		return model.Entry{}
	}
	return model.Entry{Lib: source, DB: from.DB, Name: plain.Key, Layout: model.InNamespace(from.Namespace)}
}

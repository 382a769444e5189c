package queues

import (
	"context"
	"slices"

	"github.com/trivetdb/trivet/node/queues/internal/catalog"
	"github.com/trivetdb/trivet/node/queues/internal/wire"
)

// A KeyOf is a key of a database.
type KeyOf struct {
	DB  int
	Key string
}

// EachFull calls f with each queue that is at its limit, until it returns false. It reads no jobs. The listed queues come
// first, and then those of more keys, which are named by the key.
func EachFull(ctx context.Context, do Do, more []KeyOf, f func(*Queue) bool) error {
	c := &wire.Client{Context: ctx, Conn: Conn{Do: do}}
	defer c.Leave()
	var finder Finder
	for query := (ListQuery{}); ; {
		page, err := finder.Ask(c, catalog.Question{ListQuery: query})
		if err != nil {
			return err
		}
		all := page.Queues()
		for _, q := range all {
			more = slices.DeleteFunc(more, func(k KeyOf) bool { return k == KeyOf{q.DB, q.Key} })
		}
		if page.Next == "" {
			for _, k := range more {
				all = append(all, Queue{DB: k.DB, Name: k.Key, Key: k.Key})
			}
		}
		for _, q := range all {
			c.DB = q.DB
			err := q.MeasureLimit(c)
			if err != nil || q.Limit != nil && q.Limit.Full && !f(&q) {
				return err
			}
		}
		if page.Next == "" {
			return nil
		}
		query.Cursor = page.Next
	}
}

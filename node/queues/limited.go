package queues

import (
	"context"
	"slices"

	"github.com/trivetdb/trivet/node/queues/internal/catalog"
	"github.com/trivetdb/trivet/node/queues/internal/wire"
)

// A Limited is a queue that has a limit, with what counts toward that. A maximum of 0 means any number.
type Limited struct {
	DB              int
	Name            string
	Jobs, MaxJobs   int
	Bytes, MaxBytes int
}

// A KeyOf is a key of a database.
type KeyOf struct {
	DB  int
	Key string
}

// EachLimited calls f with each queue that has a limit, until it returns false. It reads no jobs. The listed queues come
// first, and then those of more keys, which are named by the key.
func EachLimited(ctx context.Context, do Do, more []KeyOf, f func(Limited) bool) error {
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
			l, err := limitOf(&q, c)
			if err != nil || l != nil && !f(*l) {
				return err
			}
		}
		if page.Next == "" {
			return nil
		}
		query.Cursor = page.Next
	}
}

// limitOf returns nil if the queue has no limit.
func limitOf(q *Queue, c *wire.Client) (*Limited, error) {
	c.DB = q.DB
	v, err := c.Call("QUEUE", "LIMIT", q.Key)
	if wire.Fatal(err) {
		return nil, err
	}
	fields := wire.Pairs(v)
	if len(fields) == 0 {
		return nil, nil
	}
	number := func(name string) int {
		n, _ := fields[name].(int64)
		return int(n)
	}
	return &Limited{q.DB, q.Name, number("jobs"), number("max-jobs"), number("bytes"), number("max-bytes")}, nil
}

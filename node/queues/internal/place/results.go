package place

import (
	"cmp"
	"errors"
	"slices"
	"strings"

	"github.com/cespare/xxhash/v2"

	"github.com/trivetdb/trivet/node/queues/internal/wire"
)

// huey and Celery keep no list of the jobs that have ended, only their results. To list a state is to read them all.

// ErrUncounted is the count of a place of results.
var ErrUncounted = errors.New("not counted")

// FromResults marks an element whose text is a stored result. One with no ID only carries a scan's position.
const FromResults holder = "result"

// A ResultStore is a hash of results by ID, or the keys that have a prefix before the ID.
type ResultStore struct {
	DB           int
	Hash, Prefix string
}

func (r ResultStore) Place() Place {
	return Place{{Key: r.Hash, Results: &r, Read: r.read, Count: func(*wire.Client) (int64, error) { return 0, ErrUncounted }}}
}

// Uncounted reports whether a place has results. They follow its other sources.
func (p Place) Uncounted() bool { return len(p) > 0 && p[len(p)-1].Results != nil }

// Listed returns the sources before the results.
func (p Place) Listed() Place {
	for p.Uncounted() {
		p = p[:len(p)-1]
	}
	return p
}

// Get returns an element for each ID. One that has no result has no ID either.
func (r *ResultStore) Get(c *wire.Client, ids ...string) (all []Element, _ error) {
	defer c.Use(r.DB)()
	replies, err := c.CallEach(ids, func(id string) [][]any {
		if r.Hash != "" {
			return [][]any{{"HGET", r.Hash, id}}
		}
		return [][]any{{"GET", r.Prefix + id}}
	})
	for i, reply := range replies {
		if all = append(all, Element{Holder: FromResults}); reply[0] != nil {
			all[i].ID, all[i].Text = ids[i], wire.Text(reply[0])
		}
	}
	return all, err
}

// scan returns a page of IDs.
func (r *ResultStore) scan(c *wire.Client, cursor string) (next string, ids []string, _ error) {
	defer c.Use(r.DB)()
	args := []any{"SCAN", cursor, "MATCH", wire.GlobEscapes.Replace(r.Prefix) + "*", "COUNT", MaxBatch}
	if r.Hash != "" {
		args = []any{"HSCAN", r.Hash, cursor, "COUNT", MaxBatch, "NOVALUES"}
	}
	v, err := c.Call(args...)
	width := 1
	if r.Hash != "" && err != nil && strings.HasPrefix(err.Error(), "ERR syntax error") { // before Redis 7.4
		v, err = c.Call("HSCAN", r.Hash, cursor, "COUNT", ScanCount)
		width = 2
	}
	next, found := wire.Page(v)
	for i := 0; i < len(found); i += width {
		ids = append(ids, strings.TrimPrefix(found[i], r.Prefix))
	}
	if r.Hash != "" && cursor == "0" && next == "0" { // a small hash changes to this order when it gets a long value
		slices.SortFunc(ids, func(a, b string) int { return cmp.Compare(xxhash.Sum64String(a), xxhash.Sum64String(b)) })
	}
	return next, ids, err
}

// read goes on from an anchor with the server's cursor and the last ID of its page that was read.
func (r *ResultStore) read(c *wire.Client, from Position, n int, _ bool) ([]Element, error) {
	cursor, last, within := strings.Cut(from.anchor, " ")
	if cursor == "0" && !within {
		return nil, nil
	}
	cursor = cmp.Or(cursor, "0")
	next, ids, err := r.scan(c, cursor)
	if err != nil || next == "" {
		return nil, err
	}
	ids = ids[slices.Index(ids, last)+1:] // if that is gone, some come twice, but none is missed
	all, err := r.Get(c, ids[:min(n, len(ids))]...)
	for i := range all {
		all[i].After = Position{anchor: cursor + " " + ids[i], Anchored: true}
	}
	if len(all) == len(ids) {
		all = append(all, Element{Holder: FromResults, After: Position{anchor: next, Anchored: true}})
	}
	return all, err
}

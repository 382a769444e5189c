package queues

import (
	"cmp"
	"errors"
	"slices"
	"strings"

	"github.com/cespare/xxhash/v2"
)

// huey and Celery keep no list of the jobs that have ended, only their results. To list a state is to read them all.

// errUncounted is the count of a place of results.
var errUncounted = errors.New("not counted")

// fromResults marks an element whose text is a stored result. One with no ID only carries a scan's position.
const fromResults holder = "result"

// UseResultsIn has the results of a Celery queue read from another database, as with result_backend.
func (q *Queue) UseResultsIn(db int) error {
	if q.library != celery || db < 0 {
		return errorf(ErrInvalid, "only Celery can keep its results in another database, which has a number from 0")
	}
	q.resultsDB = &db
	return nil
}

// useResults has commands go to the database of the results, until the function is called.
func (c *client) useResults() (done func()) {
	db := c.db
	c.db = *cmp.Or(c.queue.resultsDB, &db)
	return func() { c.db = db }
}

// A resultStore is a hash of results by ID, or the keys that have a prefix before the ID.
type resultStore struct{ hash, prefix string }

func (r resultStore) place() place {
	return place{{key: r.hash, results: &r, read: r.read, count: func(*client) (int64, error) { return 0, errUncounted }}}
}

func (p place) uncounted() bool { return len(p) > 0 && p[0].results != nil }

// get returns an element for each ID. One that has no result has no ID either.
func (r resultStore) get(c *client, ids ...string) (all []element, _ error) {
	defer c.useResults()()
	replies, err := c.callEach(ids, func(id string) [][]any {
		if r.hash != "" {
			return [][]any{{"HGET", r.hash, id}}
		}
		return [][]any{{"GET", r.prefix + id}}
	})
	for i, reply := range replies {
		if all = append(all, element{holder: fromResults}); reply[0] != nil {
			all[i].id, all[i].text = ids[i], text(reply[0])
		}
	}
	return all, err
}

var globEscapes = strings.NewReplacer(`\`, `\\`, "*", `\*`, "?", `\?`, "[", `\[`)

// scan returns a page of IDs.
func (r resultStore) scan(c *client, cursor string) (next string, ids []string, _ error) {
	defer c.useResults()()
	args := []any{"SCAN", cursor, "MATCH", globEscapes.Replace(r.prefix) + "*", "COUNT", maxBatch}
	if r.hash != "" {
		args = []any{"HSCAN", r.hash, cursor, "COUNT", maxBatch, "NOVALUES"}
	}
	v, err := c.call(args...)
	width := 1
	if r.hash != "" && err != nil && strings.HasPrefix(err.Error(), "ERR syntax error") { // before Redis 7.4
		v, err = c.call("HSCAN", r.hash, cursor, "COUNT", scanCount)
		width = 2
	}
	next, found := page(v)
	for i := 0; i < len(found); i += width {
		ids = append(ids, strings.TrimPrefix(found[i], r.prefix))
	}
	if r.hash != "" && cursor == "0" && next == "0" { // a small hash changes to this order when it gets a long value
		slices.SortFunc(ids, func(a, b string) int { return cmp.Compare(xxhash.Sum64String(a), xxhash.Sum64String(b)) })
	}
	return next, ids, err
}

// read goes on from an anchor with the server's cursor and the last ID of its page that was read.
func (r resultStore) read(c *client, from position, n int, _ bool) ([]element, error) {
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
	all, err := r.get(c, ids[:min(n, len(ids))]...)
	for i := range all {
		all[i].after = position{anchor: cursor + " " + ids[i], anchored: true}
	}
	if len(all) == len(ids) {
		all = append(all, element{holder: fromResults, after: position{anchor: next, anchored: true}})
	}
	return all, err
}

// result returns the element and the job that an ID has in a place of results. The job's State is "" if there is none.
func (q *Queue) result(c *client, p place, id string) (element, Job, error) {
	for i, s := range p {
		found, err := s.results.get(c, id)
		if err != nil {
			return element{}, Job{}, err
		}
		if found[0].after.source = i; found[0].id == "" {
			continue
		}
		if _, err := q.library.outcome(c, found[0]); err != nil {
			return element{}, Job{}, err
		}
		jobs, err := q.decodeAll(c, "", found, true)
		if err != nil {
			return element{}, Job{}, err
		}
		return found[0], jobs[0], nil
	}
	return element{}, Job{}, nil
}

// decodeResult gives a job the state that its result has, or none if that cannot be read.
func decodeResult(c *client, e element, j *Job) {
	if j.State = ""; e.id == "" {
		return
	}
	if found, _ := c.queue.library.outcome(c, e); found != nil {
		*j = *found
		j.ID, j.Ref, j.Stack = e.id, e.id, j.Stack[max(len(j.Stack)-maxStack, 0):]
	}
}

// belongs reports whether a job that was read from the place of a state is to be listed there.
func belongs(e element, j *Job, s State) bool {
	return e.holder != fromResults || j.State == s && !j.unlisted
}

// Uncounted reports whether the jobs of a state are found among results, and so have no count and no order.
func (q *Queue) Uncounted(s State) bool { return q.places[s].uncounted() }

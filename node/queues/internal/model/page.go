package model

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"github.com/trivetdb/trivet/node/queues/internal/message"
	"github.com/trivetdb/trivet/node/queues/internal/place"
	"github.com/trivetdb/trivet/node/queues/internal/wire"
)

// A Query asks for a page of jobs.
type Query struct {
	State State
	Filter
	Cursor string // the previous page's Next, or "" for the first page
	Offset int64  // jobs to skip if there is no cursor, counted without the filter
	Count  int    // 20 by default, and at most 1000
}

// A Page has some jobs of one state: failed jobs newest first, and others in the order they run.
type Page struct {
	Jobs    []Job  `json:"jobs"`
	Next    string `json:"next"`    // "" after the last page. Earlier pages can be short or empty
	Total   int64  `json:"total"`   // jobs in the state, without the filter; -1 for the results of huey and Celery, and for one queue's part of Sidekiq's sets
	Scanned int64  `json:"scanned"` // jobs that this call has looked at
}

// The most that one call of Page or Errors reads.
const (
	MaxScanned      = 5000
	MaxScannedBytes = 32 << 20
)

// Page returns jobs of a queue that a Finder has found.
func (q *Queue) Page(ctx context.Context, conn wire.Conn, query Query) (Page, error) {
	if query.Count < 0 || query.Offset < 0 {
		return Page{}, message.Errorf(message.ErrInvalid, "the count and the offset cannot be negative")
	}
	c := q.Open(ctx, conn)
	defer c.Leave()
	w, total, err := q.walk(c, query.State, query.Cursor)
	if total < 0 && query.Cursor == "" && query.Offset > 0 {
		err = message.Errorf(message.ErrInvalid, "these jobs are not counted, so use a cursor in place of an offset")
	} else if err == nil && query.Cursor == "" && query.Offset > 0 {
		err = w.Skip(query.Offset)
	}
	if err != nil {
		return Page{}, err
	}
	page, count := Page{Jobs: []Job{}, Total: total}, min(cmp.Or(query.Count, 20), place.MaxBatch)

	// A whole ID is found at once, however far along its job is.
	direct := query.Search != "" && query.Group == "" && query.Offset == 0 && q.findsByID(query.State)
	if direct && query.Cursor == "" {
		found, err := w.Place.Find(c, query.Search)
		if err == nil {
			page.Jobs, err = q.DecodeAll(c, query.State, found, false)
		}
		if err != nil {
			return Page{}, err
		}
		for i, e := range found {
			q.markRefused(e, &page.Jobs[i])
		}
	}
	batch := count + 1 // one more tells whether there is a next page
	if query.Filter != (Filter{}) || total < 0 {
		batch = place.MaxBatch
	}
	page.Next, page.Scanned, err = q.scan(w, query.State, batch, func(e place.Element, j *Job) bool {
		if len(page.Jobs) == count {
			return false
		}
		if query.Matches(e, j) && !(direct && e.Text == query.Search) {
			j.Stored = ""
			q.markRefused(e, j)
			page.Jobs = append(page.Jobs, *j)
		}
		return true
	})
	return page, err
}

// walk returns a walker over the jobs of a state, and their number.
func (q *Queue) walk(c *wire.Client, s State, cursor string) (*place.Walker, int64, error) {
	if err := q.Lists(s); err != nil && !q.sifts(s) {
		return nil, 0, err
	}
	from, err := place.ParseCursor(cursor)
	if err != nil {
		return nil, 0, err
	}
	if q.sifts(s) {
		return &place.Walker{C: c, Place: q.Shared[s], At: from}, -1, nil
	}
	total, err := q.Places[s].Count(c)
	if err == place.ErrUncounted {
		total, err = -1, nil
	}
	return &place.Walker{C: c, Place: q.Places[s], At: from}, total, err
}

// sifts reports whether a list has to pick the queue's jobs from those of all queues.
func (q *Queue) sifts(s State) bool {
	return q.Shares(s) && !slices.Contains(q.States, s)
}

// Lists returns an error unless the jobs of a state can be listed.
func (q *Queue) Lists(s State) error {
	if _, err := ParseState(string(s)); err != nil {
		return message.Errorf(message.ErrInvalid, "%v", err)
	}
	switch {
	case q.Lib == nil:
		return message.Errorf(message.ErrInvalid, "the queue is not one that a Finder has returned")
	case slices.Contains(q.States, s):
		return nil
	case q.Shared[s] != nil:
		return message.Errorf(message.ErrUnsupported, "%s keeps the %s jobs of all its queues together; they are in the queue called %s", q.Library, s, message.Printable(q.Namespace+All))
	case q.IsAll() && s == Waiting:
		return message.Errorf(message.ErrUnsupported, "%s has no waiting jobs; they are in the other queues of %s", message.Printable(q.Name), q.Library)
	}
	return message.Errorf(message.ErrUnsupported, "the %s jobs of %s cannot be listed: %s", s, message.Printable(q.Name), q.whyNotListed())
}

func (q *Queue) whyNotListed() string {
	if q.Plain() {
		return "a plain " + q.Library + " does not record them"
	}
	return q.Library + " does not record them in its queues"
}

// scan passes jobs to accept until it declines one, the walk ends, or a call's share of work is
// done. It returns the cursor of the first job that was not accepted.
func (q *Queue) scan(w *place.Walker, s State, batch int, accept func(place.Element, *Job) bool) (next string, scanned int64, _ error) {
	at, began := w.At, time.Now()
	for scanned < MaxScanned && (!w.Place.Uncounted() || time.Since(began) < time.Second) && w.C.Received < MaxScannedBytes {
		found, err := w.Next(batch)
		if err != nil || len(found) == 0 {
			return "", scanned, err
		}
		jobs, err := q.DecodeAll(w.C, s, found, false)
		if err != nil {
			return "", scanned, err
		}
		for i, e := range found {
			own := !q.sifts(s) || q.Lib.QueueOf(q.Entry, e.Text) == q.Local()
			if own && Belongs(e, &jobs[i], s) && !accept(e, &jobs[i]) {
				return at.Cursor(), scanned, nil
			}
			at = e.After
			scanned++
		}
		if batch < place.MaxBatch {
			batch = max(batch-len(found), 1)
		}
	}
	return at.Cursor(), scanned, nil
}

// NextAt returns the time of the first waiting job, or 0 if that is not known.
func (q *Queue) NextAt(c *wire.Client) float64 {
	w := place.Walker{C: c, Place: q.Places[Waiting]}
	found, _ := w.Next(1) // it may be too large, or hidden
	jobs, _ := q.DecodeAll(c, Waiting, found, false)
	if len(jobs) == 0 {
		return 0
	}
	return jobs[0].At
}

// Shares reports whether a queue's jobs of a state are among those of other queues, and can be told from them.
func (q *Queue) Shares(s State) bool {
	return q.Lib != nil && q.Key != "" && q.Shared[s] != nil && q.Lib.QueueOf != nil
}

func (q *Queue) KeptApart() error {
	return message.Errorf(message.ErrUnsupported, "%s keeps the jobs of %s apart from the queue, which has only their IDs: use its own tools", q.Library, message.Printable(q.Name))
}

// findsByID reports whether the elements of a state are the IDs of its jobs, so that the server
// can look one up.
func (q *Queue) findsByID(s State) bool {
	l := q.Lib
	return l.IDs && !l.HidesIDs && l.Script != "" && s != Running
}

// SelectNamed passes the jobs with these refs or IDs to take, and returns the names that it has
// not found.
func (q *Queue) SelectNamed(c *wire.Client, s State, p place.Place, names []string, take func(place.Element)) (missing []string, _ error) {
	refs, ids := map[place.Ref]int{}, map[string]bool{}
	for _, name := range names {
		if r, ok := place.ParseRef(name); ok {
			refs[r]++
		} else {
			ids[name] = true
		}
	}
	if err := q.selectIDs(c, s, p, names, ids, take); err != nil {
		return nil, err
	}
	for i := range p {
		if err := place.SelectRefs(c, p[:i+1], refs, take); err != nil {
			return nil, err
		}
	}
	for _, name := range names {
		if r, ok := place.ParseRef(name); (ok && refs[r] > 0 || ids[name]) && !slices.Contains(missing, name) {
			missing = append(missing, name)
		}
	}
	return missing, nil
}

// selectIDs removes from ids those that it finds.
func (q *Queue) selectIDs(c *wire.Client, s State, p place.Place, order []string, ids map[string]bool, take func(place.Element)) error {
	if p.Uncounted() {
		if err := q.selectIDs(c, s, p.Listed(), order, ids, take); err != nil {
			return err
		}
		for _, id := range order {
			if !ids[id] {
				continue
			}
			if e, j, err := q.result(c, p, id); err != nil {
				return err
			} else if j.State == s {
				take(e)
				delete(ids, id)
			}
		}
		return nil
	}
	if q.findsByID(s) {
		for _, id := range order {
			if !ids[id] {
				continue
			}
			found, err := p.Find(c, id)
			if err != nil {
				return err
			}
			for _, e := range found {
				take(e)
				delete(ids, id)
			}
		}
		return nil
	}
	for w := (place.Walker{C: c, Place: p}); len(ids) > 0; {
		found, err := w.Next(place.MaxBatch)
		if err != nil || len(found) == 0 {
			return err
		}
		if len(ids) <= fewIDs && !q.Lib.HidesIDs { // looking at the text is much cheaper than decoding it
			found = slices.DeleteFunc(found, func(e place.Element) bool { return !mentions(e, ids) })
		}
		jobs, err := q.DecodeAll(c, s, found, true)
		if err != nil {
			return err
		}
		for i, j := range jobs {
			if j.ID != "" && ids[j.ID] {
				take(found[i])
				delete(ids, j.ID)
			}
		}
	}
	return nil
}

const fewIDs = 20

func mentions(e place.Element, ids map[string]bool) bool {
	for id := range ids {
		if e.ID == id || strings.Contains(e.Text, id) {
			return true
		}
	}
	return false
}

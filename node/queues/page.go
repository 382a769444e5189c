package queues

import (
	"cmp"
	"context"
	"encoding/json"
	"math"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/trivetdb/trivet/node/queues/internal/pickle"
)

// A Filter selects jobs. The zero value selects all.
type Filter struct {
	// Search is part of the ID, name or error, in any case. A job that has no name is also found
	// by its stored text.
	Search string `json:"search,omitempty"`
	Data   bool   `json:"in_data,omitempty"` // Search may also be part of the data or the result
	Group  string `json:"group,omitempty"`   // an [ErrorGroup]'s ID
	Due    bool   `json:"due,omitempty"`     // only jobs whose time has come, by this machine's clock
}

func (f Filter) matches(e element, j *Job) bool {
	if f.Due && (j.At == 0 || j.At-j.doubt > float64(time.Now().UnixMilli())/1000) {
		return false
	}
	if f.Group != "" && f.Group != groupID(errorPattern(j.Error)) {
		return false
	}
	search := strings.ToLower(f.Search)
	has := func(s string) bool { return strings.Contains(strings.ToLower(s), search) }
	return has(j.ID) || has(j.Name) || has(j.Error) || j.Name == "" && has(e.text) || f.Data && inData(e, j, search)
}

// uuidStart matches a search that Celery would store without its hyphens.
var uuidStart = regexp.MustCompile(`^[0-9a-f]{8}-[0-9a-f]{4}[0-9a-f-]*$`)

// inData looks for a text in lower case in a job's data and result.
func inData(e element, j *Job, search string) bool {
	isUUID := uuidStart.MatchString(search)
	has := func(s string) bool {
		s = strings.ToLower(s)
		return strings.Contains(s, search) || isUUID && strings.Contains(s, strings.ReplaceAll(search, "-", ""))
	}
	if found := inJSON(j.Data, has) || inJSON(j.Result, has); found || j.Data != nil {
		return found
	}
	stored := unpack(cmp.Or(j.stored, e.text), maxSearched)
	return has(j.Raw) || has(stored) || pickle.HasNumber(stored, has)
}

// maxSearched is how many bytes of a job are decompressed for a search.
const maxSearched = 4 << 20

// inJSON reports whether a JSON text has something, as it is written or in one of its strings.
func inJSON(text json.RawMessage, has func(string) bool) bool {
	if found := has(string(text)); found || !slices.Contains(text, '\\') {
		return found
	}
	d := json.NewDecoder(strings.NewReader(string(text)))
	for d.UseNumber(); ; {
		token, err := d.Token()
		if s, _ := token.(string); err != nil || has(s) {
			return err == nil
		}
	}
}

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
	maxScanned      = 5000
	maxScannedBytes = 32 << 20
)

// Page returns jobs of a queue that a Finder has found.
func (q *Queue) Page(ctx context.Context, conn Conn, query Query) (Page, error) {
	if query.Count < 0 || query.Offset < 0 {
		return Page{}, errorf(ErrInvalid, "the count and the offset cannot be negative")
	}
	c := q.open(ctx, conn)
	defer c.leave()
	w, total, err := q.walk(c, query.State, query.Cursor)
	if total < 0 && query.Cursor == "" && query.Offset > 0 {
		err = errorf(ErrInvalid, "these jobs are not counted, so use a cursor in place of an offset")
	} else if err == nil && query.Cursor == "" && query.Offset > 0 {
		err = w.skip(query.Offset)
	}
	if err != nil {
		return Page{}, err
	}
	page, count := Page{Jobs: []Job{}, Total: total}, min(cmp.Or(query.Count, 20), maxBatch)

	// A whole ID is found at once, however far along its job is.
	direct := query.Search != "" && query.Group == "" && query.Offset == 0 && q.findsByID(query.State)
	if direct && query.Cursor == "" {
		found, err := w.place.find(c, query.Search)
		if err == nil {
			page.Jobs, err = q.decodeAll(c, query.State, found, false)
		}
		if err != nil {
			return Page{}, err
		}
	}
	batch := count + 1 // one more tells whether there is a next page
	if query.Filter != (Filter{}) || total < 0 {
		batch = maxBatch
	}
	page.Next, page.Scanned, err = q.scan(w, query.State, batch, func(e element, j *Job) bool {
		if len(page.Jobs) == count {
			return false
		}
		if query.matches(e, j) && !(direct && e.text == query.Search) {
			j.stored = ""
			page.Jobs = append(page.Jobs, *j)
		}
		return true
	})
	return page, err
}

// walk returns a walker over the jobs of a state, and their number.
func (q *Queue) walk(c *client, s State, cursor string) (*walker, int64, error) {
	if err := q.lists(s); err != nil && !q.sifts(s) {
		return nil, 0, err
	}
	from, err := parseCursor(cursor)
	if err != nil {
		return nil, 0, err
	}
	if q.sifts(s) {
		return &walker{c: c, place: q.shared[s], at: from}, -1, nil
	}
	total, err := q.places[s].count(c)
	if err == errUncounted {
		total, err = -1, nil
	}
	return &walker{c: c, place: q.places[s], at: from}, total, err
}

// sifts reports whether a list has to pick the queue's jobs from those of all queues.
func (q *Queue) sifts(s State) bool {
	return s != Running && q.shares(s) && !slices.Contains(q.States, s)
}

// lists returns an error unless the jobs of a state can be listed.
func (q *Queue) lists(s State) error {
	if _, err := ParseState(string(s)); err != nil {
		return errorf(ErrInvalid, "%v", err)
	}
	switch {
	case q.library == nil:
		return errorf(ErrInvalid, "the queue is not one that a Finder has returned")
	case slices.Contains(q.States, s):
		return nil
	case q.shared[s] != nil:
		return errorf(ErrUnsupported, "%s keeps the %s jobs of all its queues together; they are in the queue called %s", q.Library, s, printable(q.namespace+All))
	case q.isAll() && s == Waiting:
		return errorf(ErrUnsupported, "%s has no waiting jobs; they are in the other queues of %s", printable(q.Name), q.Library)
	}
	return errorf(ErrUnsupported, "the %s jobs of %s cannot be listed: %s", s, printable(q.Name), q.whyNotListed())
}

func (q *Queue) whyNotListed() string {
	if q.unknown() {
		return "a plain " + q.Library + " does not record them"
	}
	return q.Library + " does not record them in its queues"
}

// scan passes jobs to accept until it declines one, the walk ends, or a call's share of work is
// done. It returns the cursor of the first job that was not accepted.
func (q *Queue) scan(w *walker, s State, batch int, accept func(element, *Job) bool) (next string, scanned int64, _ error) {
	at, began := w.at, time.Now()
	for scanned < maxScanned && (!w.place.uncounted() || time.Since(began) < time.Second) && w.c.received < maxScannedBytes {
		found, err := w.next(batch)
		if err != nil || len(found) == 0 {
			return "", scanned, err
		}
		jobs, err := q.decodeAll(w.c, s, found, false)
		if err != nil {
			return "", scanned, err
		}
		for i, e := range found {
			own := !q.sifts(s) || q.library.queueOf(e.text) == q.local()
			if own && belongs(e, &jobs[i], s) && !accept(e, &jobs[i]) {
				return at.cursor(), scanned, nil
			}
			at = e.after
			scanned++
		}
		if batch < maxBatch {
			batch = max(batch-len(found), 1)
		}
	}
	return at.cursor(), scanned, nil
}

// decodeAll reads the jobs that elements stand for. Unless strict is set, a job that the user
// may not read is returned with what its element tells.
func (q *Queue) decodeAll(c *client, s State, found []element, strict bool) ([]Job, error) {
	c.queue, c.failure = q, nil
	if reads := q.library.reads; reads != nil {
		var commands [][]any
		for _, e := range found {
			commands = append(commands, reads(q, e)...)
		}
		if err := c.prefetch(commands); err != nil {
			return nil, err
		}
		defer c.forget()
	}
	jobs := make([]Job, len(found))
	for i, e := range found {
		j := &jobs[i]
		*j = Job{State: s, ID: e.id, Raw: e.text, Ref: refOf(e).String()}
		if e.holder == fromResults {
			decodeSafely(decodeResult, c, e, j)
		} else {
			decodeSafely(q.library.decode, c, e, j)
		}
		if err := c.failure; err != nil && (!replied(err) || strict && denied(err)) {
			return nil, err
		}
		// The clones let go of a large job's text.
		j.Raw, j.Error = strings.Clone(j.Raw[:min(len(j.Raw), MaxRaw)]), j.Error[:min(len(j.Error), maxStack)]
		j.Stack = strings.Clone(j.Stack[:min(len(j.Stack), maxStack)])
		for _, t := range []*float64{&j.At, &j.FailedAt, &j.FinishedAt} {
			if math.IsInf(*t, 0) || math.IsNaN(*t) { // JSON has neither
				*t = 0
			}
		}
	}
	return jobs, nil
}

// Jobs returns the first n jobs of a queue that a Finder has found, in the order of [Page].
func (q *Queue) Jobs(ctx context.Context, do Do, s State, n int) ([]Job, error) {
	c := q.open(ctx, Conn{Do: do})
	defer c.leave()
	return q.jobs(c, s, n)
}

func (q *Queue) jobs(c *client, s State, n int) ([]Job, error) {
	w, all := walker{c: c, place: q.places[s]}, []Job{}
	for len(all) < n {
		found, err := w.next(n - len(all))
		if err != nil || len(found) == 0 {
			return all, err
		}
		jobs, err := q.decodeAll(c, s, found, false)
		if err != nil {
			return nil, err
		}
		for i, j := range jobs {
			if belongs(found[i], &j, s) {
				all = append(all, j)
			}
		}
	}
	return all, nil
}

// Job returns one job with its log. The name is the job's Ref or ID. The state is "" for any.
func (q *Queue) Job(ctx context.Context, conn Conn, s State, name string) (Job, error) {
	if s == "" && q.library != nil {
		return q.follow(ctx, conn, name)
	}
	if err := q.lists(s); err != nil {
		return Job{}, err
	}
	c := q.open(ctx, conn)
	defer c.leave()
	var found []element
	_, err := q.selectNamed(c, s, q.places[s], []string{name}, func(e element) { found = append(found, e) })
	if err != nil {
		return Job{}, err
	}
	if len(found) == 0 {
		return Job{}, errorf(ErrNotFound, "%s has no %s job %s", printable(q.Name), s, printable(name))
	}
	jobs, err := q.decodeAll(c, s, found[:1], false)
	if err != nil {
		return Job{}, err
	}
	j := jobs[0]
	if q.library.log != nil {
		if j.Log, err = q.library.log(c, &j); err != nil && !replied(err) {
			return Job{}, err
		}
	}
	if j.Flow, err = q.flow(c, j.ID); err != nil && !replied(err) {
		return Job{}, err
	}
	return j, nil
}

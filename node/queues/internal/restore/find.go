package restore

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"

	patterns "github.com/trivetdb/trivet/fsm/glob"
	"github.com/trivetdb/trivet/node/queues/internal/catalog"
	"github.com/trivetdb/trivet/node/queues/internal/libraries"
	"github.com/trivetdb/trivet/node/queues/internal/libraries/plain"
	"github.com/trivetdb/trivet/node/queues/internal/message"
	"github.com/trivetdb/trivet/node/queues/internal/model"
	"github.com/trivetdb/trivet/node/queues/internal/wire"
)

func (r *Restore) matches(key string) bool {
	ok, _ := patterns.Count(r.Match, key, math.MaxInt32)
	return ok
}

func (r *Restore) findMatching(f *catalog.Client, then *wire.Client) error {
	r.handled, r.lists = map[uint64]bool{}, map[string]*queueRestore{}
	all, err := r.allQueues(f, then)
	if err != nil {
		return err
	}
	for _, q := range all {
		if err := r.checkWhole(then, &q); err != nil {
			return err
		}
		if q.Lib.Restorer != nil && r.matches(q.Key) {
			r.queues = append(r.queues, &queueRestore{Queue: q})
		}
	}
	return nil
}

// allQueues returns those of libraries in the database.
func (r *Restore) allQueues(f *catalog.Client, then *wire.Client) (all []model.Queue, _ error) {
	for page, more := (catalog.Question{}), true; more; more = page.Cursor != "" {
		found, err := f.Scan(then, page)
		if err != nil {
			return nil, err
		}
		all = append(all, slices.DeleteFunc(found.Queues(), func(q model.Queue) bool { return q.DB != r.DB || q.Plain() || q.IsAll() })...)
		page.Cursor = found.Next
	}
	then.DB = r.DB
	for _, l := range restorable {
		if l.Restorer.Unlisted == nil {
			continue
		}
		found, err := l.Restorer.Unlisted(then, all)
		if err != nil {
			return nil, err
		}
		for _, e := range found {
			q := r.queueOf(l, e)
			all = append(slices.DeleteFunc(all, func(known model.Queue) bool { return known.Key == q.Key }), q)
		}
	}
	return all, nil
}

// checkWhole refuses a pattern that has only some keys of a queue. Workers would drop IDs that come back without their jobs.
func (r *Restore) checkWhole(then *wire.Client, q *model.Queue) error {
	advice, whole := "--queue "+message.Printable(q.Name), r.matches(q.Key)
	byKeys := q.Lib.Restorer == nil || q.Lib.Restorer.ByKeys
	if byKeys {
		advice, whole = byKeysAdvice(q), !q.Lib.IDs || r.matches(dataPrefix(q)+"1")
	}
	keys, part := append([]string{q.Key}, q.Helpers...), ""
	for _, state := range restoreOrder {
		for _, s := range slices.Concat(q.Places[state], q.Shared[state]) {
			keys = append(keys, cmp.Or(s.Key, q.Key))
		}
	}
	if whole && !byKeys || !slices.ContainsFunc(keys, r.matches) {
		return nil
	}
	then.DB = r.DB
	for _, key := range keys {
		if n, _ := then.Length(key); n > 0 && r.matches(key) {
			part = key
		} else if n > 0 {
			whole = false
		}
	}
	if whole || part == "" {
		return nil
	}
	return message.Errorf(message.ErrInvalid, "the pattern has %s, which is only a part of a queue of %s; use %s", message.Printable(part), q.Library, advice)
}

// dataPrefix begins the keys that hold the jobs of a queue which is restored by its keys.
func dataPrefix(q *model.Queue) string {
	if !q.Lib.IDs {
		return q.Key
	}
	return cmp.Or(q.Prefix, q.Lib.Name+":")
}

func byKeysAdvice(q *model.Queue) string {
	if prefix := dataPrefix(q); strings.HasPrefix(q.Key, prefix) {
		return fmt.Sprintf("--db %d, and if you like --match %q", q.DB, prefix+"*")
	}
	return fmt.Sprint("--db ", q.DB)
}

// restorable are the libraries that have a restorer.
var restorable = slices.DeleteFunc(slices.Clone(libraries.Known), func(l *model.Library) bool { return l.Restorer == nil })

// QueueOf completes an entry that a library's restorer has returned.
func (r *Restore) queueOf(l *model.Library, e model.Entry) model.Queue {
	e.Lib, e.DB = l, r.DB
	return e.Queue()
}

func (r *Restore) considers(l *model.Library) bool { return r.Library == "" || r.Library == l.Name }

func isUnbound(q *model.Queue) bool {
	r := q.Lib.Restorer
	return r != nil && r.Unbound != nil && r.Unbound(q.Entry)
}

func (r *Restore) findQueues(then *wire.Client) error {
	if r.queues != nil || r.handled != nil {
		return nil
	}
	var f catalog.Client
	defer func() { then.DB = r.DB }()
	if len(r.Queues) == 0 {
		return r.findMatching(&f, then)
	}
	if r.Library != "" && libraries.Called(r.Library) == nil {
		return message.Errorf(message.ErrInvalid, "no library is called %s", message.Printable(r.Library))
	}
	for _, name := range r.Queues {
		q, err := r.findNamed(&f, then, name)
		switch {
		case err != nil:
			return err
		case q.IsAll():
			return message.Errorf(message.ErrInvalid, "name one queue, or restore the whole database with --db")
		case q.Lib.Restorer == nil || q.Lib.Restorer.ByKeys:
			return message.Errorf(message.ErrUnsupported, "%s is a queue of the kind %s, which trivet restores only by its keys: use %s", message.Printable(name), q.Library, byKeysAdvice(&q.Queue))
		case !slices.ContainsFunc(r.queues, func(other *queueRestore) bool { return other.Key == q.Key }):
			r.queues = append(r.queues, q)
		}
	}
	return nil
}

func (r *Restore) findNamed(f *catalog.Client, then *wire.Client, name string) (*queueRestore, error) {
	if e, ok := r.later[name]; ok {
		return &queueRestore{Queue: e.Queue()}, nil
	}
	found, err := f.Scan(then, catalog.Like(r.DB, name))
	if err != nil {
		return nil, err
	}
	known := found.Queues()
	same := catalog.Matching(known, r.DB, r.Library, name)
	certain := slices.ContainsFunc(same, func(q model.Queue) bool { return !q.Plain() && !isUnbound(&q) })
	then.DB = r.DB
	for _, l := range restorable {
		if certain || l.Restorer.Find == nil || !r.considers(l) {
			continue
		}
		if e, found, err := l.Restorer.Find(then, name); found || err != nil {
			return &queueRestore{Queue: r.queueOf(l, e)}, err
		}
	}
	if len(same) > 0 {
		q, err := catalog.Only(same, name)
		if err == nil && q.Lib == plain.List { // it may have dead jobs, and no lease at the moment
			if dead, _ := then.Has("list", name+plain.DeadSuffix); dead {
				q = plain.Leased.Make(r.DB, name)
			}
		}
		return &queueRestore{Queue: q}, err
	}
	l := libraries.Called(r.Library)
	if l == nil {
		l = restorable[slices.IndexFunc(restorable, func(l *model.Library) bool { return l.Restorer.Assume != nil })]
	}
	q := l.Make(r.DB, name)
	if l.Restorer != nil && l.Restorer.Assume != nil {
		q = r.queueOf(l, l.Restorer.Assume(then, name))
	}
	return &queueRestore{Queue: q, unknown: message.Errorf(message.ErrNotFound, "no queue was called %s then in database %d (it may have been deleted already: try an earlier moment)%s", message.Printable(name), r.DB, catalog.Suggest(known, r.DB, name))}, nil
}

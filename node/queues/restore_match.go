package queues

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"

	patterns "github.com/trivetdb/trivet/fsm/glob"
)

func (r *Restore) matches(key string) bool {
	ok, _ := patterns.Count(r.Match, key, math.MaxInt32)
	return ok
}

func (r *Restore) findMatching(f *Finder, then *client) error {
	r.handled, r.lists = map[uint64]bool{}, map[string]*queueRestore{}
	all, err := r.allQueues(f, then)
	if err != nil {
		return err
	}
	for _, q := range all {
		if err := r.checkWhole(then, &q); err != nil {
			return err
		}
		if q.library.restorer != nil && r.matches(q.Key) {
			r.queues = append(r.queues, &queueRestore{Queue: q})
		}
	}
	return r.findScheduled(then)
}

// allQueues returns those of libraries in the database.
func (r *Restore) allQueues(f *Finder, then *client) (all []Queue, _ error) {
	for page := (question{}); ; {
		found, err := f.askOwn(then, page)
		if err != nil {
			return nil, err
		}
		all = append(all, slices.DeleteFunc(found.queues(), func(q Queue) bool { return q.DB != r.DB || q.plain() || q.isAll() })...)
		if page.Cursor = found.next; found.next == "" {
			then.db = r.DB
			return withUnbound(then, all)
		}
	}
}

// findScheduled adds the queues that Sidekiq has not listed yet. As members of a key, their jobs would be others to the ledger.
func (r *Restore) findScheduled(then *client) error {
	then.db = r.DB
	namespaces := []string{""}
	for _, q := range r.queues {
		if q.library == sidekiq && !slices.Contains(namespaces, q.namespace) {
			namespaces = append(namespaces, q.namespace)
		}
	}
	for _, namespace := range namespaces {
		if err := r.findScheduledIn(then, namespace); err != nil {
			return err
		}
	}
	return nil
}

func (r *Restore) findScheduledIn(then *client, namespace string) error {
	if found, err := then.has("zset", namespace+"schedule"); !found {
		return err
	}
	known := map[string]bool{"": true}
	return eachPage(then, inSorted(namespace + "schedule")[0], func(page []element) error {
		for _, e := range page {
			name := sidekiq.queueOf(e.text)
			if known[name] || !sidekiq.format.matches(e.text) {
				continue
			}
			known[name] = true
			q := entry{sidekiq, r.DB, namespace + name, inNamespace(namespace)}.queue()
			if err := r.checkWhole(then, &q); err != nil {
				return err
			}
			if r.matches(q.Key) && !slices.ContainsFunc(r.queues, func(other *queueRestore) bool { return other.Key == q.Key }) {
				r.queues = append(r.queues, &queueRestore{Queue: q})
			}
		}
		return nil
	})
}

// checkWhole refuses a pattern that has only some keys of a queue. Workers would drop IDs that come back without their jobs.
func (r *Restore) checkWhole(then *client, q *Queue) error {
	advice, whole := "--queue "+printable(q.Name), r.matches(q.Key)
	byKeys := q.library.restorer == nil || q.library.restorer.byKeys
	if byKeys {
		advice, whole = q.byKeysAdvice(), !q.library.ids || r.matches(q.dataPrefix()+"1")
	}
	keys, part := append([]string{q.Key}, q.helpers...), ""
	for _, state := range restoreOrder {
		for _, s := range slices.Concat(q.places[state], q.shared[state]) {
			keys = append(keys, cmp.Or(s.key, q.Key))
		}
	}
	if whole && !byKeys || !slices.ContainsFunc(keys, r.matches) {
		return nil
	}
	then.db = r.DB
	for _, key := range keys {
		if n, _ := then.length(key); n > 0 && r.matches(key) {
			part = key
		} else if n > 0 {
			whole = false
		}
	}
	if whole || part == "" {
		return nil
	}
	return errorf(ErrInvalid, "the pattern has %s, which is only a part of a queue of %s; use %s", printable(part), q.Library, advice)
}

// dataPrefix begins the keys that hold the jobs of a queue which is restored by its keys.
func (q *Queue) dataPrefix() string {
	if !q.library.ids {
		return q.Key
	}
	return cmp.Or(q.prefix, q.library.name+":")
}

func (q *Queue) byKeysAdvice() string {
	if prefix := q.dataPrefix(); strings.HasPrefix(q.Key, prefix) {
		return fmt.Sprintf("--db %d, and if you like --match %q", q.DB, prefix+"*")
	}
	return fmt.Sprint("--db ", q.DB)
}

package queues

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"strings"
)

// Celery does not renew a binding after a flush. Only the tasks then tell how a queue is laid out.

// prioritySeparators may stand between a queue's name and a priority.
var prioritySeparators = slices.Concat(kombuSeparators, []string{".", "_", "-"})

func (e entry) unbound() bool { return e.library == celery && e.exchange == "" }

// celeryQueueAt returns the queue that has a name, if a task in the list at a key belongs to it.
func celeryQueueAt(db int, name, key, task string) (entry, bool) {
	e := entry{celery, db, name, new(layout)}
	rest, ok := strings.CutPrefix(key, name)
	if !ok || !celery.format.matches(task) {
		return e, false
	}
	route := jsonString(task, "properties", "delivery_info", "routing_key")
	byName := route != "" && jsonString(task, "properties", "delivery_info", "exchange") == ""
	if byName && strings.HasSuffix(name, route) {
		e.namespace = strings.TrimSuffix(name, route)
	}
	if rest == "" {
		return e, true
	}
	e.separator = rest[:len(rest)-1]
	step, _ := strconv.Atoi(rest[len(e.separator):])
	priority, _ := strconv.Atoi(jsonAt(task, "properties", "priority"))
	ours := e.local() == route // mail_2 may also be a queue beside mail
	if !byName {
		ours = slices.Contains(prioritySeparators, e.separator) && !strings.HasSuffix(route, rest)
	}
	return e, step > 0 && e.separator != "" && (e.separator == kombuSeparator || ours && priority >= step)
}

// findUnbound looks at the first task in each list that the Celery queue of a name may have.
func findUnbound(c *client, db int, name string) (e entry, found bool, _ error) {
	var keys []string
	for _, separator := range prioritySeparators {
		for priority := 1; priority <= 9; priority++ {
			keys = append(keys, name+separator+strconv.Itoa(priority))
		}
	}
	failure := c.failure
	c.db = db
	for _, key := range append(keys, name) {
		task, err := c.text("LINDEX", key, -1)
		if err != nil && !replied(err) {
			return e, false, err
		}
		c.failure = failure // the key may be hidden, or no list
		if e, found = celeryQueueAt(db, name, key, task); found {
			return e, true, nil
		}
	}
	for i := range name { // workers may hold all its tasks
		if names, err := heldQueues(c, name[:i]); err != nil || slices.Contains(names, name) {
			return entry{celery, db, name, inNamespace(name[:i])}, true, err
		}
	}
	return e, false, nil
}

// heldQueues returns the names of the queues whose tasks the workers of a namespace have fetched.
func heldQueues(c *client, namespace string) ([]string, error) {
	key, names := namespace+"unacked", map[string]bool{}
	if found, err := c.has("hash", key); !found {
		return nil, err
	}
	err := c.pages(func(cursor string) []any { return []any{"HSCAN", key, cursor} }, func(held string) bool {
		if route := jsonString(held, "2"); route != "" && jsonString(held, "1") == "" && celery.format.matches(jsonAt(held, "0")) {
			names[namespace+route] = true
		}
		return true
	})
	return slices.Sorted(maps.Keys(names)), err
}

// celeryNames returns the names of all queues that have tasks in the client's database.
func celeryNames(c *client) (names []string, _ error) {
	var failure error
	scan := func(kind, pattern string, see func(key string) ([]string, error)) error {
		return c.pages(func(cursor string) []any { return []any{"SCAN", cursor, "MATCH", pattern, "TYPE", kind, "COUNT", 1000} }, func(key string) bool {
			found, err := see(key)
			names, failure = append(names, found...), cmp.Or(failure, err)
			return err == nil
		})
	}
	held := scan("hash", "*unacked", func(key string) ([]string, error) { return heldQueues(c, strings.TrimSuffix(key, "unacked")) })
	waiting := scan("list", "*", func(key string) ([]string, error) {
		if strings.Contains(key, ".pidbox") || strings.Contains(key, "celeryev.") {
			return nil, nil
		}
		task, err := c.text("LINDEX", key, -1)
		for _, e := range slices.Backward(kombuBindings{}.guess(key)) { // the key itself comes last
			if _, ok := celeryQueueAt(c.db, e.name, key, task); ok {
				return []string{e.name}, nil
			}
		}
		return nil, err
	})
	slices.Sort(names)
	return slices.Compact(names), cmp.Or(held, waiting, failure)
}

// withUnbound adds to the queues of the client's database those of Celery that only their tasks show.
func withUnbound(c *client, known []Queue) ([]Queue, error) {
	names, err := celeryNames(c)
	taken := map[string]bool{}
	for _, q := range known {
		for _, s := range q.places[Waiting] {
			taken[s.key] = taken[s.key] || !q.unbound()
		}
	}
	for _, name := range slices.DeleteFunc(names, func(name string) bool { return taken[name] }) {
		if e, found, err := findUnbound(c, c.db, name); err != nil {
			return nil, err
		} else if found {
			known = append(slices.DeleteFunc(known, func(q Queue) bool { return q.Key == name }), e.queue())
		}
	}
	return known, err
}

// checkUnbound refuses to take a plain list for all of a Celery queue.
func checkUnbound(c *client, q *Queue) error {
	if c.libraryOfFirst(q) != celery {
		return nil
	}
	e, found, err := findUnbound(c, q.DB, q.Name)
	if found && e.separator != "" {
		return errorf(ErrUnsupported, "%s is only a part of a Celery queue, and this would miss the lists of other priorities. "+
			"The queue has lost its binding: restart one of its workers, or use Celery's own tools", printable(q.Name))
	}
	return err
}

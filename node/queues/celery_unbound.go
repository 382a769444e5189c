package queues

import (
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
			break
		}
	}
	return e, found, nil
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

package celery

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/trivetdb/trivet/node/queues/internal/message"
	"github.com/trivetdb/trivet/node/queues/internal/model"
	"github.com/trivetdb/trivet/node/queues/internal/payload"
	"github.com/trivetdb/trivet/node/queues/internal/wire"
)

// Celery does not renew a binding after a flush. Only the tasks then tell how a queue is laid out.

// prioritySeparators may stand between a queue's name and a priority.
var prioritySeparators = slices.Concat(kombuSeparators, []string{".", "_", "-"})

func unbound(e model.Entry) bool { return e.Lib.Name == celeryName && e.Exchange == "" }

// celeryQueueAt returns the queue that has a name, if a task in the list at a key belongs to it.
func celeryQueueAt(name, key, task string) (model.Entry, bool) {
	e := model.Entry{Name: name, Layout: new(model.Layout)}
	rest, ok := strings.CutPrefix(key, name)
	if !ok || !isTask(task) {
		return e, false
	}
	route := payload.JSONString(task, "properties", "delivery_info", "routing_key")
	byName := route != "" && payload.JSONString(task, "properties", "delivery_info", "exchange") == ""
	if byName && strings.HasSuffix(name, route) {
		e.Namespace = strings.TrimSuffix(name, route)
	}
	if rest == "" {
		return e, true
	}
	e.Separator = rest[:len(rest)-1]
	step, _ := strconv.Atoi(rest[len(e.Separator):])
	priority, _ := strconv.Atoi(payload.JSONAt(task, "properties", "priority"))
	ours := e.Local() == route // mail_2 may also be a queue beside mail
	if !byName {
		ours = slices.Contains(prioritySeparators, e.Separator) && !strings.HasSuffix(route, rest)
	}
	return e, step > 0 && e.Separator != "" && (e.Separator == kombuSeparator || ours && priority >= step)
}

// findUnbound looks at the first task in each list that the Celery queue of a name may have.
func findUnbound(c *wire.Client, name string) (e model.Entry, found bool, _ error) {
	var keys []string
	for _, separator := range prioritySeparators {
		for priority := 1; priority <= 9; priority++ {
			keys = append(keys, name+separator+strconv.Itoa(priority))
		}
	}
	failure := c.Failure
	for _, key := range append(keys, name) {
		task, err := c.Text("LINDEX", key, -1)
		if err != nil && !wire.Replied(err) {
			return e, false, err
		}
		c.Failure = failure // the key may be hidden, or no list
		if e, found = celeryQueueAt(name, key, task); found {
			return e, true, nil
		}
	}
	for i := range name { // workers may hold all its tasks
		if names, err := heldQueues(c, name[:i]); err != nil || slices.Contains(names, name) {
			return model.Entry{Name: name, Layout: model.InNamespace(name[:i])}, true, err
		}
	}
	return e, false, nil
}

// heldQueues returns the names of the queues whose tasks the workers of a namespace have fetched.
func heldQueues(c *wire.Client, namespace string) ([]string, error) {
	key, names := namespace+"unacked", map[string]bool{}
	if found, err := c.Has("hash", key); !found {
		return nil, err
	}
	err := c.Pages([]any{"HSCAN", key, 0}, func(held string) error {
		if route := payload.JSONString(held, "2"); route != "" && payload.JSONString(held, "1") == "" && isTask(payload.JSONAt(held, "0")) {
			names[namespace+route] = true
		}
		return nil
	})
	return slices.Sorted(maps.Keys(names)), err
}

// celeryNames returns the names of all queues that have tasks in the client's database.
func celeryNames(c *wire.Client) (names []string, _ error) {
	held := c.Pages([]any{"SCAN", 0, "MATCH", "*unacked", "TYPE", "hash", "COUNT", 1000}, func(key string) error {
		found, err := heldQueues(c, strings.TrimSuffix(key, "unacked"))
		names = append(names, found...)
		return err
	})
	waiting := c.Pages([]any{"SCAN", 0, "TYPE", "list", "COUNT", 1000}, func(key string) error {
		if strings.Contains(key, ".pidbox") || strings.Contains(key, "celeryev.") {
			return nil
		}
		task, err := c.Text("LINDEX", key, -1)
		for _, e := range slices.Backward(guessCelery(key)) { // the key itself comes last
			if _, ok := celeryQueueAt(e.Name, key, task); ok {
				names = append(names, e.Name)
				break
			}
		}
		return err
	})
	slices.Sort(names)
	return slices.Compact(names), cmp.Or(held, waiting)
}

// allUnbound returns the queues of the client's database that only their tasks show.
func allUnbound(c *wire.Client, known []model.Queue) (all []model.Entry, _ error) {
	names, err := celeryNames(c)
	taken := map[string]bool{}
	for _, q := range known {
		for _, s := range q.Places[model.Waiting] {
			taken[s.Key] = taken[s.Key] || !unbound(q.Entry)
		}
	}
	for _, name := range slices.DeleteFunc(names, func(name string) bool { return taken[name] }) {
		if e, found, err := findUnbound(c, name); err != nil {
			return nil, err
		} else if found {
			all = append(all, e)
		}
	}
	return all, err
}

// checkUnbound refuses to take a plain list for all of a Celery queue.
func checkUnbound(c *wire.Client, q *model.Queue) error {
	e, found, err := findUnbound(c, q.Name)
	if found && e.Separator != "" {
		return message.Errorf(message.ErrUnsupported, "%s is only a part of a Celery queue, and this would miss the lists of other priorities. "+
			"The queue has lost its binding: restart one of its workers, or use Celery's own tools", message.Printable(q.Name))
	}
	return err
}

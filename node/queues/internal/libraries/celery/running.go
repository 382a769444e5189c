package celery

import (
	"cmp"
	"slices"
	"strconv"
	"time"

	"github.com/trivetdb/trivet/node/queues/internal/model"
	"github.com/trivetdb/trivet/node/queues/internal/payload"
	"github.com/trivetdb/trivet/node/queues/internal/place"
	"github.com/trivetdb/trivet/node/queues/internal/wire"
)

// A worker records each message that it fetches in a hash, as a list of the message, its exchange and its routing key.
// A sorted set has the same delivery tags, by the time of the fetch. Neither names the worker.

// unacked is the place of those messages, oldest first. An element's ID is the tag.
func unacked(namespace string) place.Place {
	messages := place.At(namespace+"unacked", place.Front)
	index := place.At(namespace+"unacked_index", place.Front)[0]
	messages[0].Read = func(c *wire.Client, from place.Position, n int, _ bool) (all []place.Element, _ error) {
		for len(all) == 0 {
			tags, err := index.Read(c, from, n, false)
			if err != nil || len(tags) == 0 {
				return nil, err
			}
			read := []any{"HMGET", messages[0].Key}
			for _, tag := range tags {
				read = append(read, tag.Text)
			}
			texts, err := c.Texts(read...)
			if err != nil {
				return nil, err
			}
			for i, text := range texts {
				if text != "" { // else it was just acknowledged, or Celery has left its tag behind
					all = append(all, place.Element{ID: tags[i].Text, Text: text, At: tags[i].At, Holder: place.FromHash, After: tags[i].After})
				}
			}
			from = tags[len(tags)-1].After
		}
		return all, nil
	}
	return messages
}

// queueOf returns the queue of a fetched message, as far as one queue's binding tells that.
func queueOf(asking model.Entry, fetched string) string {
	exchange, route := payload.JSONString(fetched, "1"), payload.JSONString(fetched, "2")
	switch {
	case exchange == "":
		return route
	case asking.Exchange == asking.Namespace+bindingPrefix+exchange && routes(asking.Binding, route):
		return asking.Local()
	case exchange == route: // each queue has an exchange of its name by default
		return route
	}
	return ""
}

// receivers returns the names of the queues to which Celery would return a fetched message.
func receivers(c *wire.Client, namespace, fetched string) (names []string, _ error) {
	exchange, route := payload.JSONString(fetched, "1"), payload.JSONString(fetched, "2")
	if exchange == "" {
		return []string{route}, nil
	}
	type bindingsOf struct {
		db  int
		key string
	}
	key := namespace + bindingPrefix + exchange
	bindings, err := wire.Once(c, bindingsOf{c.DB, key}, func() ([]string, error) { return c.Texts("SMEMBERS", key) })
	for _, binding := range bindings {
		if name, _, _ := parseBinding(binding); routes(binding, route) && !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	return names, err
}

// takersGone finds the messages that are older than all connections of their queue's workers. A worker that
// has reconnected looks like a new one, so this cannot tell if a node has stopped since the fetch.
func takersGone(c *wire.Client, q *model.Queue, running []place.Element) ([]bool, error) {
	gone, known := make([]bool, len(running)), model.Clients(c, nil)
	for i, e := range running {
		names, err := receivers(c, q.Namespace, e.Text)
		if err != nil {
			return nil, err
		}
		fetchedAt := time.UnixMilli(int64(e.At * 1000))
		if !known.SteadySince(c, fetchedAt) {
			continue
		}
		held := slices.ContainsFunc(names, func(name string) bool { return known.MayHaveTaken(q.DB, q.Namespace+name, fetchedAt) })
		gone[i] = len(names) > 0 && !held
	}
	return gone, known.Err
}

// A route is all of a fetched message that decides its list.
type route struct{ exchange, key, priority string }

func routeOf(fetched string) route {
	return route{payload.JSONString(fetched, "1"), payload.JSONString(fetched, "2"), payload.JSONAt(fetched, "0", "properties", "priority")}
}

// listFor returns the key of the list to which a fetched message goes back, or "". The option priority_steps is not stored, and
// nobody would read the list of another step. So it takes the nearest one that is known to be in use.
func listFor(c *wire.Client, q *model.Queue, fetched string) (string, error) {
	names, err := receivers(c, q.Namespace, fetched)
	if err != nil || len(names) != 1 {
		return "", err
	}
	priority, _ := strconv.Atoi(routeOf(fetched).priority)
	for step := min(priority, 9); step > 0; step-- {
		key := q.Namespace + names[0] + cmp.Or(q.Separator, kombuSeparator) + strconv.Itoa(step)
		if used, _ := c.Has("list", key); used || c.Drained(key) {
			return key, nil
		}
	}
	return q.Namespace + names[0], nil
}

// reviewRelease finds the list of each message.
func reviewRelease(_ *wire.Client, d *model.Draft) (model.Review, error) {
	lists := map[route]string{}
	d.Requeue = func(_ *model.Queue, e place.Element) (model.Push, string) {
		task, list := payload.JSONAt(e.Text, "0"), lists[routeOf(e.Text)]
		switch {
		case !isTask(task):
			return model.Push{}, "it is not a message that trivet recognizes"
		case list == "":
			return model.Push{}, "its exchange does not route it to exactly one queue"
		}
		task = flagRedelivered(task, "headers")
		task = flagRedelivered(task, "properties", "delivery_info")
		return model.Push{Key: list, Command: "RPUSH", Body: task}, ""
	}
	return model.Review{Admit: func(c *wire.Client, batch []place.Element) (_ []place.Element, err error) {
		for _, e := range batch {
			if r := routeOf(e.Text); lists[r] == "" {
				if lists[r], err = listFor(c, d.Queue, e.Text); err != nil {
					return nil, err
				}
			}
		}
		return batch, nil
	}}, nil
}

// flagRedelivered sets that field in the object at a path, and leaves all other bytes as they are.
func flagRedelivered(task string, path ...string) string {
	if start, end, found := payload.JSONSpan(task, append(path, "redelivered")...); found {
		return task[:start] + "true" + task[end:]
	}
	start, end, found := payload.JSONSpan(task, path...)
	if !found || task[start] != '{' {
		return task
	}
	field := `"redelivered": true`
	if end-start > len("{}") {
		field += ", "
	}
	return task[:start+1] + field + task[start+1:]
}

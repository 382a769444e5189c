package celery

import (
	"cmp"
	"crypto/rand"
	"crypto/sha1"
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/trivetdb/trivet/node/queues/internal/message"
	"github.com/trivetdb/trivet/node/queues/internal/model"
	"github.com/trivetdb/trivet/node/queues/internal/payload"
	"github.com/trivetdb/trivet/node/queues/internal/place"
	"github.com/trivetdb/trivet/node/queues/internal/wire"
)

var celeryStates = map[string]model.State{"SUCCESS": model.Completed, "FAILURE": model.Failed, "REVOKED": model.Failed, "RETRY": model.Delayed, "PENDING": model.Waiting}

// celeryOutcome reads the result backend. The task's name and arguments are there only with result_extended.
func celeryOutcome(c *wire.Client, q *model.Queue, e place.Element) (*model.Job, error) {
	id, stored := e.ID, e.Text
	var m struct {
		Status, Traceback, Name, Queue, Worker string
		Retries                                *int64
		Done                                   string `json:"date_done"`
		Result, Args, Kwargs                   json.RawMessage
	}
	if _ = json.Unmarshal(payload.PythonJSON(stored), &m); m.Status == "" {
		return nil, message.Errorf(message.ErrUnsupported, "job %s has a result in a format that trivet cannot read; see Celery's result_serializer", message.Printable(id))
	}
	j := &model.Job{State: cmp.Or(celeryStates[m.Status], model.Running), Name: m.Name, Queue: m.Queue, Stack: m.Traceback}
	j.Unlisted = m.Queue != "" && m.Queue != q.Local() && routesElsewhere(c, q, m.Queue)
	if m.Retries != nil {
		j.Attempts, j.Options = *m.Retries+1, payload.AsJSON(map[string]string{"worker": m.Worker})
	}
	if m.Args != nil {
		j.Data = payload.AsJSON(map[string]any{"args": m.Args, "kwargs": m.Kwargs})
	}
	if wasRetried(stored) {
		j.State, j.Unlisted, j.FailedAt = model.Failed, true, payload.IsoTime(m.Done)
		j.Error = "retried, with no result since: it is running, stores none, or was dropped. Before that: " + celeryException(string(m.Result))
		return j, nil
	}
	switch j.State {
	case model.Completed:
		j.Result, j.FinishedAt = m.Result, payload.IsoTime(m.Done)
	case model.Running, model.Waiting: // a task may set a state of its own
		j.Progress = m.Result
	default:
		j.Error, j.FailedAt = cmp.Or(payload.PythonError(m.Traceback), celeryException(string(m.Result))), payload.IsoTime(m.Done)
	}
	return j, nil
}

// wasRetried reports whether a result is what celery.lua has left of a failure.
func wasRetried(result string) bool {
	return payload.JSONString(result, "status") == "PENDING" && payload.JSONString(result, "result", "exc_type") != ""
}

// celeryException describes a failure that has no traceback, such as that of a lost worker.
func celeryException(result string) string {
	if kind := payload.JSONString(result, "exc_type"); kind != "" {
		return kind + ": " + cmp.Or(payload.JSONString(result, "exc_message", "0"), payload.JSONAt(result, "exc_message"))
	}
	return result
}

// routes reports whether a binding leads a task to its queue. A result has the task's routing key, which may be the queue's name.
func routes(binding, routingKey string) bool {
	name, separator, ok := parseBinding(binding)
	if !ok {
		return false
	}
	parts := strings.Split(binding, separator)
	if len(parts) > 3 { // the name has the separator
		return name == routingKey
	}
	if name == routingKey || parts[0] == routingKey || parts[1] == "" {
		return name == routingKey || parts[0] == routingKey
	}
	topic, _ := regexp.MatchString(parts[1], routingKey) // one that Go cannot read matches nothing
	return topic
}

func receives(q *model.Queue, routingKey string) bool {
	return routingKey == q.Local() || routingKey != "" && routes(q.Binding, routingKey)
}

// otherBindings returns those of the queue's siblings.
func otherBindings(c *wire.Client, q *model.Queue) []string {
	type siblingsOf string
	all, _ := wire.Once(c, siblingsOf(q.ID), func() (all []string, _ error) {
		for _, e := range q.Search(c, "celery "+q.Namespace) {
			if e.DB == q.DB && e.Name != q.Name && e.Namespace == q.Namespace {
				all = append(all, e.Binding)
			}
		}
		return all, nil
	})
	return all
}

func otherReceives(c *wire.Client, q *model.Queue, key string) bool {
	return slices.ContainsFunc(otherBindings(c, q), func(binding string) bool { return routes(binding, key) })
}

// routesElsewhere reports whether a routing key is known to be that of another queue. A name beats a pattern.
func routesElsewhere(c *wire.Client, q *model.Queue, key string) bool {
	type route struct{ queue, key string }
	elsewhere, _ := wire.Once(c, route{q.ID, key}, func() (bool, error) {
		if receives(q, key) {
			return slices.ContainsFunc(otherBindings(c, q), func(binding string) bool {
				name, _, _ := parseBinding(binding)
				return name == key
			}), nil
		}
		found, _ := c.Has("set", q.Namespace+bindingPrefix+key) // the client keeps the error
		return found || otherReceives(c, q, key), nil
	})
	return elsewhere
}

// requeueCelery makes a message of protocol 2 from a task's result.
func requeueCelery(q *model.Queue, e place.Element) (model.Push, string) {
	var m struct {
		Status, Name, Queue string
		Args, Kwargs        json.RawMessage
	}
	switch err := json.Unmarshal([]byte(e.Text), &m); {
	case err != nil:
		return model.Push{}, `its arguments have NaN or Infinity, or Celery's result_serializer is not "json"; send it again from the application`
	case m.Status == "REVOKED":
		return model.Push{}, "it was revoked, so workers would discard it"
	case m.Name == "" || m.Args == nil || m.Kwargs == nil:
		return model.Push{}, "Celery has not stored its name and arguments, which needs result_extended = True and a task that has run"
	case !receives(q, m.Queue):
		return model.Push{}, "its result does not say that it ran in this queue"
	}
	type object = map[string]any
	message := payload.AsJSON(object{
		"body": []byte(payload.AsJSON([]any{m.Args, m.Kwargs, object{}})), "content-type": "application/json", "content-encoding": "utf-8",
		"headers": object{"lang": "py", "task": m.Name, "id": e.ID, "root_id": e.ID, "retries": 0, "origin": "trivet"},
		"properties": object{
			"correlation_id": e.ID, "delivery_tag": rand.Text(), "delivery_mode": 2, "priority": 0, "body_encoding": "base64",
			"delivery_info": object{"exchange": "", "routing_key": q.Local()},
		},
	})
	return model.Push{Key: q.Key, Command: "LPUSH", Body: string(message)}, ""
}

// celeryRetries is the review of Celery tasks that are to be retried.
type celeryRetries struct {
	queue      *model.Queue
	all        bool // the tasks are not named
	again      bool // one of them was retried before
	unprefixed bool // one of their results has no prefix
}

func reviewRetries(_ *wire.Client, d *model.Draft) (model.Review, error) {
	q := d.Queue
	d.Details = func(e place.Element) []string { // for celery.lua
		key := q.Places[model.Failed][e.After.Source].Results.Prefix + e.ID
		return []string{key, fmt.Sprintf("%x", sha1.Sum([]byte(e.Text))), strconv.Itoa(resultsDB(q)), strconv.Itoa(q.DB)}
	}
	r := &celeryRetries{queue: q, all: d.Request.All}
	return model.Review{Admit: r.admit, Conclude: r.conclude}, nil
}

// admit refuses a task that may be another queue's, since the wrong worker would drop it. A result does not name its exchange.
func (r *celeryRetries) admit(c *wire.Client, batch []place.Element) ([]place.Element, error) {
	for _, e := range batch {
		if wasRetried(e.Text) {
			if err := r.admitAgain(c, e.ID); err != nil {
				return nil, err
			}
		}
		r.unprefixed = r.unprefixed || r.queue.Places[model.Failed][e.After.Source].Results.Prefix == "celery-task-meta-"
		if key := payload.JSONString(e.Text, "queue"); key != r.queue.Local() && receives(r.queue, key) && otherReceives(c, r.queue, key) {
			return nil, message.Errorf(message.ErrUnsupported, "task %s may have run in another queue that the routing key %s leads to; send it again with Celery, and retry the others by their IDs",
				message.Printable(e.ID), message.Printable(key))
		}
	}
	return batch, nil
}

// admitAgain refuses a task whose last retry is still there.
func (r *celeryRetries) admitAgain(c *wire.Client, id string) error {
	q := r.queue
	r.again = true
	for _, s := range []model.State{model.Waiting, model.Running} {
		p := q.Shared[s]
		if p == nil {
			p = q.Places[s]
		}
		if missing, err := q.SelectNamed(c, s, p, []string{id}, func(place.Element) {}); err != nil || len(missing) == 0 {
			return cmp.Or(err, message.Errorf(message.ErrNotFound, "task %s was retried already, and is %s", message.Printable(id), s))
		}
	}
	return nil
}

func (r *celeryRetries) conclude(c *wire.Client, p *model.Draft) error {
	if q := r.queue; p.Count == 0 {
		return message.Errorf(message.ErrNotFound, "database %d has no such failure of %s; if Celery's result_backend is another database, name that one", resultsDB(q), message.Printable(q.Name))
	}
	if other := r.namesake(c); other != "" && r.all {
		return message.Errorf(message.ErrUnsupported, "these results may also be those of %s, and the wrong worker would drop a task; retry this queue's by their IDs", other)
	} else if other != "" {
		p.Warn("This goes to database %d, but the result may also be one of %s. The wrong worker drops a task.", r.queue.DB, other)
	}
	if r.again {
		p.Warn("This includes a task that was retried before and has no result since, so it may be running or done.")
	}
	p.Warn("A task runs again alone: Celery does not store its chain, chord, callbacks or options.")
	p.Warn("It gets its arguments as the failed run left them, in JSON, which has no tuples or numeric keys: workers drop it unless their accept_content has json and they can decode each __value__. You can then retry it again by its ID.")
	return nil
}

// namesake describes a queue of the same name that may share the results, or returns "". A result does not name its broker.
func (r *celeryRetries) namesake(c *wire.Client) string {
	q := r.queue
	if !r.unprefixed {
		return ""
	}
	for _, e := range q.Search(c, q.Local()) {
		shares := e.DB == q.DB && e.Name != q.Name || e.DB != q.DB && resultsDB(q) != q.DB
		if e.Local() == q.Local() && shares {
			return fmt.Sprintf("%s (database %d)", message.Printable(e.Name), e.DB)
		}
	}
	return ""
}

func resultsDB(q *model.Queue) int { return q.Places[model.Failed][0].Results.DB }

package queues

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
)

var celeryStates = map[string]State{"SUCCESS": Completed, "FAILURE": Failed, "REVOKED": Failed, "RETRY": Delayed, "PENDING": Waiting}

// celeryOutcome reads the result backend. The task's name and arguments are there only with result_extended.
func celeryOutcome(c *client, e element) (*Job, error) {
	id, stored := e.id, e.text
	var m struct {
		Status, Traceback, Name, Queue, Worker string
		Retries                                *int64
		Done                                   string `json:"date_done"`
		Result, Args, Kwargs                   json.RawMessage
	}
	if _ = json.Unmarshal(pythonJSON(stored), &m); m.Status == "" {
		return nil, errorf(ErrUnsupported, "job %s has a result in a format that trivet cannot read; see Celery's result_serializer", printable(id))
	}
	j := &Job{State: cmp.Or(celeryStates[m.Status], Running), Name: m.Name, Queue: m.Queue, Stack: m.Traceback}
	j.unlisted = m.Queue != "" && m.Queue != c.queue.local() && c.routesElsewhere(m.Queue)
	if m.Retries != nil {
		j.Attempts, j.Options = *m.Retries+1, asJSON(map[string]string{"worker": m.Worker})
	}
	if m.Args != nil {
		j.Data = asJSON(map[string]any{"args": m.Args, "kwargs": m.Kwargs})
	}
	if wasRetried(stored) {
		j.State, j.unlisted, j.FailedAt = Failed, true, isoTime(m.Done)
		j.Error = "retried, with no result since: it is running, stores none, or was dropped. Before that: " + celeryException(string(m.Result))
		return j, nil
	}
	switch j.State {
	case Completed:
		j.Result, j.FinishedAt = m.Result, isoTime(m.Done)
	case Running, Waiting: // a task may set a state of its own
		j.Progress = m.Result
	default:
		j.Error, j.FailedAt = cmp.Or(pythonError(m.Traceback), celeryException(string(m.Result))), isoTime(m.Done)
	}
	return j, nil
}

// wasRetried reports whether a result is what lua/celery.lua has left of a failure.
func wasRetried(result string) bool {
	return jsonString(result, "status") == "PENDING" && jsonString(result, "result", "exc_type") != ""
}

// celeryException describes a failure that has no traceback, such as that of a lost worker.
func celeryException(result string) string {
	if kind := jsonString(result, "exc_type"); kind != "" {
		return kind + ": " + cmp.Or(jsonString(result, "exc_message", "0"), jsonAt(result, "exc_message"))
	}
	return result
}

var stringOrNaN = regexp.MustCompile(`"(?:[^"\\]|\\.)*"|NaN|-?Infinity`)

// pythonJSON is serialized for display. It quotes the numbers that Python writes and JSON lacks.
func pythonJSON(data string) json.RawMessage {
	if v := serialized(data); v != nil {
		return v
	}
	return rawJSON(stringOrNaN.ReplaceAllStringFunc(data, func(word string) string {
		if word[0] == '"' {
			return word
		}
		return strconv.Quote(word)
	}))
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

func (q *Queue) receives(routingKey string) bool {
	return routingKey == q.local() || routingKey != "" && routes(q.binding, routingKey)
}

// otherBindings returns those of the queue's siblings.
func (c *client) otherBindings() []string {
	if c.bindings == nil {
		failure := c.failure
		v, _ := c.call("QUEUE", "LIST", "SEARCH", "celery "+c.queue.namespace) // Redis has no such list
		c.bindings, c.elsewhere, c.failure = bindingsIn(v, c.queue), map[string]bool{}, failure
	}
	return c.bindings
}

func (c *client) otherReceives(key string) bool {
	return slices.ContainsFunc(c.otherBindings(), func(binding string) bool { return routes(binding, key) })
}

// routesElsewhere reports whether a routing key is known to be that of another queue. A name beats a pattern.
func (c *client) routesElsewhere(key string) bool {
	q, others := c.queue, c.otherBindings()
	switch _, known := c.elsewhere[key]; {
	case known:
	case q.receives(key):
		c.elsewhere[key] = slices.ContainsFunc(others, func(binding string) bool {
			name, _, _ := parseBinding(binding)
			return name == key
		})
	default:
		found, _ := c.has("set", q.namespace+bindingPrefix+key) // c.failure has the error
		c.elsewhere[key] = found || c.otherReceives(key)
	}
	return c.elsewhere[key]
}

// requeueCelery makes a message of protocol 2 from a task's result.
func requeueCelery(q *Queue, e element) (push, string) {
	var m struct {
		Status, Name, Queue string
		Args, Kwargs        json.RawMessage
	}
	switch err := json.Unmarshal([]byte(e.text), &m); {
	case err != nil:
		return push{}, `its arguments have NaN or Infinity, or Celery's result_serializer is not "json"; send it again from the application`
	case m.Status == "REVOKED":
		return push{}, "it was revoked, so workers would discard it"
	case m.Name == "" || m.Args == nil || m.Kwargs == nil:
		return push{}, "Celery has not stored its name and arguments, which needs result_extended = True and a task that has run"
	case !q.receives(m.Queue):
		return push{}, "its result does not say that it ran in this queue"
	}
	type object = map[string]any
	message := asJSON(object{
		"body": []byte(asJSON([]any{m.Args, m.Kwargs, object{}})), "content-type": "application/json", "content-encoding": "utf-8",
		"headers": object{"lang": "py", "task": m.Name, "id": e.id, "root_id": e.id, "retries": 0, "origin": "trivet"},
		"properties": object{
			"correlation_id": e.id, "delivery_tag": rand.Text(), "delivery_mode": 2, "priority": 0, "body_encoding": "base64",
			"delivery_info": object{"exchange": "", "routing_key": q.local()},
		},
	})
	return push{key: q.Key, command: "LPUSH", body: string(message)}, ""
}

// celeryResultAt returns the details for lua/celery.lua.
func celeryResultAt(q *Queue, e element) []string {
	key := q.places[Failed][e.after.source].results.prefix + e.id
	return []string{key, fmt.Sprintf("%x", sha1.Sum([]byte(e.text))), strconv.Itoa(*cmp.Or(q.resultsDB, &q.DB)), strconv.Itoa(q.DB)}
}

// celeryRetries is the review of Celery tasks that are to be retried.
type celeryRetries struct {
	all        bool // the tasks are not named
	again      bool // one of them was retried before
	unprefixed bool // one of their results has no prefix
}

// admit refuses a task that may be another queue's, since the wrong worker would drop it. A result does not name its exchange.
func (r *celeryRetries) admit(c *client, batch []element) ([]element, error) {
	for _, e := range batch {
		if wasRetried(e.text) {
			if err := r.admitAgain(c, e.id); err != nil {
				return nil, err
			}
		}
		r.unprefixed = r.unprefixed || c.queue.places[Failed][e.after.source].results.prefix == "celery-task-meta-"
		if key := jsonString(e.text, "queue"); key != c.queue.local() && c.queue.receives(key) && c.otherReceives(key) {
			return nil, errorf(ErrUnsupported, "task %s may have run in another queue that the routing key %s leads to; send it again with Celery, and retry the others by their IDs",
				printable(e.id), printable(key))
		}
	}
	return batch, nil
}

// admitAgain refuses a task whose last retry is still there.
func (r *celeryRetries) admitAgain(c *client, id string) error {
	q := c.queue
	r.again = true
	for _, s := range []State{Waiting, Running} {
		p := q.shared[s]
		if p == nil {
			p = q.places[s]
		}
		if missing, err := q.selectNamed(c, s, p, []string{id}, func(element) {}); err != nil || len(missing) == 0 {
			return cmp.Or(err, errorf(ErrNotFound, "task %s was retried already, and is %s", printable(id), s))
		}
	}
	return nil
}

func (r *celeryRetries) conclude(c *client, p *Plan) error {
	if q := c.queue; p.Count == 0 {
		return errorf(ErrNotFound, "database %d has no such failure of %s; if Celery's result_backend is another database, name that one", *cmp.Or(q.resultsDB, &q.DB), printable(q.Name))
	}
	if other := r.namesake(c); other != "" && r.all {
		return errorf(ErrUnsupported, "these results may also be those of %s, and the wrong worker would drop a task; retry this queue's by their IDs", other)
	} else if other != "" {
		p.warn("This goes to database %d, but the result may also be one of %s. The wrong worker drops a task.", c.queue.DB, other)
	}
	if r.again {
		p.warn("This includes a task that was retried before and has no result since, so it may be running or done.")
	}
	p.warn("A task runs again alone: Celery does not store its chain, chord, callbacks or options.")
	p.warn("It gets its arguments as the failed run left them, in JSON, which has no tuples or numeric keys: workers drop it unless their accept_content has json and they can decode each __value__. You can then retry it again by its ID.")
	return nil
}

// namesake describes a queue of the same name that may share the results, or returns "". A result does not name its broker.
func (r *celeryRetries) namesake(c *client) string {
	q := c.queue
	if !r.unprefixed {
		return ""
	}
	v, _ := c.call("QUEUE", "LIST", "SEARCH", q.local()) // Redis has no such list
	reply, _ := v.([]any)
	listed, _ := decodeAnswer(reply)
	for _, f := range listed.found {
		shares := f.db == q.DB && f.name != q.Name || f.db != q.DB && *cmp.Or(q.resultsDB, &q.DB) != q.DB
		if f.library == q.library && f.local() == q.local() && shares {
			return fmt.Sprintf("%s (database %d)", printable(f.name), f.db)
		}
	}
	return ""
}

// Package celery is the adapter for Celery.
package celery

import (
	"cmp"
	_ "embed"
	"encoding/base64"
	"encoding/json"
	"regexp"
	"strconv"
	"strings"

	"github.com/trivetdb/trivet/node/queues/internal/model"
	"github.com/trivetdb/trivet/node/queues/internal/payload"
	"github.com/trivetdb/trivet/node/queues/internal/place"
	"github.com/trivetdb/trivet/node/queues/internal/wire"
)

// kombuSeparator is the default of the transport option sep. Kombu puts it between the parts of
// a binding, and between a queue's name and a priority.
const kombuSeparator = "\x06\x16"

const celeryName = "celery"

// Library finds the queues of kombu's exchanges, other than those by which the workers talk to one another. The
// namespace is the transport option global_keyprefix.
var Library = &model.Library{
	Name:  celeryName,
	Queue: celeryQueue,
	Shared: func(namespace string) map[model.State]place.Place {
		return map[model.State]place.Place{model.Running: unacked(namespace)}
	},
	QueueOf:     queueOf,
	Owns:        func(key string) bool { return strings.Contains(key, kombuSeparator) },
	Bookkeeping: `_kombu\.binding\.|\.pidbox`,
	Recognizer: model.Recognizer{
		Markers: []wire.Pattern{wire.Glob("set", "*"+bindingPrefix+"*"), wire.Glob("list", "*"+kombuSeparator+"*")},
		ShownBy: boundQueues, Guess: guessCelery, Exists: celeryExists,
	},
	Reader: model.Reader{
		Decode: decodeCelery, Outcome: celeryOutcome, ResultsApart: true,
		NoOutcome: "; a task that has ended is found only if result_backend is this server, and you name its database unless that is the queue's",
	},
	Monitor: model.Monitor{Workers: model.Takers, Abandoned: takersGone, Refine: func(_ *wire.Client, q *model.Queue, _ map[string]int64) {
		if l := q.Limit; l != nil && q.Waiting != nil && l.MaxJobs > 0 { // so that the alert fires even if the limit misses a separator
			l.Used = max(l.Used, float64(*q.Waiting)/float64(l.MaxJobs))
		}
	}},
	Editor: model.Editor{
		Actions: map[model.State][]model.Action{model.Running: {model.Release, model.Delete}, model.Failed: {model.Retry}}, Script: celeryLua, Requeue: requeueCelery,
		Reviews: model.Reviews{model.Retry: reviewRetries, model.Release: reviewRelease},
		Edit: func(_ *wire.Client, _ *model.Queue, e place.Element, data string) (string, error) {
			return payload.WithArguments(e.Text, data)
		},
	},
	Mover: model.Mover{Format: celeryFormat, Reserves: func(to *model.Queue) bool { return to.Absent && kombuKeys.MatchString(to.Key) }},
	Restorer: &model.Restorer{
		ByID: true, ReusesIDs: true, Sources: restoreSources, Prepare: prepareCelery, Put: putCelery, Carries: isChordCommand,
		Unbound: unbound, Find: findUnbound, Unlisted: allUnbound,
		QueueAt: func(name string, a model.Addition) (model.Entry, bool) { return celeryQueueAt(name, a.Key, a.Job) },
	},
}

var kombuKeys = regexp.MustCompile(`unacked(_index|_mutex)?$|_kombu\.binding\.`)

var celeryFormat = &model.Format{
	Matches: isTask, CheckList: checkUnbound, Risky: func(isNew bool) bool { return !isNew },
	// Celery itself sends to a queue through the exchange without a name, which needs no binding.
	Reroute: func(job, queue string) string {
		job = payload.ReplaceJSON(job, "", "properties", "delivery_info", "exchange")
		return payload.ReplaceJSON(job, queue, "properties", "delivery_info", "routing_key")
	},
	Sibling: func(from *model.Queue, e model.Entry) (model.Entry, bool) {
		e.Layout = &model.Layout{Namespace: e.Namespace, Separator: from.Separator}
		return e, !strings.Contains(e.Local(), cmp.Or(e.Separator, kombuSeparator)) && !strings.Contains(e.Name, kombuSeparator)
	},
	Registration: func(c *wire.Client, q *model.Queue) ([]string, error) {
		set, member := usualBinding(q.Entry)
		if n, err := c.Integer("EXISTS", set); err != nil || n > 0 { // a binding in an existing exchange would change where its messages go
			return nil, err
		}
		return []string{set, member}, nil
	},
}

func isTask(job string) bool {
	return strings.Contains(job, `"delivery_info"`) && strings.HasPrefix(payload.JSONAt(job, "properties", "delivery_info"), "{")
}

// bindingPrefix and the name of an exchange make the key of its bindings.
const bindingPrefix = "_kombu.binding."

// kombuSeparators are those that are recognized. Celery's documentation suggests the colon.
var kombuSeparators = []string{kombuSeparator, ":", "::", "|", "/", "#", ";", ","}

// usualBinding is that of a queue with an exchange of its own.
func usualBinding(e model.Entry) (set, member string) {
	return e.Namespace + bindingPrefix + e.Local(), e.Local() + strings.Repeat(cmp.Or(e.Separator, kombuSeparator), 2) + e.Local()
}

// celeryQueue has a list for each priority, because the option priority_steps is not stored.
// Workers take priority 0 first.
func celeryQueue(e model.Entry) model.Queue {
	waiting := place.InList(e.Name, place.Back)
	for priority := 1; priority <= 9; priority++ {
		part := strconv.Itoa(priority)
		waiting = append(waiting, place.InList(e.Name+cmp.Or(e.Separator, kombuSeparator)+part, place.Back).Named(part).Direct()...)
	}
	var ended place.Place
	prefixes := []string{e.Namespace}
	if e.Namespace != "" { // the backend has its own global_keyprefix
		prefixes = append(prefixes, e.Namespace+"_", "")
	}
	for _, prefix := range prefixes {
		ended = append(ended, place.ResultStore{DB: e.DB, Prefix: prefix + "celery-task-meta-"}.Place()...)
	}
	return model.Queue{Key: e.Name, Places: map[model.State]place.Place{model.Waiting: waiting, model.Failed: ended, model.Completed: ended}}
}

func boundQueues(c *wire.Client, key string) (all []model.Entry, _ error) {
	namespace, _, binds := strings.Cut(key, bindingPrefix)
	if !binds {
		name, _, _ := strings.Cut(key, kombuSeparator)
		return model.Named(name), nil
	}
	err := c.Members(key, func(binding string) {
		if name, separator, ok := parseBinding(binding); ok && !strings.HasSuffix(name, ".pidbox") && !strings.HasPrefix(name, "celeryev.") {
			all = append(all, model.Entry{Name: namespace + name, Layout: &model.Layout{Namespace: namespace, Separator: separator, Exchange: key, Binding: binding}})
		}
	})
	return all, err
}

func guessCelery(text string) []model.Entry {
	names := []string{text}
	for _, separator := range prioritySeparators {
		if name, ok := strings.CutSuffix(text[:max(len(text)-1, 0)], separator); ok { // before a priority
			names = append(names, name)
		}
	}
	return model.Named(names...)
}

func celeryExists(c *wire.Client, e model.Entry) (bool, error) {
	if e.Exchange == "" {
		if found, err := c.IsMember(usualBinding(e)); found || err != nil {
			return found, err
		}
	} else if found, err := c.IsMember(e.Exchange, e.Binding); found || err != nil {
		return found, err
	}
	if strings.HasSuffix(e.Name, ".pidbox") {
		return false, nil
	}
	lists := []any{"EXISTS"} // Celery does not renew a binding that was flushed
	for priority := 1; priority <= 9; priority++ {
		lists = append(lists, e.Name+kombuSeparator+strconv.Itoa(priority))
	}
	n, err := c.Integer(lists...)
	if !wire.Fatal(err) { // the user may lack those keys, or Redis Cluster has them apart
		err = nil
	}
	return n > 0, err
}

// parseBinding splits a routing key, a pattern and a queue's name. Kombu cannot read a binding
// with more than two separators, so the separator is what occurs twice. But it need not read the usual one.
func parseBinding(binding string) (name, separator string, ok bool) {
	for size := 1; size <= 2 && len(binding) > 2*size; size++ {
		n := len(binding)/2 - size
		if name, separator = binding[:n], binding[n:n+size]; binding == name+separator+separator+name {
			return name, separator, true
		}
	}
	for _, separator := range kombuSeparators {
		if parts := strings.Split(binding, separator); len(parts) == 3 {
			return parts[2], separator, parts[2] != ""
		}
	}
	return "", "", false
}

// decodeCelery reads a message, or one that was fetched: it is in a list with its exchange and
// routing key then.
func decodeCelery(_ *wire.Client, q *model.Queue, e place.Element, j *model.Job) {
	var m struct {
		Body    string `json:"body"`
		Headers struct {
			ID   string `json:"id"`
			Task string `json:"task"`
			ETA  string `json:"eta"`
		} `json:"headers"`
	}
	if e.Holder == place.FromHash {
		j.ID, j.At = "", e.At // when a worker fetched it
		if name := queueOf(q.Entry, e.Text); name != q.Local() {
			j.Queue = name
		}
	}
	var fetched []json.RawMessage
	if json.Unmarshal([]byte(e.Text), &fetched) == nil && len(fetched) > 0 {
		e.Text = string(fetched[0])
	}
	if json.Unmarshal([]byte(e.Text), &m) != nil {
		return
	}
	j.ID, j.Name = m.Headers.ID, m.Headers.Task
	body, err := base64.StdEncoding.DecodeString(m.Body)
	var call []json.RawMessage // arguments, keyword arguments, callbacks
	if j.Stored = string(body); err == nil && json.Unmarshal(payload.Serialized(payload.Unpack(j.Stored, payload.MaxPickle+1)), &call) == nil && len(call) >= 2 {
		j.Data = payload.AsJSON(map[string]any{"args": call[0], "kwargs": call[1]})
	}
}

//go:embed celery.lua
var celeryLua string

package queues

import (
	"cmp"
	"encoding/base64"
	"encoding/json"
	"strconv"
	"strings"
)

// kombuSeparator is the default of the transport option sep. Kombu puts it between the parts of
// a binding, and between a queue's name and a priority.
const kombuSeparator = "\x06\x16"

var celery = &library{
	name:       "celery",
	recognizer: kombuBindings{},
	queue:      celeryQueue,
	shared: func(namespace string) map[State]place {
		return map[State]place{Running: at(namespace+"unacked", front)}
	},
	decode: decodeCelery, workers: takers, restorer: &restorer{byID: true, prepare: prepareCelery, put: putCelery},
	actions: map[State][]Action{Failed: {Retry}}, script: plainLua + celeryLua, requeue: requeueCelery,
	retrying: func(x *execution) review { return &celeryRetries{all: x.request.All} },
	edit:     func(_ *client, e element, data string) (string, error) { return withArguments(e.text, data) },
	outcome:  celeryOutcome, noOutcome: "; a task that has ended is found only if result_backend is this server, and you name its database unless that is the queue's",
	owns: func(key string) bool { return strings.Contains(key, kombuSeparator) },
	format: &format{
		matches: func(job string) bool {
			return strings.Contains(job, `"delivery_info"`) && strings.HasPrefix(jsonAt(job, "properties", "delivery_info"), "{")
		},
		// Celery itself sends to a queue through the exchange without a name, which needs no binding.
		reroute: func(job, queue string) string {
			job = replaceJSON(job, "", "properties", "delivery_info", "exchange")
			return replaceJSON(job, queue, "properties", "delivery_info", "routing_key")
		},
		sibling: func(from *Queue, e entry) (entry, bool) {
			e.layout = &layout{namespace: e.namespace, separator: from.separator}
			return e, !strings.Contains(e.local(), cmp.Or(e.separator, kombuSeparator)) && !strings.Contains(e.name, kombuSeparator)
		},
		registration: func(q *Queue) (set, member string) { return usualBinding(q.entry) },
	},
}

// bindingPrefix and the name of an exchange make the key of its bindings.
const bindingPrefix = "_kombu.binding."

// kombuSeparators are those that are recognized. Celery's documentation suggests the colon.
var kombuSeparators = []string{kombuSeparator, ":", "::", "|", "/", "#", ";", ","}

// usualBinding is that of a queue with an exchange of its own.
func usualBinding(e entry) (set, member string) {
	return e.namespace + bindingPrefix + e.local(), e.local() + strings.Repeat(cmp.Or(e.separator, kombuSeparator), 2) + e.local()
}

// celeryQueue has a list for each priority, because the option priority_steps is not stored.
// Workers take priority 0 first.
func celeryQueue(e entry) Queue {
	waiting := inList(e.name, back)
	for priority := 1; priority <= 9; priority++ {
		part := strconv.Itoa(priority)
		waiting = append(waiting, inList(e.name+cmp.Or(e.separator, kombuSeparator)+part, back).named(part)...)
	}
	var ended place
	prefixes := []string{e.namespace}
	if e.namespace != "" { // the backend has its own global_keyprefix
		prefixes = append(prefixes, e.namespace+"_", "")
	}
	for _, prefix := range prefixes {
		ended = append(ended, resultStore{prefix: prefix + "celery-task-meta-"}.place()...)
	}
	return Queue{Key: e.name, places: map[State]place{Waiting: waiting, Failed: ended, Completed: ended}}
}

// kombuBindings finds the queues of kombu's exchanges, other than those by which Celery's workers talk to one
// another. The namespace is the transport option global_keyprefix.
type kombuBindings struct{}

var kombuSigns = []pattern{glob("set", "*"+bindingPrefix+"*"), glob("list", "*"+kombuSeparator+"*")}

func (kombuBindings) signs() []pattern { return kombuSigns }

func (kombuBindings) shownBy(c *client, key string) (all []entry, _ error) {
	namespace, _, binds := strings.Cut(key, bindingPrefix)
	if !binds {
		name, _, _ := strings.Cut(key, kombuSeparator)
		return named(name), nil
	}
	err := c.members(key, func(binding string) {
		if name, separator, ok := parseBinding(binding); ok && !strings.HasSuffix(name, ".pidbox") && !strings.HasPrefix(name, "celeryev.") {
			all = append(all, entry{name: namespace + name, layout: &layout{namespace, separator, key, binding}})
		}
	})
	return all, err
}

func (kombuBindings) guess(text string) []entry {
	names := []string{text}
	for _, separator := range prioritySeparators {
		if name, ok := strings.CutSuffix(text[:max(len(text)-1, 0)], separator); ok { // before a priority
			names = append(names, name)
		}
	}
	return named(names...)
}

func (kombuBindings) exists(c *client, e entry) (bool, error) {
	if e.exchange == "" {
		if found, err := c.isMember(usualBinding(e)); found || err != nil {
			return found, err
		}
	} else if found, err := c.isMember(e.exchange, e.binding); found || err != nil {
		return found, err
	}
	if strings.HasSuffix(e.name, ".pidbox") {
		return false, nil
	}
	lists := []any{"EXISTS"} // Celery does not renew a binding that was flushed
	for priority := 1; priority <= 9; priority++ {
		lists = append(lists, e.name+kombuSeparator+strconv.Itoa(priority))
	}
	n, err := c.integer(lists...)
	if !failed(err) { // the user may lack those keys, or Redis Cluster has them apart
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
func decodeCelery(_ *client, e element, j *Job) {
	var m struct {
		Body    string `json:"body"`
		Headers struct {
			ID   string `json:"id"`
			Task string `json:"task"`
			ETA  string `json:"eta"`
		} `json:"headers"`
	}
	var fetched []json.RawMessage
	if json.Unmarshal([]byte(e.text), &fetched) == nil && len(fetched) > 0 {
		e.text = string(fetched[0])
	}
	if json.Unmarshal([]byte(e.text), &m) != nil {
		return
	}
	j.ID, j.Name = m.Headers.ID, m.Headers.Task
	body, err := base64.StdEncoding.DecodeString(m.Body)
	var call []json.RawMessage // arguments, keyword arguments, callbacks
	if j.stored = string(body); err == nil && json.Unmarshal(serialized(unpack(j.stored, maxPickle+1)), &call) == nil && len(call) >= 2 {
		j.Data = asJSON(map[string]any{"args": call[0], "kwargs": call[1]})
	}
}

func prepareCelery(p *restorePass, q *queueRestore) error {
	set, member := usualBinding(q.entry)
	if had, err := p.then.isMember(set, member); !had && q.exchange == "" { // the name may have a prefix
		return err
	}
	_, err := p.now.call("SADD", cmp.Or(q.exchange, set), cmp.Or(q.binding, member))
	return err
}

// putCelery lets a task that a worker had fetched wait again. Those include all with a countdown.
func putCelery(p *restorePass, q *queueRestore, j oldJob) (decision, error) {
	if j.state != Running {
		return p.chords.put(p, j.text, j.back())
	}
	exchange, route := jsonString(j.text, "1"), jsonString(j.text, "2")
	bindings, err := p.then.texts("SMEMBERS", q.namespace+bindingPrefix+exchange)
	ours := exchange == "" && route == q.local()
	for _, binding := range bindings {
		if name, _, _ := parseBinding(binding); name == q.local() {
			ours = ours || routes(binding, route)
		}
	}
	if !ours {
		return decision{}, err
	}
	task := jsonAt(j.text, "0")
	return p.chords.put(p, task, []any{"LPUSH", q.Key, task})
}

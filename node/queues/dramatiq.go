package queues

import (
	"cmp"
	"encoding/json"
	"strings"
)

var dramatiq = &library{
	name: "dramatiq", recognizer: dramatiqKeys{}, queue: dramatiqQueue, decode: decodeDramatiq,
	ids: true, hidesIDs: true, stampsOnce: true, owns: hasPrefix(dramatiqDefault),
	actions: map[State][]Action{Failed: {Retry, Delete}}, script: dramatiqLua, edit: editDramatiq, restorer: dramatiqRestorer,
	retryWarning: "A message that is older than its actor's max_age fails again without running.",
}

// dramatiqKeys finds queues by their messages. A queue's delayed messages are in a queue of
// their own with DQ behind its name, the dead ones in XQ.
type dramatiqKeys struct{}

// dramatiqDefault is the namespace that names leave out.
const dramatiqDefault = "dramatiq:"

var dramatiqSigns = []pattern{glob("hash", "*.msgs"), glob("hash", "*.DQ.msgs"), glob("hash", "*.XQ.msgs"), glob("list", dramatiqDefault+"*")}

func (dramatiqKeys) signs() []pattern { return dramatiqSigns }

func (r dramatiqKeys) shownBy(_ *client, key string) ([]entry, error) { return r.guess(key), nil }

func (dramatiqKeys) guess(name string) []entry {
	for _, suffix := range []string{".msgs", ".DQ", ".XQ"} {
		name = strings.TrimSuffix(name, suffix)
	}
	namespace := name[:strings.LastIndexByte(name, ':')+1]
	if namespace == dramatiqDefault {
		return named(name[len(namespace):])
	}
	return []entry{{name: name, layout: inNamespace(namespace)}}
}

func (dramatiqKeys) exists(c *client, e entry) (bool, error) {
	if e.namespace == "" {
		found, err := c.hasAny(dramatiqDefault+e.name, append(dramatiqSigns[:3:3], pattern{kind: "list"})...)
		return found || err == nil && c.drained(dramatiqDefault+e.name), err
	}
	if found, err := c.has("zset", e.namespace+"__heartbeats__"); !found {
		return false, err
	}
	found, err := c.hasAny(e.name, dramatiqSigns[:3]...)
	if gone, _ := c.has("none", e.name); !found && err == nil && gone {
		found = c.drained(e.name)
	}
	return found, err
}

// dramatiqQueue counts as running what workers have fetched: messages stay until they are
// acknowledged.
func dramatiqQueue(e entry) Queue {
	key := cmp.Or(e.namespace, dramatiqDefault) + e.local()
	return Queue{Key: key, helpers: []string{key + ".DQ"}, places: map[State]place{
		Waiting: at(key, front),
		Running: computed(func(c *client) (int64, error) {
			waiting, err := c.length(key)
			if err != nil {
				return 0, err
			}
			all, err := c.length(key + ".msgs")
			return max(all-waiting, 0), err
		}, nil),
		Delayed: at(key+".DQ.msgs", front).timed(dramatiqDue),
		Failed:  newestFirst(key + ".XQ"),
	}}
}

// dramatiqDue reads a delayed message. They are in no order, so others may be due earlier.
func dramatiqDue(e element) float64 {
	eta, _ := decimal(jsonAt(e.text, "options", "eta"))
	return eta / 1000
}

func decodeDramatiq(c *client, e element, j *Job) {
	if !strings.HasPrefix(e.text, "{") {
		for _, suffix := range []string{".msgs", ".XQ.msgs"} {
			if data, _ := c.text("HGET", c.queue.Key+suffix, e.text); data != "" {
				e.text = data
			}
		}
	}
	var m struct {
		ID      string          `json:"message_id"`
		Actor   string          `json:"actor_name"`
		Args    json.RawMessage `json:"args"`
		Kwargs  json.RawMessage `json:"kwargs"`
		At      float64         `json:"message_timestamp"`
		Options struct {
			ETA       float64 `json:"eta"`
			Retries   int64   `json:"retries"`
			Traceback string  `json:"traceback"`
		} `json:"options"`
	}
	if j.Raw = e.text; json.Unmarshal(pythonJSON(e.text), &m) == nil {
		j.ID, j.Name, j.At, j.Error = m.ID, m.Actor, max(m.At, m.Options.ETA)/1000, lastLine(m.Options.Traceback)
		j.Stack, j.Attempts, j.FailedAt = m.Options.Traceback, m.Options.Retries, e.at/1000
		if j.State == Failed { // the message is stored as it was before the last attempt
			j.Attempts++
		}
		j.Data = asJSON(map[string]any{"args": m.Args, "kwargs": m.Kwargs})
	}
}

func editDramatiq(c *client, e element, data string) (string, error) {
	message, err := c.text("HGET", c.queue.Key+".XQ.msgs", e.text)
	if err != nil {
		return "", err
	}
	return withArguments(message, data)
}

// Package dramatiq is the adapter for Dramatiq.
package dramatiq

import (
	"cmp"
	_ "embed"
	"encoding/json"
	"slices"
	"strings"

	"github.com/trivetdb/trivet/node/queues/internal/model"
	"github.com/trivetdb/trivet/node/queues/internal/payload"
	"github.com/trivetdb/trivet/node/queues/internal/place"
	"github.com/trivetdb/trivet/node/queues/internal/wire"
)

// Library finds queues by their messages. A queue's delayed messages are in a queue of their own with DQ behind its
// name, the dead ones in XQ.
var Library = &model.Library{
	Name: "dramatiq", Queue: dramatiqQueue, Owns: model.HasPrefix(dramatiqDefault), Bookkeeping: `:__heartbeats__$`,
	IDs: true, HidesIDs: true, StampsOnce: true,
	Recognizer: model.Recognizer{Markers: dramatiqMarkers, Guess: guessDramatiq, Exists: dramatiqExists},
	Storage:    model.Storage{JobHashes: func(q *model.Queue) []string { return []string{q.Key + ".msgs", q.Key + ".XQ.msgs"} }},
	Reader:     model.Reader{Decode: decodeDramatiq},
	Monitor:    model.Monitor{Abandoned: heartbeatsMissed},
	Editor: model.Editor{
		Actions: map[model.State][]model.Action{model.Running: {model.Release, model.Delete}, model.Failed: {model.Retry, model.Delete}}, Script: dramatiqLua, Edit: editDramatiq,
		Warnings: map[model.Action]string{model.Retry: "A message that is older than its actor's max_age fails again without running."},
	},
	Restorer: dramatiqRestorer,
}

// dramatiqDefault is the namespace that names leave out.
const dramatiqDefault = "dramatiq:"

var dramatiqMarkers = []wire.Pattern{wire.Glob("hash", "*.msgs"), wire.Glob("hash", "*.DQ.msgs"), wire.Glob("hash", "*.XQ.msgs"), wire.Glob("list", dramatiqDefault+"*")}

func guessDramatiq(name string) []model.Entry {
	for _, suffix := range []string{".msgs", ".DQ", ".XQ"} {
		name = strings.TrimSuffix(name, suffix)
	}
	namespace := name[:strings.LastIndexByte(name, ':')+1]
	if namespace == dramatiqDefault {
		return model.Named(name[len(namespace):])
	}
	return []model.Entry{{Name: name, Layout: model.InNamespace(namespace)}}
}

func dramatiqExists(c *wire.Client, e model.Entry) (bool, error) {
	if e.Namespace == "" {
		found, err := c.HasAny(dramatiqDefault+e.Name, append(dramatiqMarkers[:3:3], wire.Pattern{Kind: "list"})...)
		return found || err == nil && c.Drained(dramatiqDefault+e.Name), err
	}
	if found, err := c.Has("zset", e.Namespace+"__heartbeats__"); !found {
		return false, err
	}
	found, err := c.HasAny(e.Name, dramatiqMarkers[:3]...)
	if gone, _ := c.Has("none", e.Name); !found && err == nil && gone {
		found = c.Drained(e.Name)
	}
	return found, err
}

func dramatiqQueue(e model.Entry) model.Queue {
	key := cmp.Or(e.Namespace, dramatiqDefault) + e.Local()
	return model.Queue{Key: key, Helpers: []string{key + ".DQ"}, Places: map[model.State]place.Place{
		model.Waiting: place.At(key, place.Front),
		model.Running: fetched(e, key),
		model.Delayed: place.At(key+".DQ.msgs", place.Front).Timed(dramatiqDue),
		model.Failed:  place.NewestFirst(key + ".XQ"),
	}}
}

// dramatiqDue reads a delayed message. They are in no order, so others may be due earlier.
func dramatiqDue(e place.Element) float64 {
	eta, _ := wire.Decimal(payload.JSONAt(e.Text, "options", "eta"))
	return eta / 1000
}

func decodeDramatiq(c *wire.Client, q *model.Queue, e place.Element, j *model.Job) {
	if !strings.HasPrefix(e.Text, "{") {
		for _, suffix := range []string{".msgs", ".XQ.msgs"} {
			if data, _ := c.Text("HGET", q.Key+suffix, e.Text); data != "" {
				e.Text = data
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
	if j.Raw = e.Text; json.Unmarshal(payload.PythonJSON(e.Text), &m) == nil {
		j.ID, j.Name, j.At, j.Error = m.ID, m.Actor, max(m.At, m.Options.ETA)/1000, payload.LastLine(m.Options.Traceback)
		j.Stack, j.Attempts = m.Options.Traceback, m.Options.Retries
		if j.State == model.Failed { // the message is stored as it was before the last attempt
			j.Attempts++
			j.FailedAt = e.At / 1000
		}
		j.Data = payload.AsJSON(map[string]any{"args": m.Args, "kwargs": m.Kwargs})
	}
}

func editDramatiq(c *wire.Client, q *model.Queue, e place.Element, data string) (string, error) {
	message, err := c.Text("HGET", q.Key+".XQ.msgs", e.Text)
	if err != nil {
		return "", err
	}
	return payload.WithArguments(message, data)
}

//go:embed dramatiq.lua
var dramatiqLua string

// dramatiq lists the IDs of messages, and keeps their text in a hash beside each list. A message gets a new ID when it
// becomes due or is retried, so its message_id tells it apart.
var dramatiqRestorer = &model.Restorer{
	ByID: true, Sources: dramatiqSources, Identify: identifyDramatiq, Put: putDramatiq, Data: dramatiqData,
	QueueAt: func(name string, a model.Addition) (model.Entry, bool) {
		if a.LastHash != a.Key+".msgs" {
			return model.Entry{}, false
		}
		e := guessDramatiq(a.Key)[0]
		return e, e.Name == name || dramatiqQueue(e).Key == name
	},
}

// dramatiqSources counts as running all that workers hold, which includes most delayed messages.
func dramatiqSources(c *wire.Client, q *model.Queue, state model.State) (all place.Place, _ error) {
	if state == model.Delayed {
		return place.InList(q.Key+".DQ", place.Front), nil
	} else if state != model.Running {
		return append(all, q.Places[state]...), nil
	}
	namespace := strings.TrimSuffix(q.Key, q.Local())
	workers, err := c.Texts("ZRANGE", namespace+"__heartbeats__", 0, -1)
	for _, worker := range workers {
		held := namespace + "__acks__." + worker + "." + q.Local()
		all = slices.Concat(all, place.At(held, place.Front), place.At(held+".DQ", place.Front))
	}
	return all, err
}

// dramatiqData returns the HSET that stores a message, or nil if there is none.
func dramatiqData(c *wire.Client, q *model.Queue, id string) ([]string, error) {
	for _, list := range []string{"", ".DQ", ".XQ"} {
		hash := q.Key + list + ".msgs"
		if message, err := c.Text("HGET", hash, id); err != nil {
			return nil, err
		} else if message != "" {
			return []string{"HSET", hash, id, message}, nil
		}
	}
	return nil, nil
}

// withoutData begins the identity of an ID whose message is gone.
const withoutData = "\x00"

func identifyDramatiq(c *wire.Client, q *model.Queue, id string) string {
	store, _ := dramatiqData(c, q, id) // a survey reads the queue again if two readings differ
	if store == nil {
		return withoutData + id
	}
	return cmp.Or(payload.JSONString(string(payload.PythonJSON(store[3])), "message_id"), id)
}

func putDramatiq(p *model.Pass, q *model.Queue, j model.OldJob) (model.Decision, error) {
	store, err := dramatiqData(p.Then, q, j.Text)
	if store == nil {
		return model.Decision{Hollow: true}, err
	}
	p.Handle(store[1])
	list := [][]any{{"RPUSH", strings.TrimSuffix(store[1], ".msgs"), j.Text}}
	if j.State == model.Failed {
		list[0] = j.Back()
	} else if j.Present[model.Fingerprint(withoutData+j.Text)] > 0 {
		list = append(model.Unlist(list), list...)
	}
	barrier, err := groupBarrier(p, store[3])
	return model.Decision{Commands: slices.Concat(barrier, [][]any{{"HSET", store[1], j.Text, store[3]}}, list)}, err
}

// groupBarrier returns the command that brings back the count of a message's group. Without it, each part would call back.
func groupBarrier(p *model.Pass, message string) ([][]any, error) {
	if !strings.Contains(message, "group_completion_uuid") {
		return nil, nil
	}
	key := payload.JSONString(string(payload.PythonJSON(message)), "options", "group_completion_uuid")
	left, err := p.Then.Text("GET", key)
	if left == "" {
		return nil, err
	}
	p.Handle(key)
	// Once a group has finished, its count stays at 0.
	const day = 86400
	if now, err := p.Now.Text("GET", key); err != nil || now == "0" {
		return [][]any{{"SET", key, left, "EX", day}}, err
	}
	return [][]any{{"SET", key, left, "EX", day, "NX"}}, nil
}

package queues

import (
	"encoding/json"
	"strings"
)

var taskiq = &library{
	name: "taskiq", recognizer: taskiqKeys{},
	queue:  func(e entry) Queue { return Queue{Key: e.name, places: plain(e.name, back)} },
	decode: decodeTaskiq, format: taskiqFormat, owns: hasPrefix("taskiq:"),
}

type taskiqKeys struct{}

var taskiqSigns = []pattern{glob("list", "taskiq*"), glob("stream", "taskiq*")}

func (taskiqKeys) signs() []pattern { return taskiqSigns }

func (r taskiqKeys) shownBy(_ *client, key string) ([]entry, error) { return r.guess(key), nil }

func (taskiqKeys) guess(text string) []entry {
	if _, ok := taskiqName(text); ok && !strings.Contains(text, ":time:") { // which is a schedule
		return named(text)
	}
	return nil
}

func (taskiqKeys) exists(c *client, e entry) (bool, error) {
	return c.hasAny(e.name, pattern{kind: "list"}, pattern{kind: "stream"})
}

// A message of taskiq names its queue only if it was not sent to the broker's own.
var taskiqFormat = &format{
	matches: func(job string) bool {
		return strings.Contains(job, `"task_name"`) && jsonString(job, "task_name") != "" && strings.HasPrefix(jsonAt(job, "labels"), "{")
	},
	pluggable: true,
	reroute:   func(job, queue string) string { return replaceJSON(job, queue, "labels", "queue_name") },
	nameOf:    taskiqName,
}

func taskiqName(key string) (string, bool) {
	return key, key == "taskiq" || strings.HasPrefix(key, "taskiq:")
}

func decodeTaskiq(_ *client, e element, j *Job) {
	var m struct {
		ID     string          `json:"task_id"`
		Name   string          `json:"task_name"`
		Args   json.RawMessage `json:"args"`
		Kwargs json.RawMessage `json:"kwargs"`
	}
	if json.Unmarshal([]byte(e.text), &m) == nil {
		j.ID, j.Name, j.Data = m.ID, m.Name, asJSON(map[string]any{"args": m.Args, "kwargs": m.Kwargs})
	}
	j.At = e.at
}

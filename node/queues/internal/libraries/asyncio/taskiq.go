package asyncio

import (
	"encoding/json"
	"strings"

	"github.com/trivetdb/trivet/node/queues/internal/model"
	"github.com/trivetdb/trivet/node/queues/internal/payload"
	"github.com/trivetdb/trivet/node/queues/internal/place"
	"github.com/trivetdb/trivet/node/queues/internal/wire"
)

var Taskiq = &model.Library{
	Name: "taskiq", Owns: model.HasPrefix("taskiq:"), Reader: model.Reader{Decode: decodeTaskiq}, Mover: model.Mover{Format: taskiqFormat},
	Queue: func(e model.Entry) model.Queue {
		return model.Queue{Key: e.Name, Places: model.PlainPlaces(e.Name, place.Back)}
	},
	Recognizer: model.Recognizer{
		Markers: []wire.Pattern{wire.Glob("list", "taskiq*"), wire.Glob("stream", "taskiq*")}, Guess: guessTaskiq,
		Exists: model.ByKeys{Keys: []wire.Pattern{wire.Glob("list", "*"), wire.Glob("stream", "*")}}.Exists,
	},
}

func guessTaskiq(text string) []model.Entry {
	if _, ok := taskiqName(text); ok && !strings.Contains(text, ":time:") { // which is a schedule
		return model.Named(text)
	}
	return nil
}

// A message of taskiq names its queue only if it was not sent to the broker's own.
var taskiqFormat = &model.Format{
	Matches: func(job string) bool {
		return strings.Contains(job, `"task_name"`) && payload.JSONString(job, "task_name") != "" && strings.HasPrefix(payload.JSONAt(job, "labels"), "{")
	},
	Pluggable: true,
	Reroute:   func(job, queue string) string { return payload.ReplaceJSON(job, queue, "labels", "queue_name") },
	NameOf:    taskiqName,
}

func taskiqName(key string) (string, bool) {
	return key, key == "taskiq" || strings.HasPrefix(key, "taskiq:")
}

func decodeTaskiq(_ *wire.Client, _ *model.Queue, e place.Element, j *model.Job) {
	var m struct {
		ID     string          `json:"task_id"`
		Name   string          `json:"task_name"`
		Args   json.RawMessage `json:"args"`
		Kwargs json.RawMessage `json:"kwargs"`
	}
	if json.Unmarshal([]byte(e.Text), &m) == nil {
		j.ID, j.Name, j.Data = m.ID, m.Name, payload.AsJSON(map[string]any{"args": m.Args, "kwargs": m.Kwargs})
	}
	j.At = e.At
}

package asyncio

import (
	"encoding/json"

	"github.com/trivetdb/trivet/node/queues/internal/model"
	"github.com/trivetdb/trivet/node/queues/internal/payload"
	"github.com/trivetdb/trivet/node/queues/internal/place"
	"github.com/trivetdb/trivet/node/queues/internal/wire"
)

var SAQ = &model.Library{
	Name: "saq",
	Recognizer: model.ByKeys{Keys: []wire.Pattern{
		wire.Glob("zset", "saq:*:incomplete"), wire.Glob("zset", "saq:*:stats"), wire.Glob("list", "saq:*:queued"), wire.Glob("list", "saq:*:active"),
	}}.Recognizer(),
	Queue: func(e model.Entry) model.Queue {
		prefix := "saq:" + e.Name + ":"
		return model.Queue{Key: prefix + "queued", Places: map[model.State]place.Place{
			model.Waiting: place.At(prefix+"queued", place.Front), model.Running: place.At(prefix+"active", place.Front), model.Delayed: place.Between(prefix+"incomplete", 1, "+inf").Timed(place.ByScore),
		}}
	},
	Storage: model.Storage{JobKey: func(_ *model.Queue, key string) string { return key }},
	IDs:     true, StampsOnce: true, Reader: model.Reader{Decode: decodeSAQ}, Owns: model.HasPrefix("saq:"),
}

func decodeSAQ(c *wire.Client, _ *model.Queue, e place.Element, j *model.Job) {
	data, _ := c.Text("GET", e.Text)
	var m struct {
		Key       string          `json:"key"`
		Function  string          `json:"function"`
		Kwargs    json.RawMessage `json:"kwargs"`
		Queued    float64         `json:"queued"`
		Scheduled float64         `json:"scheduled"`
		Error     string          `json:"error"`
	}
	if j.Raw = data; json.Unmarshal([]byte(data), &m) == nil {
		j.ID, j.Name, j.Data, j.Error = m.Key, m.Function, m.Kwargs, payload.LastLine(m.Error)
		j.Stack = m.Error
		j.At = max(place.Seconds(m.Queued), place.Seconds(m.Scheduled))
	}
}

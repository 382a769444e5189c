package asyncio

import (
	"encoding/json"
	"strings"

	"github.com/trivetdb/trivet/node/queues/internal/model"
	"github.com/trivetdb/trivet/node/queues/internal/place"
	"github.com/trivetdb/trivet/node/queues/internal/wire"
)

// Streaq has a queue called NAME:PRIORITY for each priority.
var Streaq = &model.Library{
	Name:       "streaq",
	Recognizer: model.Recognizer{Markers: []wire.Pattern{wire.Glob("stream", "streaq:*"), wire.Glob("zset", "streaq:*")}, Guess: guessStreaq, Exists: streaqExists},
	Queue: func(e model.Entry) model.Queue {
		stream, delayed := streaqKeys(e)
		return model.Queue{Key: stream, Deletes: true, Places: map[model.State]place.Place{
			model.Waiting: place.Unread(stream), model.Running: place.Pending(stream), model.Delayed: place.At(delayed, place.Front).Timed(place.ByScore),
		}}
	},
	IDs: true, Reader: model.Reader{Decode: decodeStreaq}, Owns: model.HasPrefix("streaq:"),
}

func streaqKeys(e model.Entry) (stream, delayed string) {
	at := strings.LastIndexByte(e.Name, ':') + 1
	prefix, priority := "streaq:"+e.Name[:at]+"queues:", e.Name[at:]
	return prefix + priority, prefix + "delayed:" + priority
}

func guessStreaq(text string) []model.Entry {
	if name, priority, ok := strings.Cut(text, ":queues:"); ok {
		text = strings.TrimPrefix(name, "streaq:") + ":" + strings.TrimPrefix(priority, "delayed:")
	}
	return model.Named(text)
}

func streaqExists(c *wire.Client, e model.Entry) (bool, error) {
	stream, delayed := streaqKeys(e)
	return c.HasAny("", wire.Pattern{Kind: "stream", Prefix: stream}, wire.Pattern{Kind: "zset", Prefix: delayed})
}

func decodeStreaq(c *wire.Client, q *model.Queue, e place.Element, j *model.Job) {
	var entry struct {
		ID string `json:"task_id"`
	}
	if j.ID = e.Text; json.Unmarshal([]byte(e.Text), &entry) == nil && entry.ID != "" {
		j.ID = entry.ID
	}
	j.At = place.Seconds(e.At)
	name := q.Name[:strings.LastIndexByte(q.Name, ':')]
	decodePythonJob(c, "streaq:"+name+":task:data:"+j.ID, "t", j)
}

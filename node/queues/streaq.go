package queues

import (
	"encoding/json"
	"strings"
)

// streaq has a queue called NAME:PRIORITY for each priority.
var streaq = &library{
	name: "streaq", recognizer: streaqKeys{},
	queue: func(e entry) Queue {
		stream, delayed := streaqKeys{}.of(e)
		return Queue{Key: stream, deletes: true, places: map[State]place{
			Waiting: unread(stream), Running: pending(stream), Delayed: at(delayed, front).timed(byScore),
		}}
	},
	ids: true, decode: decodeStreaq, owns: hasPrefix("streaq:"),
}

type streaqKeys struct{}

var streaqSigns = []pattern{glob("stream", "streaq:*"), glob("zset", "streaq:*")}

func (streaqKeys) of(e entry) (stream, delayed string) {
	at := strings.LastIndexByte(e.name, ':') + 1
	prefix, priority := "streaq:"+e.name[:at]+"queues:", e.name[at:]
	return prefix + priority, prefix + "delayed:" + priority
}

func (streaqKeys) signs() []pattern { return streaqSigns }

func (r streaqKeys) shownBy(_ *client, key string) ([]entry, error) { return r.guess(key), nil }

func (streaqKeys) guess(text string) []entry {
	if name, priority, ok := strings.Cut(text, ":queues:"); ok {
		text = strings.TrimPrefix(name, "streaq:") + ":" + strings.TrimPrefix(priority, "delayed:")
	}
	return named(text)
}

func (r streaqKeys) exists(c *client, e entry) (bool, error) {
	stream, delayed := r.of(e)
	return c.hasAny("", pattern{kind: "stream", prefix: stream}, pattern{kind: "zset", prefix: delayed})
}

func decodeStreaq(c *client, e element, j *Job) {
	var entry struct {
		ID string `json:"task_id"`
	}
	if j.ID = e.text; json.Unmarshal([]byte(e.text), &entry) == nil && entry.ID != "" {
		j.ID = entry.ID
	}
	j.At = seconds(e.at)
	name := c.queue.Name[:strings.LastIndexByte(c.queue.Name, ':')]
	decodePythonJob(c, "streaq:"+name+":task:data:"+j.ID, "t", j)
}

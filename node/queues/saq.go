package queues

import "encoding/json"

var saq = &library{
	name: "saq",
	recognizer: byKeys{keys: []pattern{
		glob("zset", "saq:*:incomplete"), glob("zset", "saq:*:stats"), glob("list", "saq:*:queued"), glob("list", "saq:*:active"),
	}},
	queue: func(e entry) Queue {
		prefix := "saq:" + e.name + ":"
		return Queue{Key: prefix + "queued", places: map[State]place{
			Waiting: at(prefix+"queued", front), Running: at(prefix+"active", front), Delayed: between(prefix+"incomplete", 1, "+inf").timed(byScore),
		}}
	},
	ids: true, stampsOnce: true, decode: decodeSAQ, owns: hasPrefix("saq:"),
}

func decodeSAQ(c *client, e element, j *Job) {
	data, _ := c.text("GET", e.text)
	var m struct {
		Key       string          `json:"key"`
		Function  string          `json:"function"`
		Kwargs    json.RawMessage `json:"kwargs"`
		Queued    float64         `json:"queued"`
		Scheduled float64         `json:"scheduled"`
		Error     string          `json:"error"`
	}
	if j.Raw = data; json.Unmarshal([]byte(data), &m) == nil {
		j.ID, j.Name, j.Data, j.Error = m.Key, m.Function, m.Kwargs, lastLine(m.Error)
		j.Stack = m.Error
		j.At = max(seconds(m.Queued), seconds(m.Scheduled))
	}
}

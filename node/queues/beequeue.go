package queues

import (
	"cmp"
	"encoding/json"
	"strings"
)

var beeQueue = &library{
	name: "bee-queue",
	recognizer: beeKeys{byKeys{keys: []pattern{
		glob("list", "*:waiting"), glob("list", "*:active"), glob("zset", "*:delayed"), glob("set", "*:failed"), glob("set", "*:succeeded"),
		glob("string", beeDefault+"*:id"),
	}}},
	queue: func(e entry) Queue {
		prefix := beeBase(e) + ":"
		return Queue{Key: prefix + "waiting", prefix: prefix, places: map[State]place{
			Waiting: at(prefix+"waiting", back), Running: at(prefix+"active", back),
			Delayed: at(prefix+"delayed", front).timed(byScore), Failed: at(prefix+"failed", front),
		}}
	},
	ids: true, restorer: countingRestorer, stampsOnce: true, decode: decodeBee,
}

// beeDefault is the prefix that names leave out.
const beeDefault = "bq:"

func beeBase(e entry) string { return cmp.Or(e.namespace, beeDefault) + e.local() }

type beeKeys struct{ byKeys }

func (r beeKeys) shownBy(_ *client, key string) ([]entry, error) { return r.guess(key), nil }

func (r beeKeys) guess(text string) (all []entry) {
	for _, name := range append(r.names(text), text) {
		local, usual := strings.CutPrefix(name, beeDefault)
		all = append(all, named(local)...)
		if colon := strings.LastIndexByte(name, ':'); !usual && colon > 0 {
			all = append(all, entry{name: name, layout: inNamespace(name[:colon+1])})
		}
	}
	return all
}

func (r beeKeys) exists(c *client, e entry) (bool, error) {
	base := beeBase(e)
	if e.namespace == "" {
		if found, err := c.has("string", base+":id"); found {
			return true, err
		}
	} else if found, err := c.has("hash", base+":jobs"); !found {
		return false, err
	}
	return c.hasAny(base, r.keys...)
}

func decodeBee(c *client, e element, j *Job) {
	data, _ := c.text("HGET", c.queue.prefix+"jobs", e.text)
	var m struct {
		Data    json.RawMessage `json:"data"`
		Options struct {
			Timestamp   float64  `json:"timestamp"`
			Delay       float64  `json:"delay"`
			Stacktraces []string `json:"stacktraces"`
		} `json:"options"`
	}
	j.ID, j.Raw = e.text, data
	if json.Unmarshal([]byte(data), &m) == nil {
		j.Data, j.At = m.Data, max(m.Options.Timestamp, m.Options.Delay)/1000
		if n := len(m.Options.Stacktraces); n > 0 {
			j.Stack, j.Attempts = m.Options.Stacktraces[0], int64(n) // the newest comes first
			j.Error, _, _ = strings.Cut(j.Stack, "\n")
		}
	}
}

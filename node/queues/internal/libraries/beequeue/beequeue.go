// Package beequeue is the adapter for Bee-Queue.
package beequeue

import (
	"cmp"
	"encoding/json"
	"strings"

	"github.com/trivetdb/trivet/node/queues/internal/model"
	"github.com/trivetdb/trivet/node/queues/internal/place"
	"github.com/trivetdb/trivet/node/queues/internal/wire"
)

var Library = &model.Library{
	Name:       "bee-queue",
	Recognizer: model.Recognizer{Markers: beeKeys.Keys, Guess: guessBee, Exists: beeExists},
	Queue: func(e model.Entry) model.Queue {
		prefix := beeBase(e) + ":"
		return model.Queue{Key: prefix + "waiting", Prefix: prefix, Places: map[model.State]place.Place{
			model.Waiting: place.At(prefix+"waiting", place.Back), model.Running: place.At(prefix+"active", place.Back),
			model.Delayed: place.At(prefix+"delayed", place.Front).Timed(place.ByScore), model.Failed: place.At(prefix+"failed", place.Front),
		}}
	},
	Storage: model.Storage{JobHashes: func(q *model.Queue) []string { return []string{q.Prefix + "jobs"} }},
	IDs:     true, StampsOnce: true, Reader: model.Reader{Decode: decodeBee}, Restorer: &model.Restorer{ByKeys: true, Counters: []string{"id"}},
}

// beeDefault is the prefix that names leave out.
const beeDefault = "bq:"

func beeBase(e model.Entry) string { return cmp.Or(e.Namespace, beeDefault) + e.Local() }

var beeKeys = model.ByKeys{Keys: []wire.Pattern{
	wire.Glob("list", "*:waiting"), wire.Glob("list", "*:active"), wire.Glob("zset", "*:delayed"), wire.Glob("set", "*:failed"), wire.Glob("set", "*:succeeded"),
	wire.Glob("string", beeDefault+"*:id"),
}}

func guessBee(text string) (all []model.Entry) {
	for _, name := range append(beeKeys.Names(text), text) {
		local, usual := strings.CutPrefix(name, beeDefault)
		all = append(all, model.Named(local)...)
		if colon := strings.LastIndexByte(name, ':'); !usual && colon > 0 {
			all = append(all, model.Entry{Name: name, Layout: model.InNamespace(name[:colon+1])})
		}
	}
	return all
}

func beeExists(c *wire.Client, e model.Entry) (bool, error) {
	base := beeBase(e)
	if e.Namespace == "" {
		if found, err := c.Has("string", base+":id"); found {
			return true, err
		}
	} else if found, err := c.Has("hash", base+":jobs"); !found {
		return false, err
	}
	return c.HasAny(base, beeKeys.Keys...)
}

func decodeBee(c *wire.Client, q *model.Queue, e place.Element, j *model.Job) {
	data, _ := c.Text("HGET", q.Prefix+"jobs", e.Text)
	var m struct {
		Data    json.RawMessage `json:"data"`
		Options struct {
			Timestamp   float64  `json:"timestamp"`
			Delay       float64  `json:"delay"`
			Stacktraces []string `json:"stacktraces"`
		} `json:"options"`
	}
	j.ID, j.Raw = e.Text, data
	if json.Unmarshal([]byte(data), &m) == nil {
		j.Data, j.At = m.Data, max(m.Options.Timestamp, m.Options.Delay)/1000
		if n := len(m.Options.Stacktraces); n > 0 {
			j.Stack, j.Attempts = m.Options.Stacktraces[0], int64(n) // the newest comes first
			j.Error, _, _ = strings.Cut(j.Stack, "\n")
		}
	}
}

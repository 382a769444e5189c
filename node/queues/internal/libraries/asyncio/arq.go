// Package asyncio has the adapters for arq, SAQ, streaQ and taskiq, which are small libraries for Python's asyncio.
package asyncio

import (
	"strings"
	"time"

	"github.com/trivetdb/trivet/node/queues/internal/model"
	"github.com/trivetdb/trivet/node/queues/internal/payload"
	"github.com/trivetdb/trivet/node/queues/internal/pickle"
	"github.com/trivetdb/trivet/node/queues/internal/place"
	"github.com/trivetdb/trivet/node/queues/internal/wire"
)

// Arq finds its default queue and those named after it, and others by what their workers report.
var Arq = &model.Library{
	Name: "arq", Queue: arqQueue, IDs: true, Owns: model.HasPrefix("arq:"), Reader: model.Reader{Decode: decodeArq},
	Storage: model.Storage{JobKey: func(_ *model.Queue, id string) string { return "arq:job:" + id }},
	Editor:  model.Editor{Polls: true},
	Recognizer: model.Recognizer{
		Markers: []wire.Pattern{wire.Glob("zset", arqDefault+"*"), arqReport},
		ShownBy: func(_ *wire.Client, key string) ([]model.Entry, error) {
			return model.Named(strings.TrimSuffix(key, arqHealth)), nil
		},
		Guess:  func(text string) []model.Entry { return model.Named(text) },
		Exists: arqExists,
	},
}

const arqDefault, arqHealth = "arq:queue", ":health-check"

var arqReport = wire.Glob("string", "*"+arqHealth)

func arqExists(c *wire.Client, e model.Entry) (bool, error) {
	if strings.HasPrefix(e.Name, arqDefault) {
		return c.HasAny(e.Name, wire.Pattern{Kind: "zset"}, arqReport)
	}
	report, err := c.Text("GETRANGE", e.Name+arqHealth, 0, 64)
	return strings.Contains(report, "j_complete="), err
}

// arqQueue is a sorted set by the time at which jobs are due. Those that run are still in it.
func arqQueue(e model.Entry) model.Queue {
	key := e.Name
	running := func(c *wire.Client) (int64, error) {
		jobs, err := c.Texts("ZRANGE", key, "-inf", time.Now().UnixMilli(), "BYSCORE", "LIMIT", 0, 1000)
		if err != nil || len(jobs) == 0 {
			return 0, err
		}
		args := []any{"EXISTS"}
		for _, id := range jobs {
			args = append(args, "arq:in-progress:"+id)
		}
		return c.Integer(args...)
	}
	return model.Queue{Key: key, Places: map[model.State]place.Place{
		model.Waiting: place.Computed(
			func(c *wire.Client) (int64, error) {
				busy, err := running(c)
				if err != nil {
					return 0, err
				}
				due, err := c.Integer("ZCOUNT", key, "-inf", time.Now().UnixMilli())
				return max(due-busy, 0), err
			},
			func(c *wire.Client, n int) ([]place.Element, error) {
				return place.RangeByScore(c, key, "-inf", time.Now().UnixMilli(), n)
			},
		),
		model.Running: place.Computed(running, nil),
		model.Delayed: place.Computed(
			func(c *wire.Client) (int64, error) { return c.Integer("ZCOUNT", key, time.Now().UnixMilli()+1, "+inf") },
			func(c *wire.Client, n int) ([]place.Element, error) {
				return place.RangeByScore(c, key, time.Now().UnixMilli()+1, "+inf", n)
			},
		),
	}}
}

func decodeArq(c *wire.Client, _ *model.Queue, e place.Element, j *model.Job) {
	j.ID, j.At = e.Text, place.Seconds(e.At)
	decodePythonJob(c, "arq:job:"+e.Text, "et", j)
}

// decodePythonJob reads the pickled dictionary of arq and streaQ: f is the function, a and k
// are its arguments, and the time is in milliseconds.
func decodePythonJob(c *wire.Client, key, made string, j *model.Job) {
	data, _ := c.Text("GET", key)
	f, _ := pickle.Decode(data).(map[string]any)
	if f != nil {
		j.Name, j.Data = wire.Text(f["f"]), payload.AsJSON(map[string]any{"args": f["a"], "kwargs": f["k"]})
	}
	if at, ok := wire.Decimal(f[made]); ok && j.At == 0 {
		j.At = place.Seconds(at)
	}
	j.Raw, j.Stored = data, data
}

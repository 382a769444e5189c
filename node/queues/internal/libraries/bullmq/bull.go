package bullmq

import (
	"math"
	"slices"

	"github.com/trivetdb/trivet/node/queues/internal/model"
	"github.com/trivetdb/trivet/node/queues/internal/place"
	"github.com/trivetdb/trivet/node/queues/internal/wire"
)

// Bull is BullMQ's predecessor, which has the same jobs.
var Bull = &model.Library{
	Name: "bull",
	Recognizer: model.ByKeys{Nests: true, Confirm: isBull, Keys: []wire.Pattern{
		wire.Glob("list", "*:wait"), wire.Glob("list", "*:active"), wire.Glob("list", "*:paused"), wire.Glob("zset", "*:delayed"),
		wire.Glob("zset", "*:completed"), wire.Glob("zset", "*:failed"), wire.Glob("string", "*:stalled-check"),
	}}.Recognizer(),
	Queue: func(e model.Entry) model.Queue {
		prefix := e.Name + ":"
		return model.Queue{Key: prefix + "wait", Prefix: prefix, Places: map[model.State]place.Place{
			model.Waiting:   slices.Concat(place.At(prefix+"wait", place.Back), place.At(prefix+"paused", place.Back)),
			model.Running:   place.At(prefix+"active", place.Back),
			model.Delayed:   place.At(prefix+"delayed", place.Front).Named("delayed").Timed(bullDue),
			model.Failed:    place.NewestFirst(prefix + "failed"),
			model.Completed: place.NewestFirst(prefix + "completed"),
		}}
	},
	IDs: true, StampsOnce: true,
	Storage:  bullStorage,
	Reader:   model.Reader{Decode: decodeBull, Reads: bullReads, Log: bullLog},
	Monitor:  model.Monitor{Schedulers: bullSchedulers},
	Restorer: &model.Restorer{ByKeys: true, Counters: []string{"id"}},
}

func isBull(c *wire.Client, name string) (bool, error) {
	if other, err := c.HasAny(name, wire.Glob("hash", "*:meta"), wire.Glob("hash", "*:jobs")); other || err != nil { // BullMQ or bee-queue
		return false, err
	}
	return c.Has("string", name+":id")
}

// bullDue reads a score, whose last twelve bits keep jobs in order.
func bullDue(e place.Element) float64 { return math.Floor(e.At/4096) / 1000 }

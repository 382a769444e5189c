package queues

import "math"

// bull is BullMQ's predecessor, which has the same jobs.
var bull = &library{
	name: "bull",
	recognizer: byKeys{nests: true, confirm: isBull, keys: []pattern{
		glob("list", "*:wait"), glob("list", "*:active"), glob("list", "*:paused"), glob("zset", "*:delayed"),
		glob("zset", "*:completed"), glob("zset", "*:failed"), glob("string", "*:stalled-check"),
	}},
	queue: func(e entry) Queue {
		prefix := e.name + ":"
		return Queue{Key: prefix + "wait", prefix: prefix, places: map[State]place{
			Waiting:   several(at(prefix+"wait", back), at(prefix+"paused", back)),
			Running:   at(prefix+"active", back),
			Delayed:   at(prefix+"delayed", front).named("delayed").timed(bullDue),
			Failed:    newestFirst(prefix + "failed"),
			Completed: newestFirst(prefix + "completed"),
		}}
	},
	ids: true, restorer: countingRestorer, stampsOnce: true, decode: decodeBull, reads: bullReads, log: bullLog, schedulers: bullSchedulers,
}

func isBull(c *client, name string) (bool, error) {
	if other, err := c.hasAny(name, glob("hash", "*:meta"), glob("hash", "*:jobs")); other || err != nil { // BullMQ or bee-queue
		return false, err
	}
	return c.has("string", name+":id")
}

// bullDue reads a score, whose last twelve bits keep jobs in order.
func bullDue(e element) float64 { return math.Floor(e.at/4096) / 1000 }

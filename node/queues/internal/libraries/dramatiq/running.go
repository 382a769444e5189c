package dramatiq

import (
	"cmp"
	"slices"
	"time"

	"github.com/trivetdb/trivet/node/queues/internal/model"
	"github.com/trivetdb/trivet/node/queues/internal/place"
	"github.com/trivetdb/trivet/node/queues/internal/wire"
)

// heartbeatTimeout is the default of the broker's option, after which dramatiq takes a worker for dead.
const heartbeatTimeout = time.Minute

// fetched is the place of the messages that workers have not acknowledged. Each worker has a set of their IDs.
// An element's At is its worker's last heartbeat, and the oldest come first.
func fetched(e model.Entry, key string) place.Place {
	namespace := cmp.Or(e.Namespace, dramatiqDefault)
	count := func(c *wire.Client) (int64, error) {
		waiting, err := c.Length(key)
		if err != nil {
			return 0, err
		}
		all, err := c.Length(key + ".msgs")
		return max(all-waiting, 0), err
	}
	setOf := func(worker string) string { return namespace + "__acks__." + worker + "." + e.Local() }
	return place.Computed(count, func(c *wire.Client, n int) (all []place.Element, _ error) {
		workers, err := place.Scored(c, "ZRANGE", namespace+"__heartbeats__", 0, -1, "WITHSCORES")
		if err != nil {
			return nil, err
		}
		sets, err := c.CallEach(place.TextsOf(workers), func(worker string) [][]any { return [][]any{{"SMEMBERS", setOf(worker)}} })
		for i, set := range sets {
			for _, id := range slices.Sorted(slices.Values(wire.Texts(set[0]))) {
				all = append(all, place.Element{Text: id, Key: setOf(workers[i].Text), At: workers[i].At, Holder: place.FromSet})
			}
		}
		return all[:min(len(all), n)], err
	})
}

func heartbeatsMissed(_ *wire.Client, _ *model.Queue, running []place.Element) (gone []bool, _ error) {
	for _, e := range running {
		gone = append(gone, time.Since(time.UnixMilli(int64(e.At))) > heartbeatTimeout)
	}
	return gone, nil
}

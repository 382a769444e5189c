package plain

import (
	"strings"

	"github.com/trivetdb/trivet/node/queues/internal/model"
	"github.com/trivetdb/trivet/node/queues/internal/place"
)

// HoldsDead reports whether a queue's jobs are the dead ones of another key. The server sets jobs of any library aside
// there, so they are listed as a queue of their own, in which they wait to be retried.
func HoldsDead(q *model.Queue) bool {
	return q.Whole() && q.Lib != Stream && len(q.Key) > len(DeadSuffix) && strings.HasSuffix(q.Key, DeadSuffix)
}

// Revive returns where such a job goes when it is retried: back to that key, unchanged.
func Revive(q *model.Queue, e place.Element) (to model.Push, refusal string) {
	key := strings.TrimSuffix(q.Key, DeadSuffix)
	switch e.Holder {
	case place.FromFront, place.FromBack:
		return model.Push{Key: key, Command: "LPUSH"}, ""
	case place.FromSorted:
		return model.Push{Key: key, Command: "ZADD", Register: []string{place.FormatScore(e.At), ""}}, ""
	}
	return to, "it is not in a list or sorted set"
}

package huey

import (
	_ "embed"
	"encoding/binary"
	"math"
	"slices"

	"github.com/trivetdb/trivet/node/queues/internal/message"
	"github.com/trivetdb/trivet/node/queues/internal/model"
	"github.com/trivetdb/trivet/node/queues/internal/place"
	"github.com/trivetdb/trivet/node/queues/internal/wire"
)

// With acks=True, a consumer keeps each task that it takes in a hash, under a random receipt. The receipt is in one of two
// sorted sets, by the end of its lease in microseconds. Consumers move it to the dead letters once that has passed.
// The queue's name follows each of these prefixes.
const (
	itemsPrefix  = "huey.lease_items."
	leasesPrefix = "huey.leases."
	deadPrefix   = "huey.dlq."
	wakePrefix   = "huey.wake." // idle consumers block on this sorted set
)

const noRetry = "huey does not keep the name or arguments of a task that has raised an error, so only the dead letters of acks=True can be retried; " +
	"give the task the options retries and retry_delay"

//go:embed huey.lua
var hueyLua string

// withItems turns the receipts of a place into elements that have the receipt as their ID, and the stored item as their text.
// The place is empty for a user who may not read it, since one whose huey has no acks needs no right to these keys.
func withItems(receipts place.Place, name string) place.Place {
	s := receipts[0]
	receipts[0].Count = func(c *wire.Client) (int64, error) {
		n, err := s.Count(c)
		if wire.Denied(err) {
			return 0, nil
		}
		return n, err
	}
	receipts[0].Read = func(c *wire.Client, from place.Position, n int, reversed bool) ([]place.Element, error) {
		page, err := s.Read(c, from, n, reversed)
		if wire.Denied(err) {
			return nil, nil
		}
		if err != nil || len(page) == 0 {
			return nil, err
		}
		read := []any{"HMGET", itemsPrefix + name}
		for _, e := range page {
			read = append(read, e.Text)
		}
		items, err := c.Texts(read...)
		if err != nil {
			return nil, err
		}
		for i, item := range items {
			page[i].ID, page[i].Text = page[i].Text, item
		}
		return page, nil
	}
	return receipts
}

// isLeased reports whether an element is a running task or a dead letter.
func isLeased(e place.Element) bool { return e.ID != "" && e.Holder == place.FromSorted }

// splitItem returns the score and the member that a leased task had in a queue with priorities. It reports false for
// the item of a plain queue, which is the task itself. No serializer starts a task with both such a score and such a time.
func splitItem(item string) (score float64, member string, ok bool) {
	const scoreBytes = 8
	if len(item) <= scoreBytes+stampBytes {
		return 0, "", false
	}
	head := []byte(item[:scoreBytes+stampBytes])
	score = math.Float64frombits(binary.BigEndian.Uint64(head))
	micros := binary.BigEndian.Uint64(head[scoreBytes:])
	isPriority := score == 0 || math.Abs(score) > 1e-20 && math.Abs(score) < 1e20
	isTime := micros >= 1<<50 && micros < 1<<52 // from 2005 to 2112
	return score, item[scoreBytes:], isPriority && isTime
}

// decodeLease fills in what a lease tells, and returns its task.
func decodeLease(e place.Element, j *model.Job) (task string) {
	if j.State == model.Failed {
		j.FailedAt = e.At / 1e6
		j.Error = "its lease expired: the consumer died, or the task ran longer than lease_timeout"
	}
	if _, member, ok := splitItem(e.Text); ok {
		j.At = stampOf(member)
		return member[stampBytes:]
	}
	return e.Text
}

// usesAcks reports whether a queue has a trace of that option. An idle one may have none.
func usesAcks(c *wire.Client, name string) bool {
	found, _ := c.HasAny(name, wire.Glob("zset", leasesPrefix+"*"), wire.Glob("zset", deadPrefix+"*"), wire.Glob("zset", wakePrefix+"*"))
	return found || c.Drained(wakePrefix+name)
}

// countLeases counts the dead letters as the failed jobs, since results have no count. It leaves out what huey does not track without acks.
func countLeases(c *wire.Client, q *model.Queue) {
	if !usesAcks(c, q.Name) {
		q.Running = nil
		q.States = slices.DeleteFunc(q.States, func(s model.State) bool { return s == model.Running })
		return
	}
	q.Actions[model.Running] = []model.Action{model.Release, model.Delete}
	dead, err := c.Length(deadPrefix + q.Name)
	if err != nil {
		return
	}
	q.Failed = &dead
	if dead > 0 { // also with priorities, since each item has its own
		q.Actions[model.Failed] = []model.Action{model.Retry, model.Delete}
	}
}

// reviewDeadLetters keeps an action on failed jobs from those that are only results.
func reviewDeadLetters(_ *wire.Client, d *model.Draft) (model.Review, error) {
	if d.Request.State != model.Failed {
		return model.Review{}, nil
	}
	for i, s := range d.Place {
		if s.Results != nil {
			d.Place[i].Read = nil
		}
	}
	d.Requeue = requeueDeadLetter
	return model.Review{
		Admit: func(_ *wire.Client, batch []place.Element) ([]place.Element, error) {
			if i := slices.IndexFunc(batch, func(e place.Element) bool { return !isLeased(e) }); i >= 0 {
				return nil, message.Errorf(message.ErrUnsupported, "%s is not a dead letter: huey keeps only its error, so trivet cannot retry or delete it", message.Printable(batch[i].ID))
			}
			return batch, nil
		},
		Conclude: func(_ *wire.Client, p *model.Draft) error {
			if p.Request.All {
				p.Warn("This takes only dead letters, and no task that has raised an error.")
			}
			return nil
		},
	}, nil
}

// requeueDeadLetter tells huey.lua which kind of queue a task came from.
func requeueDeadLetter(q *model.Queue, e place.Element) (model.Push, string) {
	if score, _, ok := splitItem(e.Text); ok {
		return model.Push{Key: q.Key, Command: "ZADD", Register: []string{place.FormatScore(score)}}, ""
	}
	return model.Push{Key: q.Key, Command: "LPUSH"}, ""
}

// reviewRelease has a running task go back like a dead letter, but to the end that consumers take from.
func reviewRelease(_ *wire.Client, d *model.Draft) (model.Review, error) {
	d.Requeue = func(q *model.Queue, e place.Element) (model.Push, string) {
		to, refusal := requeueDeadLetter(q, e)
		if to.Command == "LPUSH" {
			to.Command = "RPUSH"
		}
		return to, refusal
	}
	return model.Review{}, nil
}

// leasedKind returns the type of key that a running task or a dead letter came from, or "none".
func leasedKind(c *wire.Client, q *model.Queue) (string, error) {
	w := place.Walker{C: c, Place: place.Place{q.Places[model.Running][0], q.Places[model.Failed][0]}}
	first, err := w.Next(1)
	if len(first) == 0 || first[0].Text == "" {
		return "none", err
	}
	if _, _, ok := splitItem(first[0].Text); ok {
		return "zset", nil
	}
	return "list", nil
}

// putLeased returns the commands that restore a dead letter, or queue a task that was running.
func putLeased(q *model.Queue, j model.OldJob) [][]any {
	if j.State == model.Failed {
		return [][]any{{"HSET", itemsPrefix + q.Name, j.ID, j.Text}, {"ZADD", j.From.Key, "NX", place.FormatScore(j.At), j.ID}}
	}
	push := []any{"LPUSH", q.Key, j.Text}
	if score, member, ok := splitItem(j.Text); ok {
		push = []any{"ZADD", q.Key, "NX", place.FormatScore(score), member}
	}
	return [][]any{push, {"ZADD", wakePrefix + q.Name, 0, 1}}
}

// consumers also finds those that wait on the wake key.
func consumers(c *wire.Client, q *model.Queue, known *model.ClientList) ([]model.Worker, error) {
	all, err := model.Takers(c, q, known)
	if err != nil {
		return nil, err
	}
	wake := *q
	wake.Key = wakePrefix + q.Name
	idle, err := model.Takers(c, &wake, known)
	return append(all, idle...), err
}

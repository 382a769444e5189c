package jobs

import (
	"context"
	"errors"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/glob"
	"github.com/trivetdb/trivet/node/queues"
)

// A Limit bounds each of the queues that match a pattern.
type Limit = fsm.QueueLimit

// Covers reports whether a limit's pattern matches a name.
func Covers(l Limit, name string) bool {
	const maxSteps = 1 << 12
	ok, _ := glob.Count(l.Pattern, name, maxSteps)
	return ok
}

// CoversQueue reports whether a limit's pattern matches the name or the key of a queue.
func CoversQueue(l Limit, q *queues.Queue) bool { return Covers(l, q.Name) || Covers(l, q.Key) }

// Limits returns the limits of queues, in the order of their precedence.
func (s *Session) Limits(ctx context.Context) ([]fsm.QueueLimit, error) {
	settings, err := s.conn.ConfigGet(ctx, fsm.QueueLimits).Result()
	text, known := settings[fsm.QueueLimits]
	if err == nil && !known {
		err = errors.New("this server has no limits for queues: it is Redis, or an older trivet")
	}
	return fsm.ReadQueueLimits(text), err
}

// ChangeLimit sets or removes one rule, and returns all.
func (s *Session) ChangeLimit(ctx context.Context, rule string) ([]fsm.QueueLimit, error) {
	if _, err := s.do(ctx, "CONFIG", "SET", fsm.QueueLimits, "+ "+rule); err != nil {
		return nil, err
	}
	return s.Limits(ctx)
}

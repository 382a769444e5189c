package jobs

import (
	"context"
	"errors"

	"github.com/trivetdb/trivet/fsm"
)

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

package move

import (
	"context"
	"errors"
	"strconv"
)

// A Redis is fenced by asking for more replicas than it can have. That has no effect while it is a replica, and
// holds if it is promoted.
const (
	minReplicas = "min-replicas-to-write"
	maxLag      = "min-replicas-max-lag"
	// unreachable is added to a number, here and in a Sentinel's quorum, so the operator's own value is the remainder.
	unreachable = 1_000_000
)

// minReplicas returns how many replicas the operator asks for, and whether the Redis is fenced.
func (s *Side) minReplicas(ctx context.Context) (own int, fenced bool, _ error) {
	text, err := s.setting(ctx, minReplicas)
	lag, errLag := s.setting(ctx, maxLag)
	n, _ := strconv.Atoi(text)
	if lag == "0" { // which turns it off
		n = 0
	}
	return n % unreachable, n >= unreachable, errors.Join(err, errLag)
}

// isFenced is false if the user may not look.
func (s *Side) isFenced(ctx context.Context) bool {
	_, fenced, _ := s.minReplicas(ctx)
	return fenced
}

// tryFence changes nothing, but shows in time whether a managed service allows the setting.
func (s *Side) tryFence(ctx context.Context) error {
	was, err := s.setting(ctx, minReplicas)
	if err != nil {
		return err
	}
	return s.set(ctx, minReplicas, was)
}

func (s *Side) setFence(ctx context.Context) error {
	own, _, err := s.minReplicas(ctx)
	if err == nil {
		err = s.set(ctx, minReplicas, strconv.Itoa(own+unreachable))
	}
	if lag, _ := s.setting(ctx, maxLag); err == nil && lag == "0" {
		err = s.set(ctx, maxLag, "10")
	}
	return err
}

func (s *Side) liftFence(ctx context.Context) error {
	own, fenced, err := s.minReplicas(ctx)
	if err != nil || !fenced {
		return err
	}
	return s.set(ctx, minReplicas, strconv.Itoa(own))
}

func (s *Side) unpause(ctx context.Context) error { return s.do(ctx, "CLIENT", "UNPAUSE") }

func (s *Side) disconnect(ctx context.Context) error {
	return errors.Join(s.do(ctx, "CLIENT", "KILL", "TYPE", "normal", "SKIPME", "yes"), s.do(ctx, "CLIENT", "KILL", "TYPE", "pubsub"))
}

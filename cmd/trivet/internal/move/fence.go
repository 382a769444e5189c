package move

import (
	"context"
	"errors"
	"hash/crc32"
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

// markOf returns the multiple of unreachable that fences the primary of a stream. A Redis forgets its stream when
// it restarts, and is then known by that number. It stays within Redis's limit of 2^31.
func markOf(stream string) int { return 2 + int(crc32.ChecksumIEEE([]byte(stream))%2000) }

// wasFencedIn reports whether a cutover has fenced the Redis as the primary of a stream.
func (s *Side) wasFencedIn(ctx context.Context, stream string) bool {
	text, _ := s.setting(ctx, minReplicas) // then it is not known
	n, _ := strconv.Atoi(text)
	return n/unreachable == markOf(stream)
}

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

// fenceSettings returns the settings that fence a Redis, and their present values. A fence that is there stays as it is.
func (s *Side) fenceSettings(ctx context.Context, stream string) (fence, now map[string]string, _ error) {
	own, fenced, err := s.minReplicas(ctx)
	replicas, errReplicas := s.setting(ctx, minReplicas)
	lag, errLag := s.setting(ctx, maxLag)
	fence = map[string]string{}
	if !fenced {
		fence[minReplicas] = strconv.Itoa(own + markOf(stream)*unreachable)
	}
	if lag == "0" {
		fence[maxLag] = "10"
	}
	return fence, map[string]string{minReplicas: replicas, maxLag: lag}, errors.Join(err, errReplicas, errLag)
}

func (s *Side) setFence(ctx context.Context) error {
	fence, _, err := s.fenceSettings(ctx, s.id)
	if err != nil {
		return err
	}
	for name, value := range fence {
		if err := s.set(ctx, name, value); err != nil {
			return err
		}
	}
	return nil
}

func (s *Side) liftFence(ctx context.Context) error {
	own, fenced, err := s.minReplicas(ctx)
	if err != nil || !fenced {
		return err
	}
	return s.set(ctx, minReplicas, strconv.Itoa(own))
}

func (s *Side) unpause(ctx context.Context) error { return s.do(ctx, "CLIENT", "UNPAUSE") }

package move

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/trivetdb/trivet/node/server"
)

const (
	// probeTime is how long a write must be held to count as paused.
	probeTime = time.Second
	// settleTime is how long a step that must not be left half done is tried, even after an interrupt, and how
	// long a result may take to show.
	settleTime = 30 * time.Second
)

// settling returns a context for such a step.
func settling(ctx context.Context) (context.Context, context.CancelFunc) {
	return context.WithTimeout(context.WithoutCancel(ctx), settleTime)
}

// eventually calls f until it succeeds or the time is over, and returns its last error.
func eventually(ctx context.Context, within time.Duration, f func() error) error {
	for end := time.Now().Add(within); ; time.Sleep(20 * time.Millisecond) {
		if err := f(); err == nil || isForbidden(err) || ctx.Err() != nil || time.Now().After(end) {
			return err
		}
	}
}

// tryWrite deletes a key that does not exist. It returns why the side refuses that, or "".
func (s *Side) tryWrite(ctx context.Context) (refusal string, err error) {
	options := s.options(0)
	options.ReadTimeout = probeTime
	probe := redis.NewClient(options)
	defer probe.Close()
	err = probe.Del(ctx, "trivet-cutover:"+rand.Text()).Err()
	refuses := func(code string) bool { return redis.HasErrorPrefix(err, code) }
	switch {
	case err == nil || s.trivet && refuses("MOVED"): // a follower checks the pause and the link before it redirects
		return "", nil
	case errors.Is(err, os.ErrDeadlineExceeded):
		if err := s.client.Do(ctx, "PING").Err(); err != nil && !isReply(err) { // so that silence means a pause
			return "", s.fail("PING", err)
		}
		return "its writes are paused", nil
	case slices.ContainsFunc([]string{"READONLY", "NOREPLICAS", "MISCONF", "MASTERDOWN"}, refuses), s.shard && refuses("MOVED"):
		return err.Error(), nil
	}
	return "", s.fail("DEL", err)
}

// seeWritable returns nil once a write has succeeded.
func (s *Side) seeWritable(ctx context.Context) error {
	return eventually(ctx, settleTime/3, func() error {
		refusal, err := s.tryWrite(ctx)
		if refusal != "" {
			return fmt.Errorf("%v is not writable: %s", s, refusal)
		}
		return err
	})
}

// seeFenced returns nil if a write is refused or held.
func (s *Side) seeFenced(ctx context.Context) error {
	var refusal string
	err := eventually(ctx, settleTime/3, func() (err error) { // a Redis answers LOADING during a full sync
		refusal, err = s.tryWrite(ctx)
		return err
	})
	if err == nil && refusal == "" {
		return fmt.Errorf("%v still takes writes", s)
	}
	return err
}

// seeFollows returns nil once the link of s is up, and has the stream of primary. The time of a full sync does
// not count against the patience.
func (s *Side) seeFollows(ctx context.Context, primary *Side, patience time.Duration) error {
	for end := time.Now().Add(patience); ; time.Sleep(20 * time.Millisecond) {
		got, err := s.now(ctx)
		want, errWant := primary.now(ctx)
		switch err = errors.Join(err, errWant); {
		case err == nil && got.up() && got.id == want.id:
			return nil
		case ctx.Err() != nil:
			return fmt.Errorf("stopped before %v was seen to follow %v", s, primary)
		case err == nil && got.state == server.LinkSyncing:
			end = time.Now().Add(patience)
		case time.Now().Before(end) && got.state != server.LinkStopped:
		case err != nil:
			return err
		default:
			why := strings.TrimSuffix(": "+got.detail, ": ")
			return fmt.Errorf("%v does not follow %v: its link to %s is not up%s", s, primary, got.primary, why)
		}
	}
}

// catchUp waits until the replica has what its primary has now.
func catchUp(ctx context.Context, primary, replica *Side, within time.Duration) error {
	want, err := primary.now(ctx)
	if err != nil {
		return err
	}
	for end := time.Now().Add(within); ; time.Sleep(2 * time.Millisecond) {
		got, err := replica.now(context.WithoutCancel(ctx))
		switch {
		case err != nil:
			return err
		case got.id != want.id:
			return fmt.Errorf("%v no longer follows %v", replica, primary)
		case got.offset >= want.offset:
			return nil
		case ctx.Err() != nil:
			return errors.New("interrupted")
		case time.Now().After(end):
			return fmt.Errorf("%v is still %d bytes behind, and its link is %s", replica, want.offset-got.offset, got.state)
		}
	}
}

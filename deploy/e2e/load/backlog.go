package load

import (
	"context"
	"encoding/binary"
	"fmt"
	"math/rand/v2"

	"github.com/redis/go-redis/v9"
)

const (
	// BacklogKey is the list that holds the backlog.
	BacklogKey = "e2e:backlog"
	// JobSize is the size of each of its jobs, in bytes.
	JobSize = 1 << 10

	jobsPerCommand = 256
)

// A Jobs is the jobs of the backlog with the numbers from From up to, but not including, To.
type Jobs struct{ From, To int }

// job returns a job that begins with its number and does not compress.
func job(number int) string {
	var seed [32]byte
	binary.BigEndian.PutUint64(seed[:], uint64(number))
	b := fmt.Appendf(make([]byte, 0, JobSize), "%012d ", number)
	_, _ = rand.NewChaCha8(seed).Read(b[len(b):JobSize]) // it cannot fail
	return string(b[:JobSize])
}

// push appends the jobs to a backlog that holds all earlier ones.
func (j Jobs) push(ctx context.Context, c *redis.Client) error {
	for next := j.From; next < j.To; {
		var jobs []any
		for ; next < j.To && len(jobs) < jobsPerCommand; next++ {
			jobs = append(jobs, job(next))
		}
		length, err := c.RPush(ctx, BacklogKey, jobs...).Result()
		if err != nil {
			return fmt.Errorf("push the jobs before %d: %w", next, err)
		}
		if length != int64(next) {
			return fmt.Errorf("the backlog has %d jobs after %d were pushed", length, next)
		}
	}
	return nil
}

// pop takes the jobs from the head of the backlog, and checks every byte.
func (j Jobs) pop(ctx context.Context, c *redis.Client) error {
	for next := j.From; next < j.To; {
		jobs, err := c.LPopCount(ctx, BacklogKey, min(jobsPerCommand, j.To-next)).Result()
		if err != nil {
			return fmt.Errorf("pop job %d: %w", next, err)
		}
		for _, got := range jobs {
			if got != job(next) {
				return fmt.Errorf("job %d is wrong: got %d bytes that begin with %.12q", next, len(got), got)
			}
			next++
		}
	}
	return nil
}

// backlogClient connects to any node. It never retries, since that could repeat
// a push or lose a pop.
func (l *Load) backlogClient() (*redis.Client, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	o, err := l.config.options(l.config.Targets[anyNode], Plain)
	if err != nil {
		return nil, err
	}
	o.ReadTimeout, o.WriteTimeout = patience, patience
	return redis.NewClient(o), nil
}

package load

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"
)

// A Broker makes clients of one reliable queue. Their connections close when ctx ends.
type Broker interface {
	// Producer returns a function that adds a job, and returns once that is safe.
	Producer(ctx context.Context) (push func(job string) error, err error)
	// Worker returns a function that waits for a job, takes it and acknowledges it.
	Worker(ctx context.Context) (work func() (job string, err error), err error)
}

// Acknowledged has half of the clients push jobs and the others work on them, each one at a time. It returns
// how many jobs a second were pushed and acknowledged. There are no more jobs in the queue than clients.
func Acknowledged(ctx context.Context, b Broker, w Work, d time.Duration) (float64, error) {
	ctx, cancel := context.WithCancelCause(ctx)
	var producers, workers sync.WaitGroup
	defer workers.Wait()
	defer cancel(nil)
	var pushes []func(string) error
	open := make(chan struct{}, w.Clients) // one for each job that is not acknowledged
	var pushed, sum atomic.Int64           // sum is 0 if the jobs that arrive are those that were pushed
	for range w.Clients / 2 {
		push, err := b.Producer(ctx)
		work, err2 := b.Worker(ctx)
		if err := errors.Join(err, err2); err != nil {
			return 0, err
		}
		pushes = append(pushes, push)
		workers.Go(func() {
			for ctx.Err() == nil {
				var n int64
				job, err := work()
				if err == nil {
					_, err = fmt.Sscan(job, &n)
				}
				if err != nil {
					cancel(err)
					return
				}
				sum.Add(-n)
				select {
				case <-open:
				default:
					cancel(fmt.Errorf("job %d has arrived twice", n))
				}
			}
		})
	}
	began := time.Now()
	for _, push := range pushes {
		producers.Go(func() {
			for time.Since(began) < d && reserve(ctx, open) {
				n := pushed.Add(1)
				sum.Add(n)
				if err := push(fmt.Sprintf("%-*d", w.Size, n)); err != nil {
					cancel(err)
				}
			}
		})
	}
	producers.Wait()
	for len(open) > 0 && ctx.Err() == nil {
		time.Sleep(time.Millisecond)
	}
	if ctx.Err() == nil && sum.Load() != 0 {
		cancel(errors.New("other jobs have arrived than were pushed"))
	}
	return float64(pushed.Load()) / time.Since(began).Seconds(), context.Cause(ctx)
}

func reserve(ctx context.Context, open chan<- struct{}) bool {
	select {
	case open <- struct{}{}:
		return true
	case <-ctx.Done():
		return false
	}
}

// A ListBroker is a list, whose workers move each job to a second list until it is done.
type ListBroker struct {
	Addr string
	// WaitAOF sends WAITAOF 1 1 with each write, so that a Redis answers once it and a replica have synced it.
	WaitAOF bool
}

// Producer pushes with LPUSH.
func (b ListBroker) Producer(ctx context.Context) (func(string) error, error) {
	c, err := Dial(ctx, b.Addr)
	return func(job string) error {
		_, err := b.write(c, "LPUSH", jobList, job)
		return err
	}, err
}

// Worker takes with BLMOVE, and acknowledges with LREM.
func (b ListBroker) Worker(ctx context.Context) (func() (string, error), error) {
	c, err := Dial(ctx, b.Addr)
	return func() (string, error) {
		reply, err := b.write(c, "BLMOVE", jobList, "active", "RIGHT", "LEFT", "0")
		job, _ := reply.(string)
		if err == nil {
			_, err = b.write(c, "LREM", "active", "-1", job)
		}
		return job, err
	}, err
}

func (b ListBroker) write(c *Conn, args ...string) (any, error) {
	if !b.WaitAOF {
		return c.Do(args...)
	}
	c.Send(args...)
	reply, err := c.Do("WAITAOF", "1", "1", "0") // the first reply is the write's
	if err == nil {
		_, err = c.Receive()
	}
	return reply, err
}

package backlog

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"syscall"
	"time"

	"github.com/trivetdb/trivet/test/bench/load"
	"github.com/trivetdb/trivet/test/bench/peer"
	"github.com/trivetdb/trivet/test/bench/report"
)

const (
	goalKeys   = 5_000_000
	resultLife = 24 * time.Hour
	resultSize = 100
)

// resultKey returns the name of result n, of 53 bytes as Celery's.
func resultKey(j *job, n int64) string {
	id := j.make(n)[8:]
	return fmt.Sprintf("celery-task-meta-%x-%x-%x-%x-%x", id[:4], id[4:6], id[6:8], id[8:10], id[10:16])
}

// storeResults stores the results from..to as Celery does.
func storeResults(ctx context.Context, addr string, from, to int64, life time.Duration) error {
	var j job
	seconds := strconv.Itoa(int(life.Seconds()))
	return pipeline(ctx, addr, from, to, func(c *load.Conn, from, to int64) {
		for n := from; n < to; n++ {
			c.Begin(1, "SETEX", resultKey(&j, n), seconds)
			c.Arg(j[jobSize-resultSize:])
		}
	}, func(c *load.Conn, from, to int64) error {
		for range to - from {
			if _, err := c.Receive(); err != nil {
				return err
			}
		}
		return nil
	})
}

// checkResults reads every step-th of the first results.
func checkResults(ctx context.Context, addr string, count, step int64) error {
	var j job
	return pipeline(ctx, addr, 0, count/step, func(c *load.Conn, from, to int64) {
		for n := from; n < to; n++ {
			c.Send("GET", resultKey(&j, n*step))
		}
	}, func(c *load.Conn, from, to int64) error {
		for n := from; n < to; n++ {
			if got, err := c.Bulk(); err != nil || string(got) != string(j.make(n * step)[jobSize-resultSize:]) {
				return errors.Join(fmt.Errorf("result %d is not what was stored", n*step), err)
			}
		}
		return nil
	})
}

// keyFigures are those of one server with many results, and no memory limit.
type keyFigures struct {
	bytes      float64 // of RSS for each key, just after the load
	idle       float64 // percent of a core
	wait, scan time.Duration
	crash      time.Duration // to restart just after the load
	restart    time.Duration // from a snapshot
}

// measureKeys compares one node with Redis and with an earlier commit.
func measureKeys(ctx context.Context, e *Env) (err error) {
	now, before := e.Machine, e.Machine
	now.Single, before.Single = true, true
	if before.Trivet, err = e.Build(ctx, e.Before); err != nil {
		return err
	}
	var ours, old, redis keyFigures
	if err := errors.Join(ours.measure(ctx, e, now, peer.Trivet), redis.measure(ctx, e, now, peer.Redis), old.measure(ctx, e, before, peer.Trivet)); err != nil {
		return err
	}
	keys := report.Count(float64(e.Keys))
	e.Goal(report.Goal{
		Name: "process memory per key, " + keys + " keys", Against: "Redis", Bound: 1.2, Unit: "×", Measured: ours.bytes / redis.bytes,
		Note: fmt.Sprintf("%.0f B; Redis %.0f B; %s %.0f B", ours.bytes, redis.bytes, e.Before, old.bytes),
	})
	e.Goal(report.Goal{
		Name: "restart with " + keys + " keys", Against: e.Before, Bound: 0.3, Unit: "×", Measured: ours.restart.Seconds() / old.restart.Seconds(),
		Note: fmt.Sprintf("%.1f s against %.1f s from a snapshot; %.1f s against %.1f s if killed just after the load",
			ours.restart.Seconds(), old.restart.Seconds(), ours.crash.Seconds(), old.crash.Seconds()),
	})
	e.Goal(report.Goal{
		Name: "CPU with no clients, " + keys + " keys", Bound: 3, Unit: "%", Measured: ours.idle,
		Note: fmt.Sprintf("10 to 20 s after the snapshot; Redis %.1f %%; %s %.1f %%", redis.idle, e.Before, old.idle),
	})
	e.Goal(report.Goal{
		Name: "longest write beside KEYS, " + keys + " keys", Against: "KEYS", Bound: 0.25, Unit: "×", Measured: ours.wait.Seconds() / ours.scan.Seconds(),
		Note: fmt.Sprintf("%v of %v; Redis %v of %v; %s %v of %v", ours.wait, ours.scan, redis.wait, redis.scan, e.Before, old.wait, old.scan),
	})
	return nil
}

// measure loads a server twice, since a crash just after the load ends the other measurements.
func (f *keyFigures) measure(ctx context.Context, e *Env, m peer.Machine, kind peer.Kind) error {
	const unlimited = 1 << 40
	trivet := kind.Name == peer.Trivet.Name
	loaded := func(then func(context.Context, *cluster, func() error) error) error {
		return withCluster(ctx, m, kind, unlimited, func(ctx context.Context, c *cluster) error {
			if !trivet { // its buffers would count as Redis's memory
				if _, err := do(ctx, c.addr(), "CONFIG", "SET", "appendonly", "no"); err != nil {
					return err
				}
			}
			if err := storeResults(ctx, c.addr(), 0, e.Keys, resultLife); err != nil {
				return err
			}
			resident, err := c.resident()
			if f.bytes = max(f.bytes, float64(resident)/float64(e.Keys)); err != nil {
				return err
			}
			if err := then(ctx, c, func() error { return expectLength(ctx, c.addr(), e.Keys, "DBSIZE") }); err != nil {
				return err
			}
			e.Say("%s with %d keys: %+v", kind.Name, e.Keys, *f)
			return checkResults(ctx, c.addr(), e.Keys, 97)
		})
	}
	if err := loaded(func(ctx context.Context, c *cluster, whole func() error) (err error) {
		if trivet {
			_, err = do(ctx, c.addr(), "SAVE")
		}
		if err = errors.Join(err, f.rest(ctx, c, 2*e.Time), f.search(ctx, c.addr())); err == nil && trivet {
			f.restart, err = c.restart(ctx, syscall.SIGKILL, whole)
		}
		return err
	}); err != nil || !trivet {
		return err
	}
	return loaded(func(ctx context.Context, c *cluster, whole func() error) (err error) {
		f.crash, err = c.restart(ctx, syscall.SIGKILL, whole)
		return err
	})
}

// rest measures the CPU time of the second of two spans.
func (f *keyFigures) rest(ctx context.Context, c *cluster, span time.Duration) error {
	sleep(ctx, span)
	before, err1 := c.CPU()
	sleep(ctx, span)
	after, err2 := c.CPU()
	f.idle = 100 * (after - before) / span.Seconds()
	return errors.Join(err1, err2)
}

// search measures KEYS, and the slowest of the writes meanwhile.
func (f *keyFigures) search(ctx context.Context, addr string) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	writer, err := load.Dial(ctx, addr)
	if err != nil {
		return err
	}
	done, began := make(chan error, 1), time.Now()
	go func() {
		_, err := do(ctx, addr, "KEYS", "*0000-*")
		done <- err
	}()
	for len(done) == 0 {
		sent := time.Now()
		if _, err := writer.Do("DEL", "probe"); err != nil {
			return err
		}
		f.wait = max(f.wait, time.Since(sent).Round(time.Millisecond))
		sleep(ctx, time.Millisecond)
	}
	f.scan = time.Since(began).Round(time.Millisecond)
	return <-done
}

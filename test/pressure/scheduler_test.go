//go:build pressure && linux

package pressure

import (
	"bufio"
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/trivetdb/trivet/fsm/spec"
)

// takeDue is what huey's scheduler does.
const takeDue = `local due = redis.call('ZRANGEBYSCORE', KEYS[1], '-inf', ARGV[1])
	redis.call('ZREMRANGEBYSCORE', KEYS[1], '-inf', ARGV[1]) return due`

// schedulerTimesOut takes about as many tasks as a request can, and closes the connection without reading them.
func schedulerTimesOut(full bool) func(*lab, *client) {
	return func(l *lab, c *client) {
		loads := []struct{ size, tasks int }{{5e6, scaled(42)}, {50e3, scaled(4200)}, {300, scaled(450) * 1000}}
		if full {
			loads[0].tasks, loads[1].tasks, loads[2].tasks = scaled(15), scaled(1500), scaled(80)*1000
		}
		for _, load := range loads {
			pad, batch := text(load.size), max(1, 400_000/load.size)
			for from := 0; from < load.tasks; from += batch {
				c.mustAll(each(from, min(from+batch, load.tasks), func(i int) []string { return words("ZADD", load.size, i, job(i)+pad) })...)
			}
			if !full {
				abandonThenTake(l, c, load.size, load.tasks)
			}
		}
		if full {
			c.fillUp(100, `redis.call('ZADD', 'fill', i, i .. pad)`)
			for _, load := range loads {
				abandonThenTake(l, c, load.size, load.tasks)
			}
		}
	}
}

func abandonThenTake(l *lab, c *client, key, tasks int) {
	l.doing(fmt.Sprint("tasks of ", key, " bytes"))
	due := tasks
	for ; !abandon(l, key, due); due = due * 7 / 8 {
		if due < tasks/2 {
			l.fatal("refused", "%d tasks do not fit", due)
		}
	}
	l.t.Logf("abandoned %d tasks of %d bytes", due, key)
	l.until("lost jobs", time.Minute, func() error {
		if got := c.must("ZCARD", key).Int; got != int64(tasks) {
			return fmt.Errorf("the schedule has %d tasks, want %d", got, tasks)
		}
		return nil
	})
	if got := len(c.must("EVAL", takeDue, 1, key, due/2-1).Elems); got != due/2 {
		l.find("lost jobs", "the scheduler got %d of %d tasks", got, due/2)
	}
}

// abandon reads one byte of the reply, and reports whether that is no error.
func abandon(l *lab, key, due int) bool {
	c, kind := l.connect(), make([]byte, 1)
	defer c.Close()
	err := c.Send(words("EVAL", takeDue, 1, key, due-1))
	if err == nil {
		_, err = c.Read(kind)
	}
	if err != nil {
		l.fatal("disconnected", "%v", err)
	}
	if kind[0] == '-' {
		why, _ := bufio.NewReader(c).ReadString('\r')
		l.t.Logf("%d tasks: %.300s", due, why)
		return false
	}
	l.snapshot()
	return true
}

// wedgedSchedulers poll a schedule with more due tasks than a request can take. Each attempt holds up the whole cluster
// until it fails, so there must be few of them, or another application gets one write in between and no more.
func wedgedSchedulers(l *lab, c *client) {
	const schedulers, writesPerFailure = 16, 20
	tasks := scaled(800_000)
	c.fill(tasks, 300, `redis.call('ZADD', 'schedule', i, i .. pad)`)
	var failures atomic.Int64
	stop := l.background(func(ctx context.Context) {
		l.together(l.entry, schedulers, func(_ int, c *client) {
			for sleep(ctx, time.Second) {
				v := c.do("EVAL", takeDue, 1, "schedule", tasks)
				if atLimit(v) && !spec.ErrorID("throttled").Matches(v) {
					failures.Add(1)
				}
			}
		})
	})
	l.until("no failure", patience, func() error {
		if n := failures.Load(); n < schedulers {
			return fmt.Errorf("%d of the first attempts have failed", n)
		}
		return nil
	})
	failures.Store(0)
	writes := int64(0)
	for end := time.Now().Add(20 * time.Second); time.Now().Before(end); writes++ {
		c.must("RPUSH", "other", writes)
	}
	failed := failures.Load()
	stop()
	l.t.Logf("%d writes beside %d failed attempts", writes, failed)
	if writes < writesPerFailure*failed {
		l.find("starved", "%d writes got through beside %d failed attempts", writes, failed)
	}
	c.expect(tasks, "ZCARD", "schedule")
}

package queues

import (
	"strings"
	"time"
)

// dramatiqNames finds queues by their messages. A queue's delayed messages are in a queue of
// their own with DQ behind its name, the dead ones in XQ.
func dramatiqNames(_ *client, key string) []string {
	name, ok := strings.CutPrefix(key, "dramatiq:")
	if !ok || strings.HasPrefix(name, "__") || strings.Contains(name, ":") {
		return nil
	}
	for _, suffix := range []string{".msgs", ".DQ", ".XQ"} {
		name = strings.TrimSuffix(name, suffix)
	}
	return []string{name}
}

// dramatiqQueue counts as running what workers have fetched: messages stay until they are
// acknowledged.
func dramatiqQueue(name string) Queue {
	key := "dramatiq:" + name
	return Queue{Key: key, places: map[State]place{
		Waiting: at(key, front),
		Running: computed(func(c *client) (int64, error) {
			waiting, err := c.length(key)
			if err != nil {
				return 0, err
			}
			all, err := c.length(key + ".msgs")
			return max(all-waiting, 0), err
		}, nil),
		Delayed: at(key+".DQ.msgs", front),
		Failed:  newestFirst(key + ".XQ"),
	}}
}

// arqNames finds arq's default queue, and others by what their workers report.
func arqNames(_ *client, key string) []string {
	if name, ok := strings.CutSuffix(key, ":health-check"); ok || key == "arq:queue" {
		return []string{name}
	}
	return nil
}

// arqQueue is a sorted set by the time at which jobs are due. Those that run are still in it.
func arqQueue(key string) Queue {
	running := func(c *client) (int64, error) {
		jobs, err := c.texts("ZRANGE", key, "-inf", time.Now().UnixMilli(), "BYSCORE", "LIMIT", 0, 1000)
		if err != nil || len(jobs) == 0 {
			return 0, err
		}
		args := []any{"EXISTS"}
		for _, id := range jobs {
			args = append(args, "arq:in-progress:"+id)
		}
		return c.integer(args...)
	}
	return Queue{Key: key, places: map[State]place{
		Waiting: computed(
			func(c *client) (int64, error) {
				busy, err := running(c)
				if err != nil {
					return 0, err
				}
				due, err := c.integer("ZCOUNT", key, "-inf", time.Now().UnixMilli())
				return max(due-busy, 0), err
			},
			func(c *client, n int) ([]element, error) {
				return c.byScore(key, "-inf", time.Now().UnixMilli(), n)
			},
		),
		Running: computed(running, nil),
		Delayed: computed(
			func(c *client) (int64, error) { return c.integer("ZCOUNT", key, time.Now().UnixMilli()+1, "+inf") },
			func(c *client, n int) ([]element, error) {
				return c.byScore(key, time.Now().UnixMilli()+1, "+inf", n)
			},
		),
	}}
}

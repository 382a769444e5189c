package rq

import (
	"bytes"
	"cmp"

	"github.com/trivetdb/trivet/node/queues/internal/model"
	"github.com/trivetdb/trivet/node/queues/internal/place"
	"github.com/trivetdb/trivet/node/queues/internal/wire"
)

var rqRestorer = &model.Restorer{
	StampField: "created_at", TTLField: "ttl", More: rqHeld,
	Registers: func(_ *model.Queue, key string) []string {
		if p := wire.Glob("zset", "rq:rl:*:rate_limited"); p.Matches(key) {
			return []string{"SADD", "rq:rl-keys", key[len(p.Prefix) : len(key)-len(p.Suffix)]}
		}
		return nil
	},
	Requeued: func(c *wire.Client, id string) bool {
		status, _ := c.Text("HGET", "rq:job:"+id, "status")
		return status == "queued" || status == "scheduled"
	},
	Carries: func(name string, key []byte, ownDB bool) bool {
		return name == "SADD" && ownDB && bytes.HasPrefix(key, []byte("rq:job:")) && bytes.HasSuffix(key, []byte(":dependents"))
	},
	Foreign: func(then *wire.Client, q *model.Queue, id string) (bool, error) {
		origin, err := then.Text("HGET", "rq:job:"+id, "origin")
		return origin != q.Name, err
	},
	Keys: func(_ *model.Queue, id string) []string {
		return []string{"rq:job:" + id, "rq:job:" + id + ":dependents", "rq:job::" + id + ":dependencies", "rq:results:" + id}
	},
	Put: func(p *model.Pass, q *model.Queue, j model.OldJob) (model.Decision, error) {
		commands := [][]any{{"SADD", "rq:queues", q.Key}, {"ZREM", "rq:finished:" + q.Name, j.Text}, {"ZREM", "rq:canceled:" + q.Name, j.Text}}
		if j.State == model.Running {
			j.From.Key, j.Holder = q.Key, place.FromFront
			commands = append(commands, []any{"HSET", "rq:job:" + j.Text, "status", "queued"})
		}
		limit, err := rqRateLimit(p.Then, j)
		d := model.Decision{Commands: append(append(commands, limit...), j.Back())}
		if j.State == model.Deferred && !p.Writes && err == nil {
			d.Gone, err = endedDependencies(p, j.Text)
		}
		return d, err
	},
}

// endedDependencies returns those that a job waited for then, unless one is left whose end will start it.
func endedDependencies(p *model.Pass, id string) (ended []string, _ error) {
	all, err := p.Then.Texts("SMEMBERS", "rq:job::"+id+":dependencies")
	for _, other := range all {
		was, thenErr := p.Then.Text("HGET", "rq:job:"+other, "status")
		is, nowErr := p.Now.Text("HGET", "rq:job:"+other, "status")
		if err := cmp.Or(thenErr, nowErr); err != nil || is != "" && is != "finished" {
			return nil, err
		}
		if was != "" && was != "finished" {
			ended = append(ended, "rq:job:"+other)
		}
	}
	return ended, err
}

// rqHeld returns the jobs that are about to be queued, and those of all queues that wait behind a rate limit.
func rqHeld(c *wire.Client, q *model.Queue) (place.Place, error) {
	all := place.InSorted("rq:ready:" + q.Name)
	err := c.Members("rq:rl-keys", func(key string) {
		all = append(all, place.InSorted("rq:rl:"+key+":rate_limited").Named(model.OfAllQueues)...)
	})
	return all, err
}

// rqRateLimit returns the commands that bring back a job's rate limit, and its slot there.
func rqRateLimit(then *wire.Client, j model.OldJob) ([][]any, error) {
	f, err := then.Texts("HMGET", "rq:job:"+j.Text, "rate_limit_key", "rate_limit_concurrency")
	if err != nil || f[0] == "" || j.State == model.Completed {
		return nil, err
	}
	commands := [][]any{{"SADD", "rq:rl-keys", f[0]}, {"HSETNX", "rq:rl:" + f[0], "concurrency", f[1]}}
	if j.Holder != place.FromSorted {
		commands = append(commands, []any{"ZADD", "rq:rl:" + f[0] + ":allowed", "NX", 0, j.Text})
	}
	return commands, nil
}

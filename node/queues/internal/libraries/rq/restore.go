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
	Registers: func(q *model.Queue, key string) []string {
		p := prefixOf(q.Entry)
		if held := (wire.Pattern{Prefix: p.key("rl", ""), Suffix: ":rate_limited"}); held.Matches(key) {
			return []string{"SADD", p.key("rl-keys"), key[len(held.Prefix) : len(key)-len(held.Suffix)]}
		}
		return nil
	},
	Requeued: func(c *wire.Client, q *model.Queue, id string) bool {
		status, _ := c.Text("HGET", prefixOf(q.Entry).job(id), "status")
		return status == "queued" || status == "scheduled"
	},
	Carries: func(name string, key []byte, ownDB bool) bool {
		return name == "SADD" && ownDB && bytes.Contains(key, []byte(":job:")) && bytes.HasSuffix(key, []byte(":dependents"))
	},
	Foreign: func(then *wire.Client, q *model.Queue, id string) (bool, error) {
		origin, err := then.Text("HGET", prefixOf(q.Entry).job(id), "origin")
		return origin != q.Local(), err
	},
	Keys: func(q *model.Queue, id string) []string {
		p := prefixOf(q.Entry)
		return []string{p.job(id), p.dependents(id), p.dependencies(id), p.key("results", id)}
	},
	Put: func(pass *model.Pass, q *model.Queue, j model.OldJob) (model.Decision, error) {
		p := prefixOf(q.Entry)
		commands := [][]any{{"SADD", p.key("queues"), q.Key}, {"ZREM", p.key("finished", q.Local()), j.Text}, {"ZREM", p.key("canceled", q.Local()), j.Text}}
		if j.State == model.Running {
			j.From.Key, j.Holder = q.Key, place.FromFront
			commands = append(commands, []any{"HSET", p.job(j.Text), "status", "queued"})
		}
		limit, err := rqRateLimit(pass.Then, p, j)
		d := model.Decision{Commands: append(append(commands, limit...), j.Back())}
		if j.State == model.Deferred && !pass.Writes && err == nil {
			d.Gone, err = endedDependencies(pass, p, j.Text)
		}
		return d, err
	},
}

// endedDependencies returns those that a job waited for then, unless one is left whose end will start it.
func endedDependencies(pass *model.Pass, p prefix, id string) (ended []string, _ error) {
	all, err := pass.Then.Texts("SMEMBERS", p.dependencies(id))
	for _, other := range all {
		was, thenErr := pass.Then.Text("HGET", p.job(other), "status")
		is, nowErr := pass.Now.Text("HGET", p.job(other), "status")
		if err := cmp.Or(thenErr, nowErr); err != nil || is != "" && is != "finished" {
			return nil, err
		}
		if was != "" && was != "finished" {
			ended = append(ended, p.job(other))
		}
	}
	return ended, err
}

// rqHeld returns the jobs that are about to be queued, and those of all queues that wait behind a rate limit.
func rqHeld(c *wire.Client, q *model.Queue) (place.Place, error) {
	p := prefixOf(q.Entry)
	all := place.InSorted(p.key("ready", q.Local()))
	err := c.Members(p.key("rl-keys"), func(key string) {
		all = append(all, place.InSorted(p.key("rl", key, "rate_limited")).Named(model.OfAllQueues)...)
	})
	return all, err
}

// rqRateLimit returns the commands that bring back a job's rate limit, and its slot there.
func rqRateLimit(then *wire.Client, p prefix, j model.OldJob) ([][]any, error) {
	f, err := then.Texts("HMGET", p.job(j.Text), "rate_limit_key", "rate_limit_concurrency")
	if err != nil || f[0] == "" || j.State == model.Completed {
		return nil, err
	}
	commands := [][]any{{"SADD", p.key("rl-keys"), f[0]}, {"HSETNX", p.key("rl", f[0]), "concurrency", f[1]}}
	if j.Holder != place.FromSorted {
		commands = append(commands, []any{"ZADD", p.key("rl", f[0], "allowed"), "NX", 0, j.Text})
	}
	return commands, nil
}

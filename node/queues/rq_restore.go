package queues

import "cmp"

var rqRestorer = &restorer{
	stampField: "created_at", ttlField: "ttl", more: rqHeld,
	registers: func(_ *Queue, key string) []string {
		if p := glob("zset", "rq:rl:*:rate_limited"); p.matches(key) {
			return []string{"SADD", "rq:rl-keys", key[len(p.prefix) : len(key)-len(p.suffix)]}
		}
		return nil
	},
	foreign: func(then *client, q *Queue, id string) (bool, error) {
		origin, err := then.text("HGET", "rq:job:"+id, "origin")
		return origin != q.Name, err
	},
	keys: func(_ *Queue, id string) []string {
		return []string{"rq:job:" + id, "rq:job:" + id + ":dependents", "rq:job::" + id + ":dependencies", "rq:results:" + id}
	},
	put: func(p *restorePass, q *queueRestore, j oldJob) (decision, error) {
		commands := [][]any{{"SADD", "rq:queues", q.Key}, {"ZREM", "rq:finished:" + q.Name, j.text}, {"ZREM", "rq:canceled:" + q.Name, j.text}}
		if j.state == Running {
			j.from.key, j.holder = q.Key, fromFront
			commands = append(commands, []any{"HSET", "rq:job:" + j.text, "status", "queued"})
		}
		limit, err := rqRateLimit(p.then, j)
		d := decision{commands: append(append(commands, limit...), j.back())}
		if j.state == Deferred && !p.writes && err == nil {
			d.gone, err = endedDependencies(p, j.text)
		}
		return d, err
	},
}

// endedDependencies returns those that a job waited for then, unless one is left whose end will start it.
func endedDependencies(p *restorePass, id string) (ended []string, _ error) {
	all, err := p.then.texts("SMEMBERS", "rq:job::"+id+":dependencies")
	for _, other := range all {
		was, thenErr := p.then.text("HGET", "rq:job:"+other, "status")
		is, nowErr := p.now.text("HGET", "rq:job:"+other, "status")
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
func rqHeld(c *client, q *Queue) (place, error) {
	all := inSorted("rq:ready:" + q.Name)
	err := c.members("rq:rl-keys", func(key string) { all = append(all, inSorted("rq:rl:"+key+":rate_limited").named(ofAllQueues)...) })
	return all, err
}

// rqRateLimit returns the commands that bring back a job's rate limit, and its slot there.
func rqRateLimit(then *client, j oldJob) ([][]any, error) {
	f, err := then.texts("HMGET", "rq:job:"+j.text, "rate_limit_key", "rate_limit_concurrency")
	if err != nil || f[0] == "" || j.state == Completed {
		return nil, err
	}
	commands := [][]any{{"SADD", "rq:rl-keys", f[0]}, {"HSETNX", "rq:rl:" + f[0], "concurrency", f[1]}}
	if j.holder != fromSorted {
		commands = append(commands, []any{"ZADD", "rq:rl:" + f[0] + ":allowed", "NX", 0, j.text})
	}
	return commands, nil
}

package queues

import (
	"cmp"
	"strings"
)

var bullMQRestorer = &restorer{
	prepare: prepareBullMQ, put: putBullMQ, stampField: "timestamp", prefix: func(q *Queue) string { return q.prefix },
	keys: func(q *Queue, id string) []string {
		key := q.prefix + id
		return []string{key, key + ":logs", key + ":dependencies", key + ":processed", key + ":failed", key + ":unsuccessful"}
	},
	// IDs start again after a flush. One that the application has chosen, or that a flow refers to, cannot change.
	rename: func(then *client, key, id, stamp string) string {
		if children, _ := then.integer("EXISTS", key+":dependencies"); !isNumber(id) || children > 0 || then.hasField(key, "parentKey") {
			return ""
		}
		return "restored-" + id + "-" + stamp
	},
}

// prepareBullMQ restores the counters, and missing options and schedulers. It neither pauses nor resumes the queue.
func prepareBullMQ(p *restorePass, q *queueRestore) error {
	meta, metaErr := p.then.hash(q.prefix + "meta")
	schedulers, err := scored(p.then, "ZRANGE", q.prefix+"repeat", 0, -1, "WITHSCORES")
	err = cmp.Or(err, metaErr, raiseCounter(p, q.prefix+"id"), raiseCounter(p, q.prefix+"pc"))
	write := func(args ...any) {
		if err == nil {
			_, err = p.now.call(args...)
		}
	}
	delete(meta, "paused")
	for field, value := range meta {
		write("HSETNX", q.prefix+"meta", field, value)
	}
	for _, s := range schedulers {
		const addScheduler = "if redis.call('ZADD', KEYS[1], 'NX', ARGV[1], ARGV[2]) == 1 and ARGV[3] ~= '' then redis.call('RESTORE', KEYS[2], 0, ARGV[3], 'REPLACE') end"
		key := q.prefix + "repeat:" + s.text
		dump, dumpErr := p.then.text("DUMP", key)
		err = cmp.Or(err, dumpErr)
		write("EVAL", addScheduler, 2, q.prefix+"repeat", key, formatScore(s.at), s.text, dump)
	}
	if err == nil {
		q.paused, err = p.now.texts("HMGET", q.prefix+"meta", "version", "paused")
	}
	return err
}

func putBullMQ(p *restorePass, q *queueRestore, j oldJob) (decision, error) {
	if j.state == Completed {
		return doing(j.back())
	}
	parent, former, err := parentOf(p, q.prefix+j.text)
	if !p.writes {
		d := decision{commands: [][]any{j.back()}, formerParent: former}
		if j.state == Deferred && err == nil {
			d.gone, err = endedChildren(p, q.prefix+j.text)
		}
		return d, err
	}
	version, paused := q.paused[0], q.paused[1]
	if j.holder != fromSorted {
		if j.from.key = q.Key; paused != "" && !strings.HasPrefix(version, "bullmq:6.") {
			j.from.key = q.prefix + "paused"
		}
	}
	d := decision{
		guards:   []guard{{paused, []any{"HGET", q.prefix + "meta", "paused"}}},
		commands: [][]any{{"ZREM", q.prefix + "completed", j.text}, j.back()},
	}
	if paused == "" { // wakes a worker, which then also sees the delayed jobs
		d.commands = append(d.commands, []any{"ZADD", q.prefix + "marker", 0, "0"})
	}
	if parent != "" {
		d.commands = append(d.commands, []any{"SADD", parent + ":dependencies", q.prefix + j.text})
	}
	return d, err
}

// parentOf returns the key of the job that waited for this one then: as waiting if it still waits for any, and else as former.
func parentOf(p *restorePass, key string) (waiting, former string, _ error) {
	parent, err := p.then.text("HGET", key, "parentKey")
	if parent == "" {
		return "", "", err
	}
	if waited, err := p.then.integer("SISMEMBER", parent+":dependencies", key); waited == 0 {
		return "", "", err
	}
	if waits, err := p.now.integer("EXISTS", parent+":dependencies"); waits == 0 {
		return "", parent, err
	}
	return parent, "", nil
}

// endedChildren returns those that a job waited for then, and that are completed or gone now.
func endedChildren(p *restorePass, key string) (ended []string, failure error) {
	err := p.then.members(key+":dependencies", func(child string) {
		f, err := p.now.texts("HMGET", child, "timestamp", "returnvalue")
		if failure = cmp.Or(failure, err); len(f) == 2 && (f[0] == "" || f[1] != "") {
			ended = append(ended, child)
		}
	})
	return ended, cmp.Or(err, failure)
}

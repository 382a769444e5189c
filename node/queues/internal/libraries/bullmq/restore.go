package bullmq

import (
	"cmp"
	"strings"

	"github.com/trivetdb/trivet/node/queues/internal/model"
	"github.com/trivetdb/trivet/node/queues/internal/payload"
	"github.com/trivetdb/trivet/node/queues/internal/place"
	"github.com/trivetdb/trivet/node/queues/internal/wire"
)

var bullMQRestorer = &model.Restorer{
	Prepare: prepareBullMQ, Put: putBullMQ, StampField: "timestamp", Counters: []string{"id", "pc"},
	Prefix: func(q *model.Queue) string { return q.Prefix },
	Keys: func(q *model.Queue, id string) []string {
		key := q.Prefix + id
		return []string{key, key + ":logs", key + ":dependencies", key + ":processed", key + ":failed", key + ":unsuccessful"}
	},
	// IDs start again after a flush. One that the application has chosen, or that a flow refers to, cannot change.
	Rename: func(then *wire.Client, key, id, stamp string) string {
		if children, _ := then.Integer("EXISTS", key+":dependencies"); !payload.IsNumber(id) || children > 0 || then.HasField(key, "parentKey") {
			return ""
		}
		return "restored-" + id + "-" + stamp
	},
}

// prepareBullMQ restores missing options and schedulers. It neither pauses nor resumes the queue.
func prepareBullMQ(p *model.Pass, q *model.Queue) error {
	meta, metaErr := p.Then.Hash(q.Prefix + "meta")
	schedulers, err := place.Scored(p.Then, "ZRANGE", q.Prefix+"repeat", 0, -1, "WITHSCORES")
	err = cmp.Or(err, metaErr)
	write := func(args ...any) {
		if err == nil {
			_, err = p.Now.Call(args...)
		}
	}
	delete(meta, "paused")
	for field, value := range meta {
		write("HSETNX", q.Prefix+"meta", field, value)
	}
	for _, s := range schedulers {
		const addScheduler = "if redis.call('ZADD', KEYS[1], 'NX', ARGV[1], ARGV[2]) == 1 and ARGV[3] ~= '' then redis.call('RESTORE', KEYS[2], 0, ARGV[3], 'REPLACE') end"
		key := q.Prefix + "repeat:" + s.Text
		dump, dumpErr := p.Then.Text("DUMP", key)
		err = cmp.Or(err, dumpErr)
		write("EVAL", addScheduler, 2, q.Prefix+"repeat", key, place.FormatScore(s.At), s.Text, dump)
	}
	return err
}

func putBullMQ(p *model.Pass, q *model.Queue, j model.OldJob) (model.Decision, error) {
	if j.State == model.Completed {
		return model.Doing(j.Back())
	}
	parent, former, err := parentOf(p, q.Prefix+j.Text)
	if !p.Writes {
		d := model.Decision{Commands: [][]any{j.Back()}, FormerParent: former}
		if j.State == model.Deferred && err == nil {
			d.Gone, err = endedChildren(p, q.Prefix+j.Text)
		}
		return d, err
	}
	type metaOf string
	meta, metaErr := wire.Once(p.Now, metaOf(q.Prefix), func() ([]string, error) { return p.Now.Texts("HMGET", q.Prefix+"meta", "version", "paused") })
	if metaErr != nil {
		return model.Decision{}, metaErr
	}
	version, paused := meta[0], meta[1]
	if j.Holder != place.FromSorted {
		if j.From.Key = q.Key; paused != "" && !strings.HasPrefix(version, "bullmq:6.") {
			j.From.Key = q.Prefix + "paused"
		}
	}
	d := model.Decision{
		Guards:   []model.Guard{{Reply: paused, Command: []any{"HGET", q.Prefix + "meta", "paused"}}},
		Commands: [][]any{{"ZREM", q.Prefix + "completed", j.Text}, j.Back()},
	}
	if paused == "" { // wakes a worker, which then also sees the delayed jobs
		d.Commands = append(d.Commands, []any{"ZADD", q.Prefix + "marker", 0, "0"})
	}
	if parent != "" {
		d.Commands = append(d.Commands, []any{"SADD", parent + ":dependencies", q.Prefix + j.Text})
	}
	return d, err
}

// parentOf returns the key of the job that waited for this one then: as waiting if it still waits for any, and else as former.
func parentOf(p *model.Pass, key string) (waiting, former string, _ error) {
	parent, err := p.Then.Text("HGET", key, "parentKey")
	if parent == "" {
		return "", "", err
	}
	if waited, err := p.Then.Integer("SISMEMBER", parent+":dependencies", key); waited == 0 {
		return "", "", err
	}
	if waits, err := p.Now.Integer("EXISTS", parent+":dependencies"); waits == 0 {
		return "", parent, err
	}
	return parent, "", nil
}

// endedChildren returns those that a job waited for then, and that are completed or gone now.
func endedChildren(p *model.Pass, key string) (ended []string, failure error) {
	err := p.Then.Members(key+":dependencies", func(child string) {
		f, err := p.Now.Texts("HMGET", child, "timestamp", "returnvalue")
		if failure = cmp.Or(failure, err); len(f) == 2 && (f[0] == "" || f[1] != "") {
			ended = append(ended, child)
		}
	})
	return ended, cmp.Or(err, failure)
}

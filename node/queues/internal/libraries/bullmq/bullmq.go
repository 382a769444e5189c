// Package bullmq has the adapters for BullMQ and Bull.
package bullmq

import (
	"cmp"
	_ "embed"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/trivetdb/trivet/node/queues/internal/message"
	"github.com/trivetdb/trivet/node/queues/internal/model"
	"github.com/trivetdb/trivet/node/queues/internal/payload"
	"github.com/trivetdb/trivet/node/queues/internal/place"
	"github.com/trivetdb/trivet/node/queues/internal/wire"
)

var Library = &model.Library{
	Name:       "bullmq",
	Recognizer: model.ByKeys{Keys: []wire.Pattern{wire.Glob("hash", "*:meta")}, Confirm: isBullMQ, Nests: true}.Recognizer(),
	Queue: func(e model.Entry) model.Queue {
		name := e.Name
		list := func(part string) place.Place { return place.InList(name+":"+part, place.Back).Named(part) }
		sorted := func(part string) place.Place { return place.InSorted(name + ":" + part).Named(part) }
		return model.Queue{Key: name + ":wait", Prefix: name + ":", Places: map[model.State]place.Place{
			model.Waiting:   slices.Concat(list("wait"), sorted("prioritized").Direct(), list("paused")),
			model.Running:   list("active"),
			model.Delayed:   slices.Concat(sorted("delayed").Timed(bullDue), sorted("waiting-children").Held()),
			model.Deferred:  sorted("waiting-children").Held(),
			model.Failed:    place.NewestFirst(name + ":failed").Named("failed"),
			model.Completed: place.NewestFirst(name + ":completed"),
		}}
	},
	IDs: true, StampsOnce: true, Bookkeeping: `.:.+:meta$|^bull:.+:(events|marker)$`,
	Storage: bullStorage,
	Reader:  model.Reader{Decode: decodeBull, Reads: bullReads, Log: bullLog, Relative: bullRelative},
	Monitor: model.Monitor{Inspect: inspectBullMQ, Refine: noteLowestPriority, Workers: bullMQWorkers, Schedulers: bullSchedulers, Abandoned: unlocked},
	Editor: model.Editor{
		Actions: model.UsualActions, Script: bullMQLua, Pauses: true, Edit: model.EditWhole,
		Reviews: model.Reviews{model.Delete: reviewFlows, model.Retry: reviewRetriedParents, model.RunNow: reviewNextRuns},
	},
	Restorer: bullMQRestorer,
}

func isBullMQ(c *wire.Client, name string) (bool, error) {
	meta, err := c.Texts("HMGET", name+":meta", "opts.maxLenEvents", "version")
	return len(meta) == 2 && (meta[0] != "" || strings.HasPrefix(meta[1], "bullmq")), err
}

var bullStorage = model.Storage{JobKey: func(q *model.Queue, id string) string { return q.Prefix + id }}

func bullReads(q *model.Queue, e place.Element) [][]any {
	return [][]any{{"HGETALL", q.Name + ":" + e.Text}}
}

// decodeBull reads the hash of a job of BullMQ or Bull.
func decodeBull(c *wire.Client, q *model.Queue, e place.Element, j *model.Job) {
	f, _ := c.Hash(q.Name + ":" + e.Text)
	j.ID, j.Name, j.Data, j.Error = e.Text, f["name"], payload.RawJSON(f["data"]), f["failedReason"]
	made, _ := wire.Decimal(f["timestamp"])
	delay, _ := wire.Decimal(f["delay"])
	j.At = (made + delay) / 1000
	if j.State == model.Delayed && q.Places[model.Delayed][e.After.Source].Part == "delayed" {
		j.At = bullDue(e) // the score also knows about a backoff
	}
	if finished, ok := wire.Decimal(f["finishedOn"]); ok && j.State == model.Failed {
		j.FailedAt = finished / 1000
	} else if j.State == model.Completed {
		j.FinishedAt = finished / 1000
	}
	j.Result, j.Options, j.Progress = payload.RawJSON(f["returnvalue"]), payload.RawJSON(f["opts"]), payload.RawJSON(f["progress"])
	j.Attempts, _ = strconv.ParseInt(cmp.Or(f["atm"], f["attemptsMade"]), 10, 64)
	var stacks []string
	if json.Unmarshal([]byte(f["stacktrace"]), &stacks) == nil && len(stacks) > 0 {
		j.Stack = stacks[len(stacks)-1]
	}
}

func bullLog(c *wire.Client, q *model.Queue, j *model.Job) ([]string, error) {
	const maxLogLines = 200
	return c.Texts("LRANGE", q.Name+":"+j.ID+":logs", -maxLogLines, -1)
}

// inspectBullMQ accepts the versions that bullmq.lua is written for. BullMQ Pro has another
// name, and keys for its groups that the script would miss.
func inspectBullMQ(c *wire.Client, q *model.Queue) error {
	meta, err := c.Texts("HMGET", q.Name+":meta", "version", "paused")
	if err != nil || len(meta) != 2 {
		return err
	}
	version := meta[0]
	q.Paused = new(meta[1] != "")
	switch {
	case version == "" && !*q.Paused && usedByBullMQ5(c, q):
		q.Unpausable = fmt.Sprintf("%s cannot be paused or resumed: %s", message.Printable(q.Name), noBullMQVersion)
	case version == "":
		q.ReadOnly = fmt.Sprintf("%s is read-only: %s", message.Printable(q.Name), noBullMQVersion)
	case !strings.HasPrefix(version, "bullmq:5.") && !strings.HasPrefix(version, "bullmq:6."):
		q.ReadOnly = fmt.Sprintf("%s is read-only: trivet recognizes the layouts of BullMQ 5 and 6, but not that of %s", message.Printable(q.Name), message.Printable(version))
	}
	return nil
}

const noBullMQVersion = "it does not record its version of BullMQ. Workers and FlowProducers record none; " +
	"open the queue once with new Queue(name) in BullMQ 5 or 6"

// usedByBullMQ5 looks for traces that BullMQ leaves from version 5 on: the marker, and the count
// of started attempts. Versions 5 and 6 have the same layout as long as a queue is not paused.
func usedByBullMQ5(c *wire.Client, q *model.Queue) bool {
	if groups, err := c.Integer("EXISTS", q.Prefix+"groups"); err != nil || groups > 0 { // BullMQ Pro's
		return false
	}
	if kind, _ := c.Text("TYPE", q.Prefix+"marker"); kind == "zset" {
		return true
	}
	for _, read := range [][]any{{"ZRANGE", q.Prefix + "failed", -1, -1}, {"ZRANGE", q.Prefix + "completed", -1, -1}, {"LRANGE", q.Prefix + "active", 0, 0}} {
		if newest, _ := c.Texts(read...); len(newest) == 1 && c.HasField(q.Prefix+newest[0], "ats") {
			return true
		}
	}
	return false
}

// bullMQWorkers finds workers by the names of their connections: the prefix, the queue's name in
// base64, and optionally ":w:" and the worker's own name.
func bullMQWorkers(c *wire.Client, q *model.Queue, known *model.ClientList) (all []model.Worker, _ error) {
	connections, err := known.Connections(c)
	colon := strings.LastIndexByte(q.Name, ':') + 1
	want := q.Name[:colon] + base64.StdEncoding.EncodeToString([]byte(q.Name[colon:]))
	for _, conn := range connections {
		base, name, _ := strings.Cut(conn.Name, ":w:")
		if base == want && conn.DB == q.DB {
			all = append(all, model.Worker{Name: cmp.Or(name, conn.Addr), Host: conn.Addr})
		}
	}
	return all, err
}

// unlocked finds the jobs that BullMQ calls stalled. A worker renews its locks until it dies.
func unlocked(c *wire.Client, q *model.Queue, running []place.Element) (gone []bool, _ error) {
	facts, err := c.CallEach(place.TextsOf(running), func(id string) [][]any {
		return [][]any{{"EXISTS", q.Prefix + id + ":lock"}}
	})
	if err != nil {
		return nil, err
	}
	for i, locks := range facts {
		var still any // a job that has just ended has no lock either
		if locks[0] == int64(0) {
			if still, err = c.Call("LPOS", q.Prefix+"active", running[i].Text, "RANK", -1); err != nil {
				return nil, err
			}
		}
		gone = append(gone, still != nil)
	}
	return gone, nil
}

func bullRelative(c *wire.Client, _ *model.Queue, key string) (k model.Kin, err error) {
	k.Queue, k.ID = splitJobKey(key)
	f, err := c.Texts("HMGET", key, "name", "parentKey")
	if err != nil || len(f) != 2 || f[0] == "" {
		return k, err
	}
	if k.Name, k.State = f[0], model.Waiting; f[1] != "" {
		k.ParentNames = f[1:]
	}
	if locked, _ := c.Has("string", key+":lock"); locked {
		k.State = model.Running
	}
	for part, state := range map[string]model.State{"waiting-children": model.Deferred, "delayed": model.Delayed, "failed": model.Failed, "completed": model.Completed} {
		if score, err := c.Call("ZSCORE", k.Queue+":"+part, k.ID); err != nil {
			return k, err
		} else if score != nil {
			k.State = state
		}
	}
	for _, part := range []string{":unsuccessful", ":dependencies", ":failed", ":processed"} {
		children, more, err := model.SomeMembers(c, key+part)
		if err != nil {
			return k, err
		}
		k.ChildNames, k.More = append(k.ChildNames, children...), k.More+more
	}
	return k, nil
}

func bullSchedulers(c *wire.Client, q *model.Queue) (all []model.Scheduler, _ error) {
	found, err := place.Scored(c, "ZRANGE", q.Prefix+"repeat", 0, model.MaxSchedulers-1, "WITHSCORES")
	for _, e := range found {
		f, err := c.Texts("HMGET", q.Prefix+"repeat:"+e.Text, "name", "pattern", "every", "tz")
		if err != nil || len(f) != 4 {
			return nil, err
		}
		// Older versions have only a member: name, ID, end, perhaps a zone, and the rule.
		if parts := strings.Split(e.Text, ":"); f[1]+f[2] == "" && len(parts) >= 4 {
			rule := parts[len(parts)-1]
			f = []string{parts[0], rule, rule, strings.Join(parts[3:len(parts)-1], ":")}
		}
		s := model.Scheduler{ID: e.Text, Job: f[0], Cron: f[1], Zone: f[3], Next: min(max(e.At/1000, 0), 1e12)}
		if every, err := strconv.ParseUint(f[2], 10, 64); err == nil {
			s.Cron, s.Every = "", float64(every)/1000
		}
		all = append(all, s)
	}
	return all, err
}

// noteLowestPriority raises Oldest to the age of the first job of the lowest priority, unless that job has run or had
// children, since its stamp is then too old.
func noteLowestPriority(c *wire.Client, q *model.Queue, waiting map[string]int64) {
	const step = 1 << 32 // between the scores of two priorities
	prefix := q.Prefix
	if q.Oldest == nil || waiting[prefix+"prioritized"] == 0 {
		return
	}
	last, _ := place.Scored(c, "ZRANGE", prefix+"prioritized", -1, -1, "WITHSCORES")
	if len(last) == 0 {
		return
	}
	first, _ := c.Texts("ZRANGEBYSCORE", prefix+"prioritized", int64(last[0].At)/step*step, "+inf", "LIMIT", 0, 1)
	if len(first) == 0 {
		return
	}
	f, _ := c.Texts("HMGET", prefix+first[0], "timestamp", "opts", "processedOn", "stacktrace") // a retry leaves only the last
	if children, _ := c.Integer("EXISTS", prefix+first[0]+":processed"); len(f) < 4 || f[0] == "" || f[2]+f[3] != "" || children > 0 {
		return
	}
	made, _ := wire.Decimal(f[0])
	delay, _ := wire.Decimal(payload.JSONAt(f[1], "delay"))
	*q.Oldest = max(*q.Oldest, (float64(time.Now().UnixMilli())-made-delay)/1000)
}

//go:embed bullmq.lua
var bullMQLua string

// reviewNextRuns keeps a scheduler's future run out of a selection. Running it early would skip its time.
func reviewNextRuns(_ *wire.Client, d *model.Draft) (model.Review, error) {
	var left int64
	return model.Review{
		Admit: func(_ *wire.Client, batch []place.Element) ([]place.Element, error) {
			others := slices.DeleteFunc(slices.Clone(batch), func(e place.Element) bool {
				due, _ := strconv.ParseInt(e.Text[strings.LastIndexByte(e.Text, ':')+1:], 10, 64)
				return d.Request.All && strings.HasPrefix(e.Text, "repeat:") && due > time.Now().UnixMilli()
			})
			left += int64(len(batch) - len(others))
			return others, nil
		},
		Conclude: func(_ *wire.Client, p *model.Draft) error {
			p.WarnOf(left, "job", "The next runs of schedulers stay (%s). Name one to run it now instead of at its time.")
			return nil
		},
	}, nil
}

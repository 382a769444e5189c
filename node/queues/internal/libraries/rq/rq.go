// Package rq is the adapter for RQ.
package rq

import (
	"cmp"
	"compress/zlib"
	_ "embed"
	"encoding/base64"
	"encoding/json"
	"slices"
	"strconv"
	"strings"

	"github.com/trivetdb/trivet/node/queues/internal/message"
	"github.com/trivetdb/trivet/node/queues/internal/model"
	"github.com/trivetdb/trivet/node/queues/internal/payload"
	"github.com/trivetdb/trivet/node/queues/internal/place"
	"github.com/trivetdb/trivet/node/queues/internal/wire"
)

var Library = &model.Library{
	Name:       "rq",
	Recognizer: recognizer,
	Queue: func(e model.Entry) model.Queue {
		p, name := prefixOf(e), e.Local()
		key := p.key("queue", name)
		return model.Queue{Key: key, Helpers: []string{key + intermediate}, Places: map[model.State]place.Place{
			model.Waiting:   place.InList(key, place.Front),
			model.Running:   slices.Concat(place.At(p.key("wip", name), place.Front), place.At(key+intermediate, place.Front)),
			model.Delayed:   slices.Concat(place.InSorted(p.key("scheduled", name)).Timed(place.ByScore), place.InSorted(p.key("deferred", name)).Held()),
			model.Deferred:  place.InSorted(p.key("deferred", name)).Held(),
			model.Failed:    place.NewestFirst(p.key("failed", name)).Unexpired(),
			model.Completed: place.NewestFirst(p.key("finished", name)).Unexpired(),
		}}
	},
	IDs: true, Owns: model.HasPrefix(defaultPrefix), Bookkeeping: `^rq:(workers|queues)(:|$)`,
	Storage: model.Storage{JobKey: func(q *model.Queue, id string) string { return prefixOf(q.Entry).job(id) }},
	Reader:  model.Reader{Decode: decodeRQ, Reads: rqReads, Relative: rqRelative, NoOutcome: "; canceled jobs and those behind a rate limit are not shown"},
	Monitor: model.Monitor{Workers: rqWorkers, Abandoned: workersGone, Schedulers: rqSchedulers, Inspect: model.PausedBy(func(q *model.Queue) string { return prefixOf(q.Entry).key("suspended") })},
	Editor: model.Editor{
		Actions: model.UsualActions, Script: rqLua, Pauses: true, Duplicates: true, Edit: editRQ, Reviews: model.Reviews{model.Delete: reviewDependents},
		Warnings: map[model.Action]string{
			model.Release: "A work horse can outlive its worker, and its job then runs twice.",
			model.Pause:   "RQ pauses and resumes all queues of a database that have the same key prefix. A worker that is idle at the pause still takes one job.",
		},
	},
	Restorer: rqRestorer,
}

func rqReads(q *model.Queue, e place.Element) [][]any {
	p := prefixOf(q.Entry)
	results := p.key("results", e.Text)
	return [][]any{{"HGETALL", p.job(e.Text)}, {"XREVRANGE", results, "+", "-", "COUNT", 1}, {"XLEN", results}}
}

// decodeRQ reads the job that an ID names. In a registry of running jobs, the ID of the run
// follows it.
func decodeRQ(c *wire.Client, q *model.Queue, e place.Element, j *model.Job) {
	p := prefixOf(q.Entry)
	j.ID = e.Text
	f, _ := c.Hash(p.job(j.ID))
	if id, _, cut := strings.Cut(e.Text, ":"); len(f) == 0 && cut {
		j.ID = id
		f, _ = c.Hash(p.job(id))
	}
	j.Raw, j.At = f["description"], payload.IsoTime(f["enqueued_at"])
	if j.State == model.Delayed && e.After.Source == 0 {
		j.At = e.At
	}
	if j.State == model.Failed {
		j.FailedAt = payload.IsoTime(f["ended_at"])
	} else if j.State == model.Completed {
		j.FinishedAt = payload.IsoTime(f["ended_at"])
	}
	j.Progress, j.Options = payload.Serialized(f["meta"]), rqOptions(f)

	// RQ keeps the last ten results in a stream. Before version 1.12, the error was in the job.
	j.Stack, _ = payload.Inflate(f["exc_info"], payload.MaxInflated)
	if j.Stack == "" && !strings.HasPrefix(f["exc_info"], "x") { // zlib's header; older versions did not compress it
		j.Stack = f["exc_info"]
	}
	v, _ := c.Call("XREVRANGE", p.key("results", j.ID), "+", "-", "COUNT", 1)
	if list, _ := v.([]any); len(list) == 1 {
		if entry, _ := list[0].([]any); len(entry) == 2 {
			packed, _ := base64.StdEncoding.DecodeString(wire.Text(wire.Pairs(entry[1])["exc_string"]))
			if stack, _ := payload.Inflate(string(packed), payload.MaxInflated); stack != "" {
				j.Stack = stack
			}
			result, _ := base64.StdEncoding.DecodeString(wire.Text(wire.Pairs(entry[1])["return_value"]))
			j.Result = payload.Serialized(string(result))
		}
		j.Attempts, _ = c.Integer("XLEN", p.key("results", j.ID))
	}
	j.Error = payload.PythonError(j.Stack)
	j.Stack = j.Stack[max(len(j.Stack)-model.MaxStack, 0):] // the cause is at the end
	retries, _ := strconv.ParseInt(f["number_of_retries"], 10, 64)
	if j.State == model.Failed {
		retries++
	}
	j.Attempts = max(j.Attempts, retries)

	j.Stored = f["data"]
	data, _ := payload.Inflate(j.Stored, payload.MaxPickle+1)
	var call []json.RawMessage
	if json.Unmarshal(payload.Serialized(data), &call) == nil && len(call) == 4 {
		j.Name, j.Data = payload.JSONString(string(call[0])), payload.AsJSON(map[string]any{"args": call[2], "kwargs": call[3]})
	} else { // another serializer
		j.Name, _, _ = strings.Cut(f["description"], "(")
	}
}

func rqOptions(job map[string]string) json.RawMessage {
	options := map[string]json.RawMessage{}
	for _, name := range []string{"timeout", "ttl", "result_ttl", "failure_ttl", "retries_left", "retry_intervals", "dependency_ids"} {
		if value := payload.RawJSON(job[name]); value != nil {
			options[name] = value
		}
	}
	if len(options) == 0 {
		return nil
	}
	return payload.AsJSON(options)
}

func rqWorkers(c *wire.Client, q *model.Queue, _ *model.ClientList) (all []model.Worker, _ error) {
	p := prefixOf(q.Entry)
	keys, err := c.Texts("SMEMBERS", p.key("workers", q.Local()))
	if err != nil {
		return nil, err
	}
	var commands [][]any
	for _, key := range keys {
		commands = append(commands, []any{"HMGET", key, "hostname", "state", "last_heartbeat", "death"})
	}
	if err := c.Prefetch(commands); err != nil {
		return nil, err
	}
	defer c.Forget()
	for i, key := range keys {
		f, err := c.Texts(commands[i]...)
		if err != nil {
			return nil, err
		}
		if len(f) != 4 || f[2] == "" || f[3] != "" { // the key of a dead worker expires before it leaves the set
			continue
		}
		w := model.Worker{Name: strings.TrimPrefix(key, p.key("worker", "")), Host: f[0], Busy: new(int64), Seen: payload.IsoTime(f[2])}
		if f[1] == "busy" {
			*w.Busy = 1
		}
		all = append(all, w)
	}
	return all, nil
}

func editRQ(c *wire.Client, q *model.Queue, e place.Element, data string) (string, error) {
	args, kwargs, err := payload.Arguments(data)
	if err != nil {
		return "", err
	}
	stored, err := c.Text("HGET", prefixOf(q.Entry).job(e.Text), "data")
	if err != nil {
		return "", err
	}
	var call []json.RawMessage
	if text, _ := payload.Inflate(stored, payload.MaxSearched); json.Unmarshal([]byte(text), &call) != nil || len(call) != 4 {
		return "", message.Errorf(message.ErrUnsupported, "%v; RQ needs its JSONSerializer for that", payload.ErrNotJSON)
	}
	var packed strings.Builder
	z := zlib.NewWriter(&packed)
	_, _ = z.Write(payload.AsJSON(append(call[:2], []byte(args), []byte(kwargs)))) // Close has the error
	err = z.Close()
	return packed.String(), err
}

var rqStates = map[string]model.State{
	"queued": model.Waiting, "started": model.Running, "scheduled": model.Delayed, "deferred": model.Deferred, "finished": model.Completed, "failed": model.Failed, "stopped": model.Failed,
}

func rqRelative(c *wire.Client, q *model.Queue, id string) (k model.Kin, _ error) {
	p := prefixOf(q.Entry)
	f, err := c.Texts("HMGET", p.job(id), "origin", "description", "status")
	if err != nil || len(f) != 3 {
		return k, err
	}
	k.Queue, k.ID, k.State = p.entry(f[0]).Name, id, cmp.Or(rqStates[f[2]], model.State(f[2]))
	k.Name, _, _ = strings.Cut(f[1], "(")
	if k.ParentNames, _, err = model.SomeMembers(c, p.dependents(id)); err == nil {
		k.ChildNames, k.More, err = model.SomeMembers(c, p.dependencies(id))
	}
	return k, err
}

// rqSchedulers reads the jobs of the running "rq cron" processes.
func rqSchedulers(c *wire.Client, q *model.Queue) (all []model.Scheduler, _ error) {
	p := prefixOf(q.Entry)
	names, err := c.Texts("ZRANGE", p.key("cron_schedulers"), 0, model.MaxSchedulers-1)
	for _, name := range names {
		stored, err := c.Text("HGET", p.key("cron_scheduler", name), "cron_jobs")
		if err != nil {
			return nil, err
		}
		var jobs []struct {
			Name, Cron string
			Interval   float64
			Function   string `json:"func_name"`
			Queue      string `json:"queue_name"`
			Next       string `json:"next_enqueue_time"`
		}
		_ = json.Unmarshal([]byte(stored), &jobs) // older versions record none
		for _, j := range jobs {
			if j.Queue == q.Local() {
				all = append(all, model.Scheduler{ID: cmp.Or(j.Name, name), Job: j.Function, Cron: j.Cron, Every: j.Interval, Next: payload.IsoTime(j.Next)})
			}
		}
	}
	return all, err
}

//go:embed rq.lua
var rqLua string

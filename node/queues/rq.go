package queues

import (
	"cmp"
	"compress/zlib"
	"encoding/base64"
	"encoding/json"
	"slices"
	"strconv"
	"strings"
)

var rq = &library{
	name:       "rq",
	recognizer: byRegistry{set: "rq:queues", member: "rq:queue:", key: glob("list", "rq:queue:*")},
	queue: func(e entry) Queue {
		name := e.name
		key := "rq:queue:" + name
		return Queue{Key: key, places: map[State]place{
			Waiting:   inList(key, front),
			Running:   several(at("rq:wip:"+name, front), at(key+":intermediate", front)),
			Delayed:   several(inSorted("rq:scheduled:"+name).timed(byScore), inSorted("rq:deferred:"+name).held()),
			Deferred:  inSorted("rq:deferred:" + name).held(),
			Failed:    newestFirst("rq:failed:" + name),
			Completed: newestFirst("rq:finished:" + name),
		}}
	},
	ids: true, owns: hasPrefix("rq:"), decode: decodeRQ, reads: rqReads, workers: rqWorkers,
	inspect: pausedBy(func(*Queue) string { return "rq:suspended" }),
	actions: usualActions, script: rqLua, pauses: true, deleting: reviewDependents,
	edit: editRQ, relative: rqRelative, schedulers: rqSchedulers, restorer: rqRestorer,
	noOutcome:    "; canceled jobs and those behind a rate limit are not shown",
	pauseWarning: "RQ pauses and resumes all queues of a database together. A worker that is idle at the pause still takes one job.",
}

func rqReads(_ *Queue, e element) [][]any {
	results := "rq:results:" + e.text
	return [][]any{{"HGETALL", "rq:job:" + e.text}, {"XREVRANGE", results, "+", "-", "COUNT", 1}, {"XLEN", results}}
}

// decodeRQ reads the job that an ID names. In a registry of running jobs, the ID of the run
// follows it.
func decodeRQ(c *client, e element, j *Job) {
	j.ID = e.text
	f, _ := c.hash("rq:job:" + j.ID)
	if id, _, cut := strings.Cut(e.text, ":"); len(f) == 0 && cut {
		j.ID = id
		f, _ = c.hash("rq:job:" + id)
	}
	j.Raw, j.At = f["description"], isoTime(f["enqueued_at"])
	if j.State == Delayed && e.after.source == 0 {
		j.At = e.at
	}
	if j.State == Failed {
		j.FailedAt = isoTime(f["ended_at"])
	} else if j.State == Completed {
		j.FinishedAt = isoTime(f["ended_at"])
	}
	j.Progress, j.Options = serialized(f["meta"]), rqOptions(f)

	// RQ keeps the last ten results in a stream. Before version 1.12, the error was in the job.
	j.Stack, _ = inflate(f["exc_info"], maxInflated)
	if j.Stack == "" && !strings.HasPrefix(f["exc_info"], "x") { // zlib's header; older versions did not compress it
		j.Stack = f["exc_info"]
	}
	v, _ := c.call("XREVRANGE", "rq:results:"+j.ID, "+", "-", "COUNT", 1)
	if list, _ := v.([]any); len(list) == 1 {
		if entry, _ := list[0].([]any); len(entry) == 2 {
			packed, _ := base64.StdEncoding.DecodeString(text(pairs(entry[1])["exc_string"]))
			if stack, _ := inflate(string(packed), maxInflated); stack != "" {
				j.Stack = stack
			}
			result, _ := base64.StdEncoding.DecodeString(text(pairs(entry[1])["return_value"]))
			j.Result = serialized(string(result))
		}
		j.Attempts, _ = c.integer("XLEN", "rq:results:"+j.ID)
	}
	j.Error = pythonError(j.Stack)
	j.Stack = j.Stack[max(len(j.Stack)-maxStack, 0):] // the cause is at the end
	retries, _ := strconv.ParseInt(f["number_of_retries"], 10, 64)
	if j.State == Failed {
		retries++
	}
	j.Attempts = max(j.Attempts, retries)

	j.stored = f["data"]
	data, _ := inflate(j.stored, maxPickle+1)
	var call []json.RawMessage
	if json.Unmarshal(serialized(data), &call) == nil && len(call) == 4 {
		j.Name, j.Data = jsonString(string(call[0])), asJSON(map[string]any{"args": call[2], "kwargs": call[3]})
	} else { // another serializer
		j.Name, _, _ = strings.Cut(f["description"], "(")
	}
}

func rqOptions(job map[string]string) json.RawMessage {
	options := map[string]json.RawMessage{}
	for _, name := range []string{"timeout", "ttl", "result_ttl", "failure_ttl", "retries_left", "retry_intervals", "dependency_ids"} {
		if value := rawJSON(job[name]); value != nil {
			options[name] = value
		}
	}
	if len(options) == 0 {
		return nil
	}
	return asJSON(options)
}

// pythonError returns the exception of a traceback: all that follows the last frame.
func pythonError(traceback string) string {
	frame := strings.LastIndex(traceback, "\n  File \"")
	if frame < 0 {
		return strings.TrimSpace(traceback)
	}
	for rest := traceback[frame+1:]; rest != ""; _, rest, _ = strings.Cut(rest, "\n") {
		if !strings.HasPrefix(rest, " ") {
			return strings.TrimSpace(rest)
		}
	}
	return lastLine(traceback)
}

func rqWorkers(c *client, q *Queue, _ *census) (all []Worker, _ error) {
	keys, err := c.texts("SMEMBERS", "rq:workers:"+q.Name)
	if err != nil {
		return nil, err
	}
	var commands [][]any
	for _, key := range keys {
		commands = append(commands, []any{"HMGET", key, "hostname", "state", "last_heartbeat", "death"})
	}
	if err := c.prefetch(commands); err != nil {
		return nil, err
	}
	defer c.forget()
	for i, key := range keys {
		f, err := c.texts(commands[i]...)
		if err != nil {
			return nil, err
		}
		if len(f) != 4 || f[2] == "" || f[3] != "" { // the key of a dead worker expires before it leaves the set
			continue
		}
		w := Worker{Name: strings.TrimPrefix(key, "rq:worker:"), Host: f[0], Busy: new(int64), Seen: isoTime(f[2])}
		if f[1] == "busy" {
			*w.Busy = 1
		}
		all = append(all, w)
	}
	return all, nil
}

func editRQ(c *client, e element, data string) (string, error) {
	args, kwargs, err := arguments(data)
	if err != nil {
		return "", err
	}
	stored, err := c.text("HGET", "rq:job:"+e.text, "data")
	if err != nil {
		return "", err
	}
	var call []json.RawMessage
	if text, _ := inflate(stored, maxSearched); json.Unmarshal([]byte(text), &call) != nil || len(call) != 4 {
		return "", errorf(ErrUnsupported, "%v; RQ needs its JSONSerializer for that", errNotJSON)
	}
	var packed strings.Builder
	z := zlib.NewWriter(&packed)
	_, _ = z.Write(asJSON(append(call[:2], []byte(args), []byte(kwargs)))) // Close has the error
	err = z.Close()
	return packed.String(), err
}

var rqStates = map[string]State{
	"queued": Waiting, "started": Running, "scheduled": Delayed, "deferred": Deferred, "finished": Completed, "failed": Failed, "stopped": Failed,
}

func rqRelative(c *client, id string) (k kin, _ error) {
	f, err := c.texts("HMGET", "rq:job:"+id, "origin", "description", "status")
	if err != nil || len(f) != 3 {
		return k, err
	}
	k.Queue, k.ID, k.State = f[0], id, cmp.Or(rqStates[f[2]], State(f[2]))
	k.Name, _, _ = strings.Cut(f[1], "(")
	if k.parents, _, err = c.someMembers("rq:job:" + id + ":dependents"); err == nil {
		k.children, k.More, err = c.someMembers("rq:job::" + id + ":dependencies")
	}
	return k, err
}

// rqSchedulers reads the jobs of the running "rq cron" processes.
func rqSchedulers(c *client) (all []Scheduler, _ error) {
	names, err := c.texts("ZRANGE", "rq:cron_schedulers", 0, maxSchedulers-1)
	for _, name := range names {
		stored, err := c.text("HGET", "rq:cron_scheduler:"+name, "cron_jobs")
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
			if j.Queue == c.queue.Name {
				all = append(all, Scheduler{ID: cmp.Or(j.Name, name), Job: j.Function, Cron: j.Cron, Every: j.Interval, Next: isoTime(j.Next)})
			}
		}
	}
	return all, err
}

// rqRepeats reports whether an ID may wait once more, so that a deletion has to leave the job's data. To search the list
// for each job of a large deletion would take too long.
type rqRepeats func(id string) bool

// findRepeats returns nil if the request takes all copies.
func findRepeats(c *client, q *Queue, r Request) (rqRepeats, error) {
	if !r.All {
		return func(string) bool { return true }, nil
	} else if r.Limit == 0 {
		return nil, nil
	}
	var all []uint64
	err := eachPage(c, q.places[Waiting][0], func(page []element) error {
		for _, e := range page {
			all = append(all, fingerprint(e.text))
		}
		return nil
	})
	slices.Sort(all)
	repeated := map[uint64]bool{}
	for i := 1; i < len(all); i++ {
		if all[i] == all[i-1] {
			repeated[all[i]] = true
		}
	}
	return func(id string) bool { return repeated[fingerprint(id)] }, err
}

package queues

import (
	"cmp"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"strconv"
	"strings"
	"time"
)

var bullMQ = &library{
	name:       "bullmq",
	recognizer: byKeys{keys: []pattern{glob("hash", "*:meta")}, confirm: isBullMQ, nests: true},
	queue: func(e entry) Queue {
		name := e.name
		list := func(part string) place { return inList(name+":"+part, back).named(part) }
		sorted := func(part string) place { return inSorted(name + ":" + part).named(part) }
		return Queue{Key: name + ":wait", prefix: name + ":", places: map[State]place{
			Waiting:   several(list("wait"), sorted("prioritized"), list("paused")),
			Running:   list("active"),
			Delayed:   several(sorted("delayed").timed(bullDue), sorted("waiting-children").held()),
			Deferred:  sorted("waiting-children").held(),
			Failed:    newestFirst(name + ":failed").named("failed"),
			Completed: newestFirst(name + ":completed"),
		}}
	},
	ids: true, stampsOnce: true, decode: decodeBull, reads: bullReads, log: bullLog, inspect: inspectBullMQ, workers: bullMQWorkers,
	actions: usualActions, script: bullMQLua, pauses: true, deleting: reviewFlows, retrying: reviewRetriedParents,
	edit: editWhole, relative: bullRelative, schedulers: bullSchedulers, restorer: bullMQRestorer,
}

func isBullMQ(c *client, name string) (bool, error) {
	meta, err := c.texts("HMGET", name+":meta", "opts.maxLenEvents", "version")
	return len(meta) == 2 && (meta[0] != "" || strings.HasPrefix(meta[1], "bullmq")), err
}

func bullReads(q *Queue, e element) [][]any { return [][]any{{"HGETALL", q.Name + ":" + e.text}} }

// decodeBull reads the hash of a job of BullMQ or Bull.
func decodeBull(c *client, e element, j *Job) {
	f, _ := c.hash(c.queue.Name + ":" + e.text)
	j.ID, j.Name, j.Data, j.Error = e.text, f["name"], rawJSON(f["data"]), f["failedReason"]
	made, _ := decimal(f["timestamp"])
	delay, _ := decimal(f["delay"])
	j.At = (made + delay) / 1000
	if j.State == Delayed && c.queue.places[Delayed][e.after.source].part == "delayed" {
		j.At = bullDue(e) // the score also knows about a backoff
	}
	if finished, ok := decimal(f["finishedOn"]); ok && j.State == Failed {
		j.FailedAt = finished / 1000
	} else if j.State == Completed {
		j.FinishedAt = finished / 1000
	}
	j.Result, j.Options, j.Progress = rawJSON(f["returnvalue"]), rawJSON(f["opts"]), rawJSON(f["progress"])
	j.Attempts, _ = strconv.ParseInt(cmp.Or(f["atm"], f["attemptsMade"]), 10, 64)
	var stacks []string
	if json.Unmarshal([]byte(f["stacktrace"]), &stacks) == nil && len(stacks) > 0 {
		j.Stack = stacks[len(stacks)-1]
	}
}

func bullLog(c *client, j *Job) ([]string, error) {
	return c.texts("LRANGE", c.queue.Name+":"+j.ID+":logs", -maxLogLines, -1)
}

// inspectBullMQ accepts the versions that lua/bullmq.lua is written for. BullMQ Pro has another
// name, and keys for its groups that the script would miss.
func inspectBullMQ(c *client, q *Queue) error {
	meta, err := c.texts("HMGET", q.Name+":meta", "version", "paused")
	if err != nil || len(meta) != 2 {
		return err
	}
	version := meta[0]
	q.Paused = new(meta[1] != "")
	switch {
	case version == "" && !*q.Paused && usedByBullMQ5(c, q):
		q.unpausable = fmt.Sprintf("%s cannot be paused or resumed: %s", printable(q.Name), noBullMQVersion)
	case version == "":
		q.ReadOnly = fmt.Sprintf("%s is read-only: %s", printable(q.Name), noBullMQVersion)
	case !strings.HasPrefix(version, "bullmq:5.") && !strings.HasPrefix(version, "bullmq:6."):
		q.ReadOnly = fmt.Sprintf("%s is read-only: trivet recognizes the layouts of BullMQ 5 and 6, but not that of %s", printable(q.Name), printable(version))
	}
	return nil
}

const noBullMQVersion = "it does not record its version of BullMQ. Workers and FlowProducers record none; " +
	"open the queue once with new Queue(name) in BullMQ 5 or 6"

// usedByBullMQ5 looks for traces that BullMQ leaves from version 5 on: the marker, and the count
// of started attempts. Versions 5 and 6 have the same layout as long as a queue is not paused.
func usedByBullMQ5(c *client, q *Queue) bool {
	if groups, err := c.integer("EXISTS", q.prefix+"groups"); err != nil || groups > 0 { // BullMQ Pro's
		return false
	}
	if kind, _ := c.text("TYPE", q.prefix+"marker"); kind == "zset" {
		return true
	}
	for _, read := range [][]any{{"ZRANGE", q.prefix + "failed", -1, -1}, {"ZRANGE", q.prefix + "completed", -1, -1}, {"LRANGE", q.prefix + "active", 0, 0}} {
		if newest, _ := c.texts(read...); len(newest) == 1 && c.hasField(q.prefix+newest[0], "ats") {
			return true
		}
	}
	return false
}

// bullMQWorkers finds workers by the names of their connections: the prefix, the queue's name in
// base64, and optionally ":w:" and the worker's own name.
func bullMQWorkers(c *client, q *Queue, known *census) (all []Worker, _ error) {
	connections, err := known.connections(c)
	colon := strings.LastIndexByte(q.Name, ':') + 1
	want := q.Name[:colon] + base64.StdEncoding.EncodeToString([]byte(q.Name[colon:]))
	for _, conn := range connections {
		base, name, _ := strings.Cut(conn.name, ":w:")
		if base == want && conn.db == q.DB {
			all = append(all, Worker{Name: cmp.Or(name, conn.addr), Host: conn.addr})
		}
	}
	return all, err
}

func (c *client) hasField(key, field string) bool {
	n, err := c.integer("HEXISTS", key, field)
	return err == nil && n == 1
}

func bullRelative(c *client, key string) (k kin, err error) {
	k.Queue, k.ID = splitJobKey(key)
	f, err := c.texts("HMGET", key, "name", "parentKey")
	if err != nil || len(f) != 2 || f[0] == "" {
		return k, err
	}
	if k.Name, k.State = f[0], Waiting; f[1] != "" {
		k.parents = f[1:]
	}
	if locked, _ := c.has("string", key+":lock"); locked {
		k.State = Running
	}
	for part, state := range map[string]State{"waiting-children": Deferred, "delayed": Delayed, "failed": Failed, "completed": Completed} {
		if score, err := c.call("ZSCORE", k.Queue+":"+part, k.ID); err != nil {
			return k, err
		} else if score != nil {
			k.State = state
		}
	}
	for _, part := range []string{":unsuccessful", ":dependencies", ":failed", ":processed"} {
		children, more, err := c.someMembers(key + part)
		if err != nil {
			return k, err
		}
		k.children, k.More = append(k.children, children...), k.More+more
	}
	return k, nil
}

func bullSchedulers(c *client) (all []Scheduler, _ error) {
	found, err := scored(c, "ZRANGE", c.queue.prefix+"repeat", 0, maxSchedulers-1, "WITHSCORES")
	for _, e := range found {
		f, err := c.texts("HMGET", c.queue.prefix+"repeat:"+e.text, "name", "pattern", "every", "tz")
		if err != nil || len(f) != 4 {
			return nil, err
		}
		// Older versions have only a member: name, ID, end, perhaps a zone, and the rule.
		if parts := strings.Split(e.text, ":"); f[1]+f[2] == "" && len(parts) >= 4 {
			rule := parts[len(parts)-1]
			f = []string{parts[0], rule, rule, strings.Join(parts[3:len(parts)-1], ":")}
		}
		s := Scheduler{ID: e.text, Job: f[0], Cron: f[1], Zone: f[3], Next: min(max(e.at/1000, 0), 1e12)}
		if every, err := strconv.ParseUint(f[2], 10, 64); err == nil {
			s.Cron, s.Every = "", float64(every)/1000
		}
		all = append(all, s)
	}
	return all, err
}

// lowestPriorityAge returns for how many seconds the first job of the lowest priority has waited. It is 0 if that
// job has run or had children, since its stamp is then too old.
func lowestPriorityAge(c *client, prefix string) float64 {
	const step = 1 << 32 // between the scores of two priorities
	last, _ := scored(c, "ZRANGE", prefix+"prioritized", -1, -1, "WITHSCORES")
	if len(last) == 0 {
		return 0
	}
	first, _ := c.texts("ZRANGEBYSCORE", prefix+"prioritized", int64(last[0].at)/step*step, "+inf", "LIMIT", 0, 1)
	if len(first) == 0 {
		return 0
	}
	f, _ := c.texts("HMGET", prefix+first[0], "timestamp", "opts", "processedOn", "stacktrace") // a retry leaves only the last
	if children, _ := c.integer("EXISTS", prefix+first[0]+":processed"); len(f) < 4 || f[0] == "" || f[2]+f[3] != "" || children > 0 {
		return 0
	}
	made, _ := decimal(f[0])
	delay, _ := decimal(jsonAt(f[1], "delay"))
	return (float64(time.Now().UnixMilli()) - made - delay) / 1000
}

package queues

import (
	"fmt"
	"iter"
	"strings"
	"time"

	"google.golang.org/protobuf/encoding/protowire"
)

var asynq = &library{
	name:       "asynq",
	recognizer: byRegistryOrKeys{byRegistry{set: "asynq:queues", key: asynqKeys.keys[0]}, asynqKeys},
	queue: func(e entry) Queue {
		prefix := asynqPrefix(e.name)
		sorted := func(part string) place { return inSorted(prefix + part).named(part) }
		return Queue{Key: prefix + "pending", places: map[State]place{
			Waiting:   inList(prefix+"pending", back).named("pending"),
			Running:   inList(prefix+"active", back),
			Delayed:   several(sorted("scheduled").timed(byScore), sorted("retry").timed(byScore)),
			Failed:    newestFirst(prefix + "archived").named("archived"),
			Completed: newestFirst(prefix + "completed"),
		}}
	},
	ids: true, owns: hasPrefix("asynq:"), decode: decodeAsynq, workers: asynqWorkers,
	reads:   func(q *Queue, e element) [][]any { return [][]any{{"HGETALL", asynqPrefix(q.Name) + "t:" + e.text}} },
	inspect: pausedBy(func(q *Queue) string { return asynqPrefix(q.Name) + "paused" }),
	actions: usualActions, script: asynqLua, pauses: true, edit: editAsynq, restorer: asynqRestorer,
}

// asynqKeys show a queue after a flush, since each producer registers it only once.
var asynqKeys = byKeys{keys: []pattern{glob("list", "asynq:{*}:pending"), glob("list", "asynq:{*}:active"),
	glob("zset", "asynq:{*}:scheduled"), glob("zset", "asynq:{*}:retry"), glob("zset", "asynq:{*}:archived"), glob("set", "asynq:{*}:groups")}}

func asynqPrefix(queue string) string { return "asynq:{" + queue + "}:" }

// The fields of asynq's protocol buffers TaskMessage and ServerInfo.
const (
	taskType       = 1
	taskPayload    = 2
	taskRetried    = 6
	taskError      = 7
	taskFailedAt   = 11
	taskFinishedAt = 13

	serverHost   = 1
	serverPID    = 2
	serverQueues = 5 // entries of a map, whose field 1 is the name
	serverActive = 9
)

// A protoValue is a field of a protocol buffer.
type protoValue struct {
	text   string
	number int64
}

// protoFields yields the fields of a message up to the first one that is malformed.
func protoFields(message string) iter.Seq2[protowire.Number, protoValue] {
	return func(yield func(protowire.Number, protoValue) bool) {
		for b := []byte(message); len(b) > 0; {
			field, kind, tag := protowire.ConsumeTag(b)
			if tag < 0 {
				return
			}
			b = b[tag:]
			size := protowire.ConsumeFieldValue(field, kind, b)
			if size < 0 {
				return
			}
			var v protoValue
			switch kind {
			case protowire.BytesType:
				v.text, _ = protowire.ConsumeString(b)
			case protowire.VarintType:
				n, _ := protowire.ConsumeVarint(b)
				v.number = int64(n)
			}
			if b = b[size:]; !yield(field, v) {
				return
			}
		}
	}
}

func decodeAsynq(c *client, e element, j *Job) {
	f, _ := c.hash(asynqPrefix(c.queue.Name) + "t:" + e.text)
	j.ID, j.Raw, j.At, j.Result = e.text, f["msg"], e.at, jsonOrText(f["result"])
	if since, ok := decimal(f["pending_since"]); ok {
		j.At = seconds(since)
	}
	for field, v := range protoFields(f["msg"]) {
		switch field {
		case taskType:
			j.Name = v.text
		case taskPayload:
			j.Data = jsonOrText(v.text)
		case taskFinishedAt:
			j.At, j.FinishedAt = 0, float64(v.number) // the score says when it expires
		case taskRetried:
			j.Attempts = v.number
		case taskError:
			j.Error = v.text
		case taskFailedAt:
			j.FailedAt = float64(v.number)
		}
	}
	if j.State == Failed && j.Error != "" { // the last attempt was not retried
		j.Attempts++
	}
}

func asynqWorkers(c *client, q *Queue, known *census) ([]Worker, error) {
	return known.serving(q, func() (all []process, _ error) {
		keys, err := c.texts("ZRANGE", "asynq:servers", time.Now().Add(-time.Minute).Unix(), "+inf", "BYSCORE")
		for _, key := range keys {
			info, err := c.text("GET", key)
			if err != nil {
				return nil, err
			}
			if info == "" { // it has expired
				continue
			}
			p, pid := process{Worker: Worker{Busy: new(int64)}}, int64(0)
			for field, v := range protoFields(info) {
				switch field {
				case serverHost:
					p.Host = v.text
				case serverPID:
					pid = v.number
				case serverActive:
					*p.Busy = v.number
				case serverQueues:
					for field, name := range protoFields(v.text) {
						if field == 1 {
							p.queues = append(p.queues, name.text)
						}
					}
				}
			}
			p.Name = fmt.Sprintf("%s:%d", p.Host, pid)
			all = append(all, p)
		}
		return all, err
	})
}

// editAsynq appends a payload, since the last one of a message counts.
func editAsynq(c *client, e element, data string) (string, error) {
	message, err := c.text("HGET", asynqPrefix(c.queue.Name)+"t:"+e.text, "msg")
	for field, v := range protoFields(message) {
		if field == taskPayload && rawJSON(v.text) == nil {
			return "", errNotJSON
		}
	}
	return string(protowire.AppendString(protowire.AppendTag([]byte(message), taskPayload, protowire.BytesType), data)), err
}

var asynqRestorer = &restorer{
	prefix: func(q *Queue) string { return asynqPrefix(q.Name) },
	keys:   func(q *Queue, id string) []string { return []string{asynqPrefix(q.Name) + "t:" + id} },
	more:   asynqGroups, put: putAsynq, stampField: "msg",
	registers: func(q *Queue, key string) []string {
		if group, ok := strings.CutPrefix(key, asynqPrefix(q.Name)+"g:"); ok {
			return []string{"SADD", asynqPrefix(q.Name) + "groups", group}
		}
		return nil
	},
	stamp: func(message string) (stamp string) {
		for field, v := range protoFields(message) {
			if field == taskType || field == taskPayload {
				stamp += fmt.Sprint(fingerprint(v.text), " ")
			}
		}
		return stamp
	},
}

// asynqGroups returns the tasks that wait to be aggregated, or are being. The part is their group.
func asynqGroups(c *client, q *Queue) (all place, _ error) {
	prefix := asynqPrefix(q.Name)
	sets, err := c.texts("ZRANGE", prefix+"aggregation_sets", 0, -1)
	for _, key := range sets {
		all = append(all, inSorted(key).named(strings.TrimPrefix(key[:max(strings.LastIndexByte(key, ':'), 0)], prefix+"g:"))...)
	}
	if err == nil {
		err = c.members(prefix+"groups", func(group string) { all = append(all, inSorted(prefix+"g:"+group).named(group)...) })
	}
	return all, err
}

func putAsynq(_ *restorePass, q *queueRestore, j oldJob) (decision, error) {
	prefix := asynqPrefix(q.Name)
	commands := [][]any{{"SADD", "asynq:queues", q.Name}, {"ZREM", prefix + "completed", j.text}}
	if j.state == Running {
		j.from.key = q.Key
		commands = append(commands, []any{"HSET", prefix + "t:" + j.text, "state", "pending", "pending_since", time.Now().UnixNano()})
	} else if j.state == Waiting && j.holder == fromSorted {
		j.from.key = prefix + "g:" + j.from.part
		commands = append(commands, []any{"SADD", prefix + "groups", j.from.part})
	}
	return doing(append(commands, j.back())...)
}

// Package asynq is the adapter for asynq.
package asynq

import (
	_ "embed"
	"fmt"
	"iter"
	"slices"
	"strings"
	"time"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/trivetdb/trivet/node/queues/internal/model"
	"github.com/trivetdb/trivet/node/queues/internal/payload"
	"github.com/trivetdb/trivet/node/queues/internal/place"
	"github.com/trivetdb/trivet/node/queues/internal/wire"
)

var Library = &model.Library{
	Name:       "asynq",
	Recognizer: model.ByRegistry("asynq:queues", "", asynqKeys[0], asynqKeys...),
	Queue: func(e model.Entry) model.Queue {
		prefix := asynqPrefix(e.Name)
		sorted := func(part string) place.Place { return place.InSorted(prefix + part).Named(part) }
		return model.Queue{Key: prefix + "pending", Places: map[model.State]place.Place{
			model.Waiting:   place.InList(prefix+"pending", place.Back).Named("pending"),
			model.Running:   place.InList(prefix+"active", place.Back).Named("active"),
			model.Delayed:   slices.Concat(sorted("scheduled").Timed(place.ByScore), sorted("retry").Timed(place.ByScore)),
			model.Failed:    place.NewestFirst(prefix + "archived").Named("archived"),
			model.Completed: place.NewestFirst(prefix + "completed"),
		}}
	},
	IDs: true, Owns: model.HasPrefix("asynq:"), Bookkeeping: `^asynq:(servers|workers|schedulers|queues)$`,
	Storage: model.Storage{JobKey: func(q *model.Queue, id string) string { return asynqPrefix(q.Name) + "t:" + id }},
	Reader: model.Reader{Decode: decodeAsynq, Reads: func(q *model.Queue, e place.Element) [][]any {
		return [][]any{{"HGETALL", asynqPrefix(q.Name) + "t:" + e.Text}}
	}},
	Monitor:  model.Monitor{Workers: asynqWorkers, Abandoned: leasesExpired, Inspect: model.PausedBy(func(q *model.Queue) string { return asynqPrefix(q.Name) + "paused" })},
	Editor:   model.Editor{Actions: model.UsualActions, Script: asynqLua, Pauses: true, Edit: editAsynq},
	Restorer: asynqRestorer,
}

// asynqKeys show a queue after a flush, since each producer registers it only once.
var asynqKeys = []wire.Pattern{wire.Glob("list", "asynq:{*}:pending"), wire.Glob("list", "asynq:{*}:active"),
	wire.Glob("zset", "asynq:{*}:scheduled"), wire.Glob("zset", "asynq:{*}:retry"), wire.Glob("zset", "asynq:{*}:archived"), wire.Glob("set", "asynq:{*}:groups")}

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

func decodeAsynq(c *wire.Client, q *model.Queue, e place.Element, j *model.Job) {
	f, _ := c.Hash(asynqPrefix(q.Name) + "t:" + e.Text)
	j.ID, j.Raw, j.At, j.Result = e.Text, f["msg"], e.At, payload.JSONOrText(f["result"])
	if since, ok := wire.Decimal(f["pending_since"]); ok {
		j.At = place.Seconds(since)
	}
	for field, v := range protoFields(f["msg"]) {
		switch field {
		case taskType:
			j.Name = v.text
		case taskPayload:
			j.Data = payload.JSONOrText(v.text)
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
	if j.State == model.Failed && j.Error != "" { // the last attempt was not retried
		j.Attempts++
	}
}

// leasesExpired looks at the leases of 30 s, which a server renews while it runs their tasks.
func leasesExpired(c *wire.Client, q *model.Queue, running []place.Element) (gone []bool, _ error) {
	leases, err := c.CallEach(place.TextsOf(running), func(id string) [][]any {
		return [][]any{{"ZSCORE", asynqPrefix(q.Name) + "lease", id}}
	})
	for _, lease := range leases {
		end, _ := wire.Decimal(lease[0])
		gone = append(gone, model.IsPast(end))
	}
	return gone, err
}

func asynqWorkers(c *wire.Client, q *model.Queue, _ *model.ClientList) ([]model.Worker, error) {
	return q.Serving(c, func() (all []model.Process, _ error) {
		keys, err := c.Texts("ZRANGE", "asynq:servers", time.Now().Add(-time.Minute).Unix(), "+inf", "BYSCORE")
		for _, key := range keys {
			info, err := c.Text("GET", key)
			if err != nil {
				return nil, err
			}
			if info == "" { // it has expired
				continue
			}
			p, pid := model.Process{Worker: model.Worker{Busy: new(int64)}}, int64(0)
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
							p.Queues = append(p.Queues, name.text)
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
func editAsynq(c *wire.Client, q *model.Queue, e place.Element, data string) (string, error) {
	message, err := c.Text("HGET", asynqPrefix(q.Name)+"t:"+e.Text, "msg")
	for field, v := range protoFields(message) {
		if field == taskPayload && payload.RawJSON(v.text) == nil {
			return "", payload.ErrNotJSON
		}
	}
	return string(protowire.AppendString(protowire.AppendTag([]byte(message), taskPayload, protowire.BytesType), data)), err
}

var asynqRestorer = &model.Restorer{
	Prefix: func(q *model.Queue) string { return asynqPrefix(q.Name) },
	Keys:   func(q *model.Queue, id string) []string { return []string{asynqPrefix(q.Name) + "t:" + id} },
	More:   asynqGroups, Put: putAsynq, StampField: "msg",
	QueueAt: func(name string, a model.Addition) (model.Entry, bool) {
		return model.Named(name)[0], strings.HasPrefix(a.Key, asynqPrefix(name))
	},
	Registers: func(q *model.Queue, key string) []string {
		if group, ok := strings.CutPrefix(key, asynqPrefix(q.Name)+"g:"); ok {
			return []string{"SADD", asynqPrefix(q.Name) + "groups", group}
		}
		return nil
	},
	Stamp: func(message string) (stamp string) {
		for field, v := range protoFields(message) {
			if field == taskType || field == taskPayload {
				stamp += fmt.Sprint(model.Fingerprint(v.text), " ")
			}
		}
		return stamp
	},
}

// asynqGroups returns the tasks that wait to be aggregated, or are being. The part is their group.
func asynqGroups(c *wire.Client, q *model.Queue) (all place.Place, _ error) {
	prefix := asynqPrefix(q.Name)
	sets, err := c.Texts("ZRANGE", prefix+"aggregation_sets", 0, -1)
	for _, key := range sets {
		all = append(all, place.InSorted(key).Named(strings.TrimPrefix(key[:max(strings.LastIndexByte(key, ':'), 0)], prefix+"g:"))...)
	}
	if err == nil {
		err = c.Members(prefix+"groups", func(group string) { all = append(all, place.InSorted(prefix+"g:"+group).Named(group)...) })
	}
	return all, err
}

func putAsynq(_ *model.Pass, q *model.Queue, j model.OldJob) (model.Decision, error) {
	prefix := asynqPrefix(q.Name)
	commands := [][]any{{"SADD", "asynq:queues", q.Name}, {"ZREM", prefix + "completed", j.Text}}
	if j.State == model.Running {
		j.From.Key = q.Key
		commands = append(commands, []any{"HSET", prefix + "t:" + j.Text, "state", "pending", "pending_since", time.Now().UnixNano()})
	} else if j.State == model.Waiting && j.Holder == place.FromSorted {
		j.From.Key = prefix + "g:" + j.From.Part
		commands = append(commands, []any{"SADD", prefix + "groups", j.From.Part})
	}
	return model.Doing(append(commands, j.Back())...)
}

//go:embed asynq.lua
var asynqLua string

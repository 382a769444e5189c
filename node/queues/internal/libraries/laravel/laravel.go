// Package laravel is the adapter for Laravel's queues.
package laravel

import (
	"cmp"
	_ "embed"
	"encoding/json"
	"regexp"
	"strconv"
	"strings"

	"github.com/trivetdb/trivet/node/queues/internal/model"
	"github.com/trivetdb/trivet/node/queues/internal/payload"
	"github.com/trivetdb/trivet/node/queues/internal/place"
	"github.com/trivetdb/trivet/node/queues/internal/wire"
)

// Library's queues are called by their keys, which begin with the prefix of the application's connection. It keeps
// failed jobs in its SQL database.
var Library = &model.Library{
	Name:       "laravel",
	Recognizer: model.ByKeys{Confirm: isLaravel, Drains: true, Keys: []wire.Pattern{wire.Glob("list", "*:notify"), wire.Glob("zset", "*:delayed"), wire.Glob("zset", "*:reserved")}}.Recognizer(),
	Queue: func(e model.Entry) model.Queue {
		return model.Queue{Key: e.Name, Helpers: []string{e.Name + ":notify"}, Places: map[model.State]place.Place{
			model.Waiting: place.InList(e.Name, place.Front), model.Running: place.InSorted(e.Name + ":reserved").Timed(place.ByScore), model.Delayed: place.InSorted(e.Name + ":delayed").Timed(place.ByScore),
		}}
	},
	StampsOnce: true, Reader: model.Reader{Decode: decodeLaravel}, Monitor: model.Monitor{Abandoned: model.LeaseExpired},
	Editor: model.Editor{
		Actions: map[model.State][]model.Action{model.Running: {model.Release, model.Delete}, model.Delayed: {model.RunNow, model.Delete}}, Script: laravelLua,
		Warnings: map[model.Action]string{model.Release: "A job that merely runs longer than retry_after also counts as abandoned, and then runs twice."},
		Reviews:  model.Reviews{model.Release: reviewRelease},
		Requeue: func(q *model.Queue, _ place.Element) (model.Push, string) {
			return model.Push{Key: q.Key, Command: "RPUSH"}, ""
		},
	},
	Mover: model.Mover{
		Exclusive: true,
		FullName: func(beside *model.Queue, name string) string {
			before, _, _ := strings.Cut(beside.Name, "queues:")
			return before + "queues:" + strings.TrimPrefix(strings.TrimPrefix(name, "queues:"), before+"queues:")
		},
		Reserves: func(to *model.Queue) bool {
			return helperKeys.MatchString(to.Key) && (to.Absent || strings.HasSuffix(to.Key, ":notify")) // the others are never lists
		},
	},
	Restorer: &model.Restorer{ByID: true, Put: putLaravel, QueueAt: func(name string, a model.Addition) (model.Entry, bool) {
		return model.Named(name)[0], strings.TrimSuffix(a.Key, ":delayed") == name && strings.Contains(name, "queues:") && strings.Contains(a.Job, `"displayName"`)
	}},
}

var helperKeys = regexp.MustCompile(`queues:.+:(notify|delayed|reserved)$`)

func isLaravel(c *wire.Client, name string) (bool, error) {
	if !strings.Contains(name, "queues:") {
		return false, nil
	}
	return c.Has("none", name+":id") // Bull and BullMQ may have that prefix, too
}

func decodeLaravel(_ *wire.Client, _ *model.Queue, e place.Element, j *model.Job) {
	var m struct {
		UUID     string          `json:"uuid"`
		ID       string          `json:"id"`
		Name     string          `json:"displayName"`
		Data     json.RawMessage `json:"data"`
		Attempts int64           `json:"attempts"`
		Created  float64         `json:"createdAt"`
	}
	_ = json.Unmarshal([]byte(e.Text), &m) // what it cannot read stays empty
	j.ID, j.Name, j.Data, j.Attempts, j.At = cmp.Or(m.UUID, m.ID), m.Name, m.Data, m.Attempts, m.Created
	if j.State == model.Delayed {
		j.At = e.At
	}
}

// unreserved returns a reserved job without the attempt that may have been its last.
func unreserved(job string) string {
	start, end, found := payload.JSONSpan(job, "attempts")
	if !found {
		return job
	}
	attempts, _ := strconv.Atoi(job[start:end])
	return job[:start] + strconv.Itoa(max(attempts-1, 0)) + job[end:]
}

func reviewRelease(_ *wire.Client, d *model.Draft) (model.Review, error) {
	d.Requeue = func(q *model.Queue, e place.Element) (model.Push, string) {
		return model.Push{Key: q.Key, Command: "LPUSH", Body: unreserved(e.Text)}, ""
	}
	return model.Review{}, nil
}

// putLaravel has a reserved job wait again.
func putLaravel(p *model.Pass, q *model.Queue, j model.OldJob) (model.Decision, error) {
	if p.Handle(q.Key + ":notify"); j.State == model.Delayed {
		return model.Doing(j.Back())
	}
	if j.State == model.Running {
		j.Text = unreserved(j.Text)
	}
	return model.Doing([]any{"RPUSH", q.Key, j.Text}, []any{"RPUSH", q.Key + ":notify", 1})
}

//go:embed laravel.lua
var laravelLua string

// Package sidekiq is the adapter for Sidekiq.
package sidekiq

import (
	"cmp"
	_ "embed"
	"encoding/base64"
	"encoding/json"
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

// Library finds queues in the set "queues". A namespace of redis-namespace ends with a colon.
var Library = &model.Library{
	Name: "sidekiq",
	Recognizer: model.Recognizer{
		Markers: []wire.Pattern{wire.Glob("set", "*queues"), wire.Glob("set", "*:processes"), wire.Glob("list", "*:queue:*")},
		ShownBy: sidekiqQueues, Guess: guessSidekiq, Exists: sidekiqExists,
	},
	Queue: func(e model.Entry) model.Queue {
		key := e.Namespace + "queue:" + e.Local()
		return model.Queue{Key: key, Places: map[model.State]place.Place{model.Waiting: place.InList(key, place.Back)}}
	},
	Shared: func(namespace string) map[model.State]place.Place {
		return map[model.State]place.Place{
			model.Running: sidekiqWork(namespace), model.Failed: place.NewestFirst(namespace + "dead"),
			model.Delayed: slices.Concat(place.InSorted(namespace+"schedule").Timed(place.ByScore), place.InSorted(namespace+"retry").Timed(place.ByScore)),
		}
	},
	Owns:        model.HasPrefix("queue:sq|"), // the running jobs of Sidekiq Pro
	QueueOf:     func(_ model.Entry, job string) string { return queueOf(job) },
	Bookkeeping: `(^|:)(processes|queues|stat:processed|stat:failed)$`,
	Reader:      model.Reader{Decode: decodeSidekiq}, Monitor: model.Monitor{Workers: sidekiqWorkers, Abandoned: heartbeatsMissed},
	Editor: model.Editor{Actions: model.UsualActions, Script: sidekiqLua, Requeue: requeueSidekiq, Edit: editSidekiq, Reviews: model.Reviews{model.Delete: reviewLocks, model.Release: reviewRelease}},
	Mover: model.Mover{Format: &model.Format{
		Matches: isJob, Reroute: rerouteSidekiq, NameOf: model.AfterPrefix("queue:"), CommonKeys: true,
		Registration: func(_ *wire.Client, q *model.Queue) ([]string, error) {
			return []string{q.Namespace + "queues", q.Local()}, nil
		},
		Sibling: func(_ *model.Queue, e model.Entry) (model.Entry, bool) {
			e.Name = e.Namespace + strings.TrimPrefix(e.Local(), "queue:")
			return e, e.Local() != ""
		},
	}},
	Restorer: &model.Restorer{ByID: true, Put: putSidekiq, Assume: assumeSidekiq, Unlisted: scheduledQueues, QueueAt: sidekiqQueueAt},
}

func queueOf(job string) string { return payload.JSONString(job, "queue") }

func isJob(job string) bool {
	return strings.Contains(job, `"class"`) && payload.JSONString(job, "class") != "" && strings.HasPrefix(payload.JSONAt(job, "args"), "[")
}

func sidekiqQueues(c *wire.Client, key string) (all []model.Entry, _ error) {
	in := model.InNamespace(key[:strings.LastIndexByte(key, ':')+1])
	if last := key[len(in.Namespace):]; last != "queues" && last != "processes" || in.Namespace == "rq:" || in.Namespace == "asynq:" {
		return guessSidekiq(key), nil
	}
	err := c.Members(in.Namespace+"queues", func(name string) { all = append(all, model.Entry{Name: in.Namespace + name, Layout: in}) })
	return all, err
}

func guessSidekiq(text string) []model.Entry {
	all := model.Named(text, strings.TrimPrefix(text, "queue:"))
	namespace, name, found := strings.Cut(text, ":queue:")
	if !found {
		namespace, name, found = strings.Cut(text, ":")
	}
	if found {
		all = append(all, model.Entry{Name: namespace + ":" + name, Layout: model.InNamespace(namespace + ":")})
	}
	return all
}

func sidekiqExists(c *wire.Client, e model.Entry) (bool, error) {
	if found, err := c.IsMember(e.Namespace+"queues", e.Local()); !found || e.Namespace == "" {
		return found, err
	}
	// Resque has the same set and lists, but takes jobs from the other end.
	if found, _ := c.HasAny(e.Namespace, wire.Glob("set", "*processes"), wire.Glob("zset", "*retry"), wire.Glob("zset", "*dead"), wire.Glob("zset", "*schedule")); found {
		return true, nil
	}
	key := e.Namespace + "queue:" + e.Local()
	job, err := c.Text("LINDEX", key, 0)
	return payload.JSONString(job, "jid") != "" || job == "" && !strings.Contains(e.Namespace, "resque") && c.Drained(key), err
}

// rerouteSidekiq also changes the copy of the name by which Active Job's retry_on enqueues.
func rerouteSidekiq(job, queue string) string {
	if payload.JSONString(job, "wrapped") != "" {
		job = payload.ReplaceJSON(job, queue, "args", "0", "queue_name")
	}
	return payload.ReplaceJSON(job, queue, "queue")
}

// reviewLocks is the review of jobs that are to be deleted. A job's lock makes producers drop equal jobs for as long as it exists.
func reviewLocks(_ *wire.Client, d *model.Draft) (model.Review, error) {
	d.Details = func(e place.Element) []string { // for sidekiq.lua
		if lock, _ := uniqueLock(jobOf(e)); lock != nil {
			return append(lock, d.Queue.Namespace)
		}
		return nil
	}
	var released, kept int64
	return model.Review{
		Admit: func(_ *wire.Client, batch []place.Element) ([]place.Element, error) {
			for _, e := range batch {
				if lock, expiring := uniqueLock(jobOf(e)); lock != nil {
					released++
				} else if expiring {
					kept++
				}
			}
			return batch, nil
		},
		Conclude: func(_ *wire.Client, p *model.Draft) error {
			p.WarnOf(released, "job", "This releases the unique locks of %s.")
			p.WarnOf(kept, "job", "The unique locks of %s stay, and block equal jobs until they expire.")
			return nil
		},
	}, nil
}

// uniqueLock returns the digest and the holder of the lock of sidekiq-unique-jobs that goes with a
// job, or nil. Expiring says that the job has a lock that is meant to last for a set time.
func uniqueLock(job string) (lock []string, expiring bool) {
	if !strings.Contains(job, `"lock_digest"`) && !strings.Contains(job, `"unique_for"`) {
		return nil, false
	}
	digest := payload.JSONString(job, "lock_digest")
	if period, _ := wire.Decimal(payload.JSONAt(job, "unique_for")); period > 0 || digest != "" && payload.JSONString(job, "lock") == "until_expired" {
		return nil, true // unique_for is Sidekiq Enterprise's
	}
	if digest == "" {
		return nil, false
	}
	return []string{digest, payload.JSONString(job, "jid")}, false
}

type sidekiqJob struct {
	Class     string          `json:"class"`
	Wrapped   string          `json:"wrapped"` // the class of an Active Job
	JID       string          `json:"jid"`
	Queue     string          `json:"queue"`
	Args      json.RawMessage `json:"args"`
	Created   float64         `json:"created_at"`
	Enqueued  float64         `json:"enqueued_at"`
	Failed    float64         `json:"failed_at"`
	Retried   float64         `json:"retried_at"`
	Retries   *int64          `json:"retry_count"` // 0 after the first failure
	Error     string          `json:"error_message"`
	ErrorType string          `json:"error_class"`
	Backtrace json.RawMessage `json:"error_backtrace"`
}

func decodeSidekiq(c *wire.Client, q *model.Queue, e place.Element, j *model.Job) {
	var w sidekiqJob
	_ = json.Unmarshal([]byte(jobOf(e)), &w) // what it cannot read stays empty
	if j.State == model.Running {
		e.At = 0 // that of the heartbeat
	}
	j.ID, j.Name, j.Data, j.Error = w.JID, cmp.Or(w.Wrapped, w.Class), w.Args, w.Error
	j.At, j.FailedAt = cmp.Or(e.At, place.Seconds(w.Enqueued), place.Seconds(w.Created)), place.Seconds(max(w.Failed, w.Retried))
	j.Stack = sidekiqBacktrace(w.Backtrace)
	if w.ErrorType != "" {
		j.Error = w.ErrorType + ": " + w.Error
	}
	if w.Retries != nil {
		j.Attempts = *w.Retries + 1
	}
	if w.Queue != q.Local() {
		j.Queue = w.Queue
	}
}

// sidekiqBacktrace reads a list of lines in JSON, which since Sidekiq 6 is compressed into a string.
func sidekiqBacktrace(stored json.RawMessage) string {
	var packed string
	if json.Unmarshal(stored, &packed) == nil {
		compressed, _ := base64.StdEncoding.DecodeString(packed)
		list, _ := payload.Inflate(string(compressed), payload.MaxInflated)
		stored = json.RawMessage(list)
	}
	var lines []string
	_ = json.Unmarshal(stored, &lines) // a job has a backtrace only if its class asks for one
	return strings.Join(lines, "\n")
}

const unrecognized = "it is not a job in a format of Sidekiq that trivet recognizes"

// requeueSidekiq makes the job that the buttons "Retry Now" and "Add to queue" of Sidekiq push.
// Other fields keep their text, so that large numbers in the arguments are not rounded.
func requeueSidekiq(q *model.Queue, e place.Element) (model.Push, string) {
	var job sidekiqJob
	var fields map[string]json.RawMessage
	if json.Unmarshal([]byte(e.Text), &job) != nil || json.Unmarshal([]byte(e.Text), &fields) != nil || job.Class == "" || job.Queue == "" {
		return model.Push{}, unrecognized
	}
	if job.Retries != nil { // a retry by hand does not use up an attempt
		fields["retry_count"] = strconv.AppendInt(nil, *job.Retries-1, 10)
	}
	now := time.Now().UnixMilli()
	fields["enqueued_at"] = strconv.AppendFloat(nil, float64(now)/1000, 'f', 3, 64)
	if place.Seconds(job.Created) != job.Created { // Sidekiq 8 has whole milliseconds
		fields["enqueued_at"] = strconv.AppendInt(nil, now, 10)
	}
	delete(fields, "at")
	var body strings.Builder
	encoder := json.NewEncoder(&body)
	encoder.SetEscapeHTML(false)
	if err := encoder.Encode(fields); err != nil {
		return model.Push{}, err.Error()
	}
	return model.Push{Key: q.Namespace + "queue:" + job.Queue, Command: "LPUSH", Body: strings.TrimSpace(body.String()), Register: []string{q.Namespace + "queues", job.Queue}}, ""
}

func sidekiqWorkers(c *wire.Client, q *model.Queue, _ *model.ClientList) ([]model.Worker, error) {
	return q.Serving(c, func() (all []model.Process, _ error) {
		names, err := c.Texts("SMEMBERS", q.Namespace+"processes")
		for _, name := range names {
			f, err := c.Texts("HMGET", q.Namespace+name, "info", "busy", "beat")
			if err != nil {
				return nil, err
			}
			var info struct {
				Hostname string   `json:"hostname"`
				Queues   []string `json:"queues"`
			}
			if len(f) != 3 || json.Unmarshal([]byte(f[0]), &info) != nil { // the key of a dead process expires
				continue
			}
			busy, _ := strconv.ParseInt(f[1], 10, 64)
			beat, _ := wire.Decimal(f[2])
			all = append(all, model.Process{Worker: model.Worker{Name: name, Host: info.Hostname, Busy: &busy, Seen: place.Seconds(beat)}, Queues: info.Queues})
		}
		return all, err
	})
}

func editSidekiq(_ *wire.Client, _ *model.Queue, e place.Element, data string) (string, error) {
	if data[0] != '[' {
		return "", message.Errorf(message.ErrInvalid, "the data of a Sidekiq job are a list of arguments")
	}
	return payload.SpliceJSON(e.Text, data, "args")
}

//go:embed sidekiq.lua
var sidekiqLua string

func putSidekiq(_ *model.Pass, q *model.Queue, j model.OldJob) (model.Decision, error) {
	if j.State == model.Running {
		j.Text, j.From.Key = jobOf(j.Element), q.Key
	}
	if j.State != model.Waiting && payload.JSONString(j.Text, "queue") != q.Local() {
		return model.Decision{}, nil
	}
	return model.Doing(j.Back(), []any{"SADD", q.Namespace + "queues", q.Local()})
}

// assumeSidekiq takes an unknown name for that of a queue, since Sidekiq schedules jobs for queues that it has not listed yet.
func assumeSidekiq(c *wire.Client, name string) model.Entry {
	if namespace := name[:strings.LastIndexByte(name, ':')+1]; namespace != "" {
		if found, _ := c.Has("zset", namespace+"schedule"); found {
			return model.Entry{Name: name, Layout: model.InNamespace(namespace)}
		}
	}
	return model.Named(name)[0]
}

// scheduledQueues returns those that Sidekiq has not listed yet. As members of a key, their jobs would be others to the ledger.
func scheduledQueues(c *wire.Client, known []model.Queue) (all []model.Entry, _ error) {
	namespaces, keys := []string{""}, map[string]bool{}
	for _, q := range known {
		keys[q.Key] = true
		if q.Library == "sidekiq" && !slices.Contains(namespaces, q.Namespace) {
			namespaces = append(namespaces, q.Namespace)
		}
	}
	for _, namespace := range namespaces {
		found, err := c.Has("zset", namespace+"schedule")
		if found {
			err = place.InSorted(namespace + "schedule")[0].Each(c, func(e place.Element) error {
				name := queueOf(e.Text)
				if key := namespace + "queue:" + name; name != "" && !keys[key] && isJob(e.Text) {
					keys[key] = true
					all = append(all, model.Entry{Name: namespace + name, Layout: model.InNamespace(namespace)})
				}
				return nil
			})
		}
		if err != nil {
			return nil, err
		}
	}
	return all, nil
}

// sidekiqQueueAt looks at a job that is pushed or scheduled.
func sidekiqQueueAt(name string, a model.Addition) (model.Entry, bool) {
	namespace, _, ok := strings.Cut(a.Key, "queue:")
	if !ok {
		namespace, ok = strings.CutSuffix(a.Key, "schedule")
	}
	if !ok || !strings.Contains(a.Job, `"jid"`) || !isJob(a.Job) {
		return model.Entry{}, false
	}
	local := queueOf(a.Job)
	return model.Entry{Name: namespace + local, Layout: model.InNamespace(namespace)}, name == namespace+local || name == namespace+"queue:"+local
}

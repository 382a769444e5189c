package queues

import (
	"cmp"
	"encoding/base64"
	"encoding/json"
	"strconv"
	"strings"
	"time"
)

var sidekiq = &library{
	name:       "sidekiq",
	recognizer: sidekiqKeys{},
	queue: func(e entry) Queue {
		key := e.namespace + "queue:" + e.local()
		return Queue{Key: key, places: map[State]place{Waiting: inList(key, back)}}
	},
	shared: func(namespace string) map[State]place {
		return map[State]place{
			Running: sidekiqWork(namespace), Failed: newestFirst(namespace + "dead"),
			Delayed: several(inSorted(namespace+"schedule").timed(byScore), inSorted(namespace+"retry").timed(byScore)),
		}
	},
	owns:   hasPrefix("queue:sq|"), // the running jobs of Sidekiq Pro
	decode: decodeSidekiq, workers: sidekiqWorkers,
	actions: usualActions, requeue: requeueSidekiq, edit: editSidekiq, restorer: &restorer{byID: true, put: putSidekiq},
	queueOf:  func(job string) string { return jsonString(job, "queue") },
	deleting: func(*execution) review { return &uniqueLocks{} },
	format: &format{
		matches: func(job string) bool {
			return strings.Contains(job, `"class"`) && jsonString(job, "class") != "" && strings.HasPrefix(jsonAt(job, "args"), "[")
		},
		reroute: rerouteSidekiq, nameOf: afterPrefix("queue:"),
		registration: func(q *Queue) (set, member string) { return q.namespace + "queues", q.local() },
		sibling: func(_ *Queue, e entry) (entry, bool) {
			e.name = e.namespace + strings.TrimPrefix(e.local(), "queue:")
			return e, e.local() != ""
		},
	},
}

// sidekiqKeys finds queues in the set "queues". A namespace of redis-namespace ends with a colon.
type sidekiqKeys struct{}

var sidekiqSigns = []pattern{glob("set", "*queues"), glob("set", "*:processes"), glob("list", "*:queue:*")}

func (sidekiqKeys) signs() []pattern { return sidekiqSigns }

func (r sidekiqKeys) shownBy(c *client, key string) (all []entry, _ error) {
	in := inNamespace(key[:strings.LastIndexByte(key, ':')+1])
	if last := key[len(in.namespace):]; last != "queues" && last != "processes" || in.namespace == "rq:" || in.namespace == "asynq:" {
		return r.guess(key), nil
	}
	err := c.members(in.namespace+"queues", func(name string) { all = append(all, entry{name: in.namespace + name, layout: in}) })
	return all, err
}

func (sidekiqKeys) guess(text string) []entry {
	all := named(text, strings.TrimPrefix(text, "queue:"))
	namespace, name, found := strings.Cut(text, ":queue:")
	if !found {
		namespace, name, found = strings.Cut(text, ":")
	}
	if found {
		all = append(all, entry{name: namespace + ":" + name, layout: inNamespace(namespace + ":")})
	}
	return all
}

func (sidekiqKeys) exists(c *client, e entry) (bool, error) {
	if found, err := c.isMember(e.namespace+"queues", e.local()); !found || e.namespace == "" {
		return found, err
	}
	// Resque has the same set and lists, but takes jobs from the other end.
	if found, _ := c.hasAny(e.namespace, glob("set", "*processes"), glob("zset", "*retry"), glob("zset", "*dead"), glob("zset", "*schedule")); found {
		return true, nil
	}
	key := e.namespace + "queue:" + e.local()
	job, err := c.text("LINDEX", key, 0)
	return jsonString(job, "jid") != "" || job == "" && !strings.Contains(e.namespace, "resque") && c.drained(key), err
}

// rerouteSidekiq also changes the copy of the name by which Active Job's retry_on enqueues.
func rerouteSidekiq(job, queue string) string {
	if jsonString(job, "wrapped") != "" {
		job = replaceJSON(job, queue, "args", "0", "queue_name")
	}
	return replaceJSON(job, queue, "queue")
}

// uniqueLocks is the review of Sidekiq jobs that are to be deleted. A job's lock makes producers
// drop equal jobs for as long as it exists.
type uniqueLocks struct{ released, expiring int64 }

// uniqueLock returns the digest and the holder of the lock of sidekiq-unique-jobs that goes with a
// job, or nil. Expiring says that the job has a lock that is meant to last for a set time.
func uniqueLock(job string) (lock []string, expiring bool) {
	if !strings.Contains(job, `"lock_digest"`) && !strings.Contains(job, `"unique_for"`) {
		return nil, false
	}
	digest := jsonString(job, "lock_digest")
	if period, _ := decimal(jsonAt(job, "unique_for")); period > 0 || digest != "" && jsonString(job, "lock") == "until_expired" {
		return nil, true // unique_for is Sidekiq Enterprise's
	}
	if digest == "" {
		return nil, false
	}
	return []string{digest, jsonString(job, "jid")}, false
}

func (u *uniqueLocks) admit(_ *client, batch []element) ([]element, error) {
	for _, e := range batch {
		if lock, expiring := uniqueLock(e.text); lock != nil {
			u.released++
		} else if expiring {
			u.expiring++
		}
	}
	return batch, nil
}

func (u *uniqueLocks) conclude(_ *client, p *Plan) error {
	if u.released > 0 {
		p.warn("This releases the unique locks of %s.", plural(u.released, "job"))
	}
	if u.expiring > 0 {
		p.warn("The unique locks of %s stay, and block equal jobs until they expire.", plural(u.expiring, "job"))
	}
	return nil
}

// sidekiqWork has the jobs that processes say they run.
func sidekiqWork(namespace string) place {
	return computed(
		func(c *client) (sum int64, _ error) {
			processes, err := c.texts("SMEMBERS", namespace+"processes")
			for _, p := range processes {
				busy, err := c.text("HGET", namespace+p, "busy")
				if err != nil && !wrongType(err) {
					return 0, err
				}
				n, _ := decimal(busy)
				sum += int64(n)
			}
			return sum, err
		},
		func(c *client, n int) (all []element, _ error) {
			processes, err := c.texts("SMEMBERS", namespace+"processes")
			for _, p := range processes {
				for _, suffix := range []string{":work", ":workers"} { // the key of newer versions, and of older ones
					jobs, _ := c.texts("HVALS", namespace+p+suffix)
					for _, j := range jobs {
						all = append(all, element{text: j})
					}
				}
			}
			return all[:min(len(all), n)], err
		},
	)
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

func decodeSidekiq(c *client, e element, j *Job) {
	var w struct {
		sidekiqJob
		Payload json.RawMessage `json:"payload"` // of what a process works on: a job, or one as a string
	}
	_ = json.Unmarshal([]byte(e.text), &w) // what it cannot read stays empty
	if j.State == Running && len(w.Payload) > 0 {
		var inner string
		if json.Unmarshal(w.Payload, &inner) == nil {
			w.Payload = json.RawMessage(inner)
		}
		_ = json.Unmarshal(w.Payload, &w.sidekiqJob)
	}
	j.ID, j.Name, j.Data, j.Error = w.JID, cmp.Or(w.Wrapped, w.Class), w.Args, w.Error
	j.At, j.FailedAt = cmp.Or(e.at, seconds(w.Enqueued), seconds(w.Created)), seconds(max(w.Failed, w.Retried))
	j.Stack = sidekiqBacktrace(w.Backtrace)
	if w.ErrorType != "" {
		j.Error = w.ErrorType + ": " + w.Error
	}
	if w.Retries != nil {
		j.Attempts = *w.Retries + 1
	}
	if w.Queue != c.queue.local() {
		j.Queue = w.Queue
	}
}

// sidekiqBacktrace reads a list of lines in JSON, which since Sidekiq 6 is compressed into a string.
func sidekiqBacktrace(stored json.RawMessage) string {
	var packed string
	if json.Unmarshal(stored, &packed) == nil {
		compressed, _ := base64.StdEncoding.DecodeString(packed)
		list, _ := inflate(string(compressed), maxInflated)
		stored = json.RawMessage(list)
	}
	var lines []string
	_ = json.Unmarshal(stored, &lines) // a job has a backtrace only if its class asks for one
	return strings.Join(lines, "\n")
}

// requeueSidekiq makes the job that the buttons "Retry Now" and "Add to queue" of Sidekiq push.
// Other fields keep their text, so that large numbers in the arguments are not rounded.
func requeueSidekiq(q *Queue, e element) (push, string) {
	var job sidekiqJob
	var fields map[string]json.RawMessage
	if json.Unmarshal([]byte(e.text), &job) != nil || json.Unmarshal([]byte(e.text), &fields) != nil || job.Class == "" || job.Queue == "" {
		return push{}, "it is not a job in a format of Sidekiq that trivet recognizes"
	}
	if job.Retries != nil { // a retry by hand does not use up an attempt
		fields["retry_count"] = strconv.AppendInt(nil, *job.Retries-1, 10)
	}
	now := time.Now().UnixMilli()
	fields["enqueued_at"] = strconv.AppendFloat(nil, float64(now)/1000, 'f', 3, 64)
	if seconds(job.Created) != job.Created { // Sidekiq 8 has whole milliseconds
		fields["enqueued_at"] = strconv.AppendInt(nil, now, 10)
	}
	delete(fields, "at")
	var body strings.Builder
	encoder := json.NewEncoder(&body)
	encoder.SetEscapeHTML(false)
	if err := encoder.Encode(fields); err != nil {
		return push{}, err.Error()
	}
	return push{key: q.namespace + "queue:" + job.Queue, command: "LPUSH", body: strings.TrimSpace(body.String()), register: []string{q.namespace + "queues", job.Queue}}, ""
}

func sidekiqWorkers(c *client, q *Queue, known *census) ([]Worker, error) {
	return known.serving(q, func() (all []process, _ error) {
		names, err := c.texts("SMEMBERS", q.namespace+"processes")
		for _, name := range names {
			f, err := c.texts("HMGET", q.namespace+name, "info", "busy", "beat")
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
			beat, _ := decimal(f[2])
			all = append(all, process{Worker{Name: name, Host: info.Hostname, Busy: &busy, Seen: seconds(beat)}, info.Queues})
		}
		return all, err
	})
}

func editSidekiq(_ *client, e element, data string) (string, error) {
	if data[0] != '[' {
		return "", errorf(ErrInvalid, "the data of a Sidekiq job are a list of arguments")
	}
	return spliceJSON(e.text, data, "args")
}

func putSidekiq(_ *restorePass, q *queueRestore, j oldJob) (decision, error) {
	if j.state == Running {
		j.text, j.from.key = cmp.Or(jsonString(j.text, "payload"), jsonAt(j.text, "payload")), q.Key
	}
	if j.state != Waiting && jsonString(j.text, "queue") != q.local() {
		return decision{}, nil
	}
	return doing(j.back(), []any{"SADD", q.namespace + "queues", q.local()})
}

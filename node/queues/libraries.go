package queues

import (
	"errors"
	"strings"
)

// A library is one that keeps jobs in Redis.
type library struct {
	name string
	// names says which queues a key tells of. Most keys of a database are none of a library's,
	// so it looks at the key first, and asks the server only about a few.
	names func(c *client, key string) []string
	// queue returns a queue by its name: Key, places and what else it needs.
	queue func(name string) Queue
	// shared has the places that the library keeps for all its queues; nil for none.
	shared map[State]place
	decode decoder
	// ids says that the lists hold IDs of jobs, which are kept elsewhere.
	ids bool
	// owns reports whether a list or stream is part of a queue, and so is none itself. It is nil
	// if the queues' own keys and prefixes say that.
	owns func(key string) bool
	// reads returns the commands that decode sends for a job, so that they can be pipelined.
	reads func(q *Queue, e element) [][]any
	// log returns a job's log.
	log func(c *client, j *Job) ([]string, error)
	// inspect sets Paused and ReadOnly.
	inspect func(c *client, q *Queue) error
	// workers returns the workers that serve a queue.
	workers func(c *client, q *Queue, known *census) ([]Worker, error)

	// actions says what can be done with the jobs of each state. A queue that holds whole jobs
	// can also be purged and moved.
	actions map[State][]Action
	// script is the Lua that carries out the actions, or "" for lua/plain.lua.
	script string
	// pauses says that the script can pause and resume a queue, and pauseWarning what else that does.
	pauses       bool
	pauseWarning string
	runWarning   string // of RunNow
	// requeue says how lua/plain.lua retries or runs a job. It may refuse with a reason.
	requeue func(q *Queue, e element) (to push, refusal string)
	// queueOf returns the queue of a job in a shared place. A library needs it to have actions there.
	queueOf func(job string) string
	// deleting and retrying return the review of a Delete and of a Retry. They may be nil.
	deleting, retrying func(x *execution) review
	// format is set if the queues hold whole jobs of a known form.
	format *format
}

// usualActions are those of a library that has them all.
var usualActions = map[State][]Action{Waiting: {Delete}, Delayed: {RunNow, Delete}, Failed: {Retry, Delete}}

var libraries = []*library{
	{
		name:  "huey",
		names: between3("huey.", "."),
		queue: func(name string) Queue {
			key := "huey.redis." + name
			return Queue{Key: key, places: map[State]place{Waiting: inList(key, back), Delayed: at("huey.schedule."+name, front)}}
		},
		decode: decodeHuey,
		format: hueyFormat,
		owns:   hasPrefix("huey."),

		actions:    map[State][]Action{Delayed: {RunNow, Delete}},
		requeue:    func(q *Queue, _ element) (push, string) { return push{key: q.Key, command: "LPUSH"}, "" },
		runWarning: "huey schedules a task again if it is not due. Do not go on if you use PriorityRedisHuey, which cannot read the list that this creates.",
	},
	rq, celery, sidekiq, bullMQ,
	{
		name: "bull",
		names: before(":id", func(c *client, key string) bool {
			prefix := strings.TrimSuffix(key, "id")
			meta, _ := c.integer("EXISTS", prefix+"meta") // BullMQ's
			own, _ := c.integer("EXISTS", prefix+"wait", prefix+"active", prefix+"delayed", prefix+"completed", prefix+"failed", prefix+"stalled-check")
			return meta == 0 && own > 0
		}),
		queue: func(name string) Queue {
			return Queue{Key: name + ":wait", prefix: name + ":", places: map[State]place{
				Waiting: several(at(name+":wait", back), at(name+":paused", back)),
				Running: at(name+":active", back),
				Delayed: at(name+":delayed", front).named("delayed"),
				Failed:  newestFirst(name + ":failed"),
			}}
		},
		decode: decodeBull,
		ids:    true,
		reads:  bullReads,
		log:    bullLog,
	},
	{
		name:  "bee-queue",
		names: between3("bq:", ":"),
		queue: func(name string) Queue {
			prefix := "bq:" + name + ":"
			return Queue{Key: prefix + "waiting", places: map[State]place{
				Waiting: at(prefix+"waiting", back), Running: at(prefix+"active", back),
				Delayed: at(prefix+"delayed", front), Failed: at(prefix+"failed", front),
			}}
		},
		decode: decodeBee,
		ids:    true,
		owns:   hasPrefix("bq:"),
	},
	asynq,
	{
		name:   "dramatiq",
		names:  dramatiqNames,
		queue:  dramatiqQueue,
		decode: decodeDramatiq,
		ids:    true,
		owns:   hasPrefix("dramatiq:"),
	},
	{
		name:   "arq",
		names:  arqNames,
		queue:  arqQueue,
		decode: decodeArq,
		ids:    true,
		owns:   hasPrefix("arq:"),
	},
	{
		name:  "saq",
		names: between3("saq:", ":"),
		queue: func(name string) Queue {
			prefix := "saq:" + name + ":"
			return Queue{Key: prefix + "queued", places: map[State]place{
				Waiting: at(prefix+"queued", front), Running: at(prefix+"active", front), Delayed: between(prefix+"incomplete", 1, "+inf"),
			}}
		},
		decode: decodeSAQ,
		ids:    true,
		owns:   hasPrefix("saq:"),
	},
	{
		name: "taskiq",
		names: func(_ *client, key string) []string {
			if name, ok := taskiqName(key); ok {
				return []string{name}
			}
			return nil
		},
		queue:  func(name string) Queue { return Queue{Key: name, places: plain(name, back)} },
		decode: decodeTaskiq,
		format: taskiqFormat,
		owns:   hasPrefix("taskiq"),
	},
	{
		name: "streaq",
		names: func(_ *client, key string) []string {
			name, priority, ok := strings.Cut(strings.TrimPrefix(key, "streaq:"), ":queues:")
			if !ok || !strings.HasPrefix(key, "streaq:") {
				return nil
			}
			return []string{name + ":" + strings.TrimPrefix(priority, "delayed:")}
		},
		queue: func(name string) Queue {
			at0 := strings.LastIndexByte(name, ':')
			prefix, priority := "streaq:"+name[:at0]+":queues:", name[at0+1:]
			return Queue{Key: prefix + priority, deletes: true, places: map[State]place{
				Waiting: unread(prefix + priority), Running: pending(prefix + priority), Delayed: at(prefix+"delayed:"+priority, front),
			}}
		},
		decode: decodeStreaq,
		ids:    true,
		owns:   hasPrefix("streaq:"),
	},
}

// The entries for lists and streams of no known library.
var (
	plainList   = library{name: "list", queue: plainQueue, decode: decodeAny}
	plainStream = library{name: "stream", queue: plainQueue, decode: decodeAny}
)

func plainQueue(key string) Queue { return Queue{Key: key, places: plain(key, front)} }

// plain has the places of a list or stream that workers use directly.
func plain(key string, next end) map[State]place {
	return map[State]place{Waiting: either(key, inList(key, next), unread(key)), Running: either(key, popped, pending(key))}
}

// errNotKept says that a library does not keep the jobs of a state.
var errNotKept = errors.New("not kept")

// popped is the place of jobs that workers took by plain pops, of which nothing is kept.
var popped = computed(func(*client) (int64, error) { return 0, errNotKept }, nil)

func hasPrefix(prefix string) func(string) bool {
	return func(key string) bool { return strings.HasPrefix(key, prefix) }
}

// members finds the queues that a set lists, whose members may have a prefix.
func members(set, prefix string) func(*client, string) []string {
	return func(c *client, key string) (names []string) {
		if key != set {
			return nil
		}
		all, _ := c.texts("SMEMBERS", key)
		for _, m := range all {
			names = append(names, strings.TrimPrefix(m, prefix))
		}
		return names
	}
}

// before finds the queue that a key with a suffix belongs to, if sure says that it does.
func before(suffix string, sure func(c *client, key string) bool) func(*client, string) []string {
	return func(c *client, key string) []string {
		name, ok := strings.CutSuffix(key, suffix)
		if !ok || name == "" || !sure(c, key) {
			return nil
		}
		return []string{name}
	}
}

func (c *client) hasField(key, field string) bool {
	n, err := c.integer("HEXISTS", key, field)
	return err == nil && n == 1
}

// between3 finds queues whose keys are a prefix, the name, a separator and a word.
func between3(prefix, separator string) func(*client, string) []string {
	return func(_ *client, key string) []string {
		rest, ok := strings.CutPrefix(key, prefix)
		if !ok {
			return nil
		}
		first, second, ok := strings.Cut(rest, separator)
		switch {
		case !ok:
			return nil
		case separator == ".": // huey has the word first
			return []string{second}
		case first == "job":
			return nil
		}
		return []string{first}
	}
}

package queues

import (
	"compress/gzip"
	"io"
	"regexp"
	"strings"
)

// A format describes the jobs of a library that keeps them whole in its queues, so that they can
// be moved.
type format struct {
	// matches reports whether a job is one of this library's.
	matches func(job string) bool
	// pluggable says that applications can choose a serializer that matches does not know.
	pluggable bool
	// reroute returns a job as it would be had it been sent to another queue. Workers use that
	// name when they retry or return the job. It is nil if jobs do not name their queue.
	reroute func(job, queue string) string
	// nameOf returns the name of the queue that has a key, if the key alone tells that.
	nameOf func(key string) (string, bool)
	// sibling returns the argument of library.queue for a new queue next to another one, and
	// false if the library cannot have a queue of that name. Nil stands for the name itself.
	sibling func(from *Queue, name string) (string, bool)
	// registration returns the set and the member that make a new queue known. It may be nil.
	registration func(q *Queue) (set, member string)
}

// libraryOfJob returns the library whose format a job has, or nil.
func libraryOfJob(job string) *library {
	for _, l := range libraries {
		if l.format != nil && l.format.matches(job) {
			return l
		}
	}
	return nil
}

func afterPrefix(prefix string) func(string) (string, bool) {
	return func(key string) (string, bool) {
		name, ok := strings.CutPrefix(key, prefix)
		return name, ok && name != ""
	}
}

// hueyDrops matches the characters that huey removes from its name to make its keys.
var hueyDrops = regexp.MustCompile(`\W`)

var hueyFormat = &format{
	matches: isHueyMessage, pluggable: true, nameOf: afterPrefix("huey.redis."),
	sibling: func(_ *Queue, name string) (string, bool) {
		name = hueyDrops.ReplaceAllString(name, "")
		return name, name != ""
	},
}

// isHueyMessage looks for the class that starts the pickle, which may be compressed or signed.
func isHueyMessage(job string) bool {
	const head = 64
	switch {
	case strings.HasPrefix(job, "\x1f\x8b"):
		if z, err := gzip.NewReader(strings.NewReader(job)); err == nil {
			plain, _ := io.ReadAll(io.LimitReader(z, head)) // damaged data does not match
			job = string(plain)
		}
	case strings.HasPrefix(job, "x"):
		job, _ = inflate(job, head)
	}
	return strings.HasPrefix(job, "\x80") && strings.Contains(job[:min(len(job), head)], "huey.registry")
}

// A message of taskiq names its queue only if it was not sent to the broker's own.
var taskiqFormat = &format{
	matches: func(job string) bool {
		return strings.Contains(job, `"task_name"`) && jsonString(job, "task_name") != "" && strings.HasPrefix(jsonAt(job, "labels"), "{")
	},
	pluggable: true,
	reroute:   func(job, queue string) string { return replaceJSON(job, queue, "labels", "queue_name") },
	nameOf:    taskiqName,
}

func taskiqName(key string) (string, bool) {
	return key, key == "taskiq" || strings.HasPrefix(key, "taskiq:")
}

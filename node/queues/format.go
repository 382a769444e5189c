package queues

import "strings"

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
	// sibling completes the entry of a new queue next to another one, and reports whether the library can have a
	// queue of that name. It may be nil.
	sibling func(from *Queue, e entry) (entry, bool)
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

package keyspace

import "strings"

// HoldsJob reports whether a name is that of a key which a library gives a deadline unasked, although a job
// depends on it: the payload of a job of arq's, or the state of a chord of Celery's or huey's. Such a key is not
// volatile, so no policy deletes it. Other names need a new level.
func HoldsJob(name string) bool {
	return strings.HasPrefix(name, "arq:job:") || strings.HasPrefix(name, "huey.") && strings.Contains(name, ".chord:") ||
		len(name) > 2 && name[len(name)-2] == '.' && strings.Contains(name, "celery-taskset-meta-")
}

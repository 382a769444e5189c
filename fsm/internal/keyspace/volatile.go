package keyspace

import "strings"

// HoldsJob reports whether a name is that of a key which a library gives a deadline unasked, although a job
// depends on it. Such a key is not volatile, so no policy deletes it. Other names need a new level.
func HoldsJob(name string) bool {
	switch {
	case strings.HasPrefix(name, "arq:job:"): // the payload
		return true
	case strings.HasPrefix(name, "huey."):
		return strings.Contains(name, ".chord:")
	case strings.HasPrefix(name, "streaq:"): // the arguments of a chain's next step
		return strings.Contains(name, ":task:previous:")
	}
	return len(name) > 2 && name[len(name)-2] == '.' && strings.Contains(name, "celery-taskset-meta-") // of a chord
}

package level5

import (
	"strings"

	"github.com/trivetdb/trivet/fsm/internal/keyspace"
)

// JobKeys are the keys that eviction spares.
var JobKeys = keyspace.JobKeys{ID: "level 5", HoldsJob: holdsJob, IsLock: isLock}

// holdsJob reports whether a name is that of a key which a library gives a deadline unasked, although a job
// depends on it. Such a key is not volatile, so no policy deletes it.
func holdsJob(name string) bool {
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

// isLock reports whether a name is that of a lock of BullMQ.
func isLock(name string) bool { return strings.HasSuffix(name, ":lock") }

package admission

import (
	"sync"
	"time"
)

// maxOrphans bounds the orphans of a node. A client that keeps timing out leaves one behind each time.
const maxOrphans = 256

// orphans are waiting requests whose clients have left. Each may have the only copy of a job, so it goes on waiting. But
// many libraries send a request again after a timeout. That one takes the orphan's place, or the jobs would be added twice.
type orphans struct {
	mu    sync.Mutex
	since map[orphanKey]*time.Time // when each began to wait
}

type orphanKey struct {
	host string
	sum  uint64 // of the request's arguments
}

// add replaces an equal orphan. It returns nil if there is no place for another.
func (o *orphans) add(key orphanKey, since time.Time) (place *time.Time) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if len(o.since) >= maxOrphans {
		return nil
	}
	if o.since == nil {
		o.since = map[orphanKey]*time.Time{}
	}
	o.since[key] = &since
	return &since
}

// has reports whether an orphan still has its place.
func (o *orphans) has(key orphanKey, place *time.Time) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	return place != nil && o.since[key] == place
}

// take removes an orphan, and returns when it began to wait. If place is not nil, it removes no other.
func (o *orphans) take(key orphanKey, place *time.Time) (since time.Time, found bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	at := o.since[key]
	if at == nil || place != nil && place != at {
		return time.Time{}, false
	}
	delete(o.since, key)
	return *at, true
}

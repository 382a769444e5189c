package admission

import (
	"maps"
	"sync"
	"time"
)

// batches lets a batch of jobs go ahead, since it might time out if it waited for each of them. But its address then owes
// that time, and its further batches wait in full until that is over.
type batches struct {
	mu    sync.Mutex
	owing map[string]time.Time // until when, by address
}

// admits reports whether a batch may go on that has waited for a part of its full time.
func (b *batches) admits(host string, waited, full time.Duration) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	now := time.Now()
	if waited < full && now.Before(b.owing[host]) {
		return false
	}
	if b.owing == nil {
		b.owing = map[string]time.Time{}
	}
	maps.DeleteFunc(b.owing, func(_ string, until time.Time) bool { return now.After(until) })
	if until := now.Add(min(full, time.Hour)); until.After(b.owing[host]) {
		b.owing[host] = until
	}
	return true
}

package replication

import (
	"sync"
	"time"
)

// A full sync costs its sender a fork or a pass over all data, so one that keeps failing is repeated less and
// less often.
const (
	// lasting is how long the stream must run after a full sync for that to count as a success. An overflowing
	// output buffer, or a file that the replica cannot load, ends the connection sooner.
	lasting = 30 * time.Second

	firstSyncPause = 2 * time.Second
	maxSyncPause   = 5 * time.Minute
)

// syncPause returns how long to wait after so many full syncs in a row have failed. One may be an accident.
func syncPause(failures int) time.Duration {
	if failures < 2 {
		return 0
	}
	return min(firstSyncPause<<min(2*(failures-2), 16), maxSyncPause)
}

// maxFailing is how many replicas a syncBrake remembers.
const maxFailing = 1024

// A syncBrake counts the failed full syncs of each external replica. The zero value is ready.
type syncBrake struct {
	mu      sync.Mutex
	failing map[string]failures
}

type failures struct {
	count int
	until time.Time // the end of the pause
}

// left returns how long a replica still has to wait for its next full sync.
func (b *syncBrake) left(replica string) time.Duration {
	b.mu.Lock()
	defer b.mu.Unlock()
	return max(time.Until(b.failing[replica].until), 0)
}

// record notes the outcome of a full sync, and returns the pause that follows.
func (b *syncBrake) record(replica string, failed bool) time.Duration {
	b.mu.Lock()
	defer b.mu.Unlock()
	f := b.failing[replica]
	delete(b.failing, replica)
	if !failed {
		return 0
	}
	for other := range b.failing {
		if len(b.failing) >= maxFailing {
			delete(b.failing, other)
		}
	}
	if b.failing == nil {
		b.failing = map[string]failures{}
	}
	pause := syncPause(f.count + 1)
	b.failing[replica] = failures{f.count + 1, time.Now().Add(pause)}
	return pause
}

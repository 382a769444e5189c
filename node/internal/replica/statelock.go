package replica

import (
	"context"
	"math"
	"sync"

	"golang.org/x/sync/semaphore"
)

// A stateLock is a readers-writer lock that may be held for minutes. Whoever has to wait for a long
// holder waits in a semaphore, which lets the virtual time of testing/synctest advance. Brief
// readers keep the speed of a sync.RWMutex, and pass a writer that is waiting for a long reader.
type stateLock struct {
	queue *semaphore.Weighted // the writer holds all of it, and each long reader one unit
	brief sync.RWMutex
}

const allUnits = math.MaxInt32

func newStateLock() stateLock { return stateLock{queue: semaphore.NewWeighted(allUnits)} }

func (l *stateLock) acquire(units int64) {
	_ = l.queue.Acquire(context.Background(), units) // only the context can fail it
}

// Lock takes the lock for writing.
func (l *stateLock) Lock() {
	l.acquire(allUnits)
	l.brief.Lock()
}

// Unlock undoes Lock.
func (l *stateLock) Unlock() {
	l.brief.Unlock()
	l.queue.Release(allUnits)
}

// RLock takes the lock for a brief read.
func (l *stateLock) RLock() {
	if l.brief.TryRLock() {
		return
	}
	l.acquire(1)
	l.brief.RLock()
	l.queue.Release(1)
}

// RUnlock undoes RLock.
func (l *stateLock) RUnlock() { l.brief.RUnlock() }

// RLockLong takes the lock for a read that may take long.
func (l *stateLock) RLockLong() { l.acquire(1) }

// RUnlockLong undoes RLockLong.
func (l *stateLock) RUnlockLong() { l.queue.Release(1) }

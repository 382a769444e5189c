package task

import (
	"context"
	"sync"
	"sync/atomic"
)

// A Mutex is a lock that may be held while its owner waits for the network or the disk. Unlike
// with a sync.Mutex, a wait for it can be cancelled, and lets the virtual time of
// testing/synctest advance. Get one from NewMutex.
type Mutex chan struct{}

// NewMutex returns an unlocked Mutex.
func NewMutex() Mutex { return make(Mutex, 1) }

// Lock waits for the lock.
func (m Mutex) Lock() { m <- struct{}{} }

// TryLock takes the lock if it is free, and reports whether it was.
func (m Mutex) TryLock() bool {
	select {
	case m <- struct{}{}:
		return true
	default:
		return false
	}
}

// LockContext waits for the lock. It returns ctx's error, without the lock, if that ends first.
func (m Mutex) LockContext(ctx context.Context) error {
	select {
	case m <- struct{}{}:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// Unlock releases the lock.
func (m Mutex) Unlock() { <-m }

// A HotMutex is a lock for hot paths whose owner now and then waits for long. Like a sync.Mutex it
// has a usable zero value, and a running goroutine may take it ahead of those that wait. Like a
// Mutex it lets virtual time advance.
type HotMutex struct {
	held    atomic.Bool
	waiting atomic.Int32
	mu      sync.Mutex // guards freed
	freed   sync.Cond
}

// Lock waits for the lock.
func (m *HotMutex) Lock() {
	if m.held.CompareAndSwap(false, true) {
		return
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.freed.L == nil {
		m.freed.L = &m.mu
	}
	m.waiting.Add(1) // before the next try, so that either it succeeds or Unlock sees the count
	defer m.waiting.Add(-1)
	for !m.held.CompareAndSwap(false, true) {
		m.freed.Wait()
	}
}

// Unlock releases the lock.
func (m *HotMutex) Unlock() {
	m.held.Store(false)
	if m.waiting.Load() > 0 {
		m.mu.Lock()
		defer m.mu.Unlock()
		m.freed.Signal()
	}
}

package task

import (
	"sync/atomic"
	"time"
)

// latestPoll is how often Latest.Get asks whether to give up.
const latestPoll = 50 * time.Millisecond

// A Latest keeps the last result of a function that may block, for callers that prefer an old
// result to a long wait. The zero Latest is ready, and may be used concurrently.
type Latest[T any] struct{ last atomic.Pointer[T] }

// Get returns the result of f or, as soon as blocked reports true, the last result. That is the
// zero value if there is none. F may go on after Get has returned.
func (l *Latest[T]) Get(f func() T, blocked func() bool) (result T) {
	if !blocked() {
		done := make(chan T, 1)
		go func() {
			fresh := f()
			l.last.Store(&fresh)
			done <- fresh
		}()
		poll := time.NewTicker(latestPoll)
		defer poll.Stop()
		for waits := true; waits; waits = !blocked() {
			select {
			case fresh := <-done:
				return fresh
			case <-poll.C:
			}
		}
	}
	if last := l.last.Load(); last != nil {
		return *last
	}
	return result
}

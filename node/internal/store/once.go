package store

import (
	"errors"

	"github.com/trivetdb/trivet/node/internal/task"
)

var errPanicked = errors.New("the sync has panicked")

// A syncOnce is a sync.Once for a function that waits for the disk; see task.Mutex.
type syncOnce struct {
	mu    task.HotMutex
	begun bool
	err   error
}

// do calls sync if this is the first call. All calls wait for it, and return its error.
func (o *syncOnce) do(sync func() error) error {
	o.mu.Lock()
	defer o.mu.Unlock()
	if !o.begun {
		o.begun, o.err = true, errPanicked
		o.err = sync()
	}
	return o.err
}

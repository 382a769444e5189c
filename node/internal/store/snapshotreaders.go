package store

import (
	"io"
	"sync"
)

// snapshotReaders counts who reads each snapshot. A leader may send one for longer than it keeps it.
type snapshotReaders struct {
	mu   sync.Mutex
	open map[string]int // by ID
}

// add counts a reader until done is called.
func (r *snapshotReaders) add(id string) (done func()) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.open == nil {
		r.open = map[string]int{}
	}
	r.open[id]++
	return sync.OnceFunc(func() {
		r.mu.Lock()
		defer r.mu.Unlock()
		if r.open[id]--; r.open[id] == 0 {
			delete(r.open, id)
		}
	})
}

func (r *snapshotReaders) has(id string) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.open[id] > 0
}

// A countedReader stops being counted when it is closed.
type countedReader struct {
	io.ReadCloser
	done func()
}

// Close implements io.Closer.
func (c countedReader) Close() error {
	defer c.done()
	return c.ReadCloser.Close()
}

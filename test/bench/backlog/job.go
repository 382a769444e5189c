package backlog

import (
	"bytes"
	"context"
	"encoding/binary"
	"fmt"
	"math/rand/v2"
)

const jobSize = 1024

// A job is a buffer for one job: its number, then random bytes seeded with that number.
type job [jobSize]byte

// make returns job n. The result is valid until the next call.
func (j *job) make(n int64) []byte {
	binary.LittleEndian.PutUint64(j[:], uint64(n))
	var random rand.PCG
	random.Seed(uint64(n), uint64(n))
	for i := 8; i < jobSize; i += 8 {
		binary.LittleEndian.PutUint64(j[i:], random.Uint64())
	}
	return j[:]
}

// check returns an error unless got is job n.
func (j *job) check(n int64, got []byte) error {
	switch {
	case bytes.Equal(got, j.make(n)):
		return nil
	case got == nil:
		return fmt.Errorf("job %d is missing", n)
	case len(got) != jobSize:
		return fmt.Errorf("job %d has %d bytes", n, len(got))
	case !bytes.Equal(got[:8], j[:8]):
		return fmt.Errorf("got job %d in place of job %d", binary.LittleEndian.Uint64(got), n)
	}
	return fmt.Errorf("job %d is corrupt", n)
}

// A queue is a client of one queue.
type queue interface {
	// push adds the jobs numbered from up to, but not including, to.
	push(ctx context.Context, addr string, from, to int64) error
	// pop removes jobs, and fails unless they are exactly these, in order.
	pop(ctx context.Context, addr string, from, to int64) error
	// holds fails unless the queue has this many jobs. If it can read the first one without
	// removing it, it also checks that.
	holds(ctx context.Context, addr string, from, to int64) error
}

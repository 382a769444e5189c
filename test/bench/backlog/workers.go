package backlog

import (
	"context"
	"encoding/binary"
	"fmt"
	"sync"
	"sync/atomic"

	"github.com/trivetdb/trivet/test/bench/load"
)

const popWorkers = 50

// popWithWorkers takes jobs from the list as a library's workers do, one for each round trip. It fails
// unless they get exactly these jobs.
func popWithWorkers(ctx context.Context, addr string, from, to int64) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	var begun atomic.Int64
	taken := make([]atomic.Bool, to-from)
	work := func() error {
		c, err := load.Dial(ctx, addr)
		if err != nil {
			return err
		}
		var j job
		for begun.Add(1) <= to-from {
			c.Send("LPOP", key)
			if err := c.Flush(); err != nil {
				return err
			}
			got, err := c.Bulk()
			if err != nil {
				return err
			}
			if len(got) != jobSize {
				return fmt.Errorf("a job has %d bytes", len(got))
			}
			n := int64(binary.LittleEndian.Uint64(got))
			if n < from || n >= to || taken[n-from].Swap(true) {
				return fmt.Errorf("got job %d twice, or in place of one from %d to %d", n, from, to-1)
			}
			if err := j.check(n, got); err != nil {
				return err
			}
		}
		return nil
	}
	var workers sync.WaitGroup
	for range popWorkers {
		workers.Go(func() {
			if err := work(); err != nil {
				cancel(err)
			}
		})
	}
	workers.Wait()
	return context.Cause(ctx)
}

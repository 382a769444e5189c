package backlog

import (
	"context"
	"fmt"
	"strconv"

	"github.com/trivetdb/trivet/test/bench/load"
)

const (
	batchJobs    = 256
	batchesAhead = 4
)

// pipeline sends the jobs from..to in batches on one connection, which preserves their order.
// It reads a batch's replies only after it has sent the next few.
func pipeline(ctx context.Context, addr string, from, to int64, send func(c *load.Conn, from, to int64), receive func(c *load.Conn, from, to int64) error) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	c, err := load.DialBulk(ctx, addr)
	if err != nil {
		return err
	}
	for sent := from; from < to; from += batchJobs {
		for ; sent < min(to, from+batchesAhead*batchJobs); sent += batchJobs {
			send(c, sent, min(sent+batchJobs, to))
		}
		if err := c.Flush(); err != nil {
			return err
		}
		if err := receive(c, from, min(from+batchJobs, to)); err != nil {
			return fmt.Errorf("in the batch from job %d: %w", from, err)
		}
	}
	return nil
}

// expectArray reads the header of an array of n elements.
func expectArray(c *load.Conn, n int64) error {
	got, err := c.Header('*')
	if err == nil && int64(got) != n {
		return fmt.Errorf("got an array of %d elements, want %d", got, n)
	}
	return err
}

// expectJob reads job n.
func expectJob(c *load.Conn, j *job, n int64) error {
	got, err := c.Bulk()
	if err != nil {
		return err
	}
	return j.check(n, got)
}

// do runs one command on a new connection.
func do(ctx context.Context, addr string, command ...string) (any, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	c, err := load.Dial(ctx, addr)
	if err != nil {
		return nil, err
	}
	return c.Do(command...)
}

// expectLength runs a command that returns a length.
func expectLength(ctx context.Context, addr string, want int64, command ...string) error {
	got, err := do(ctx, addr, command...)
	if err == nil && got != want {
		return fmt.Errorf("%v returned %v, want %d", command, got, want)
	}
	return err
}

// A list is a queue in a list.
type list struct {
	key    string
	single bool // one job per command, instead of a batch
}

func (l list) push(ctx context.Context, addr string, from, to int64) error {
	var j job
	return pipeline(ctx, addr, from, to, func(c *load.Conn, from, to int64) {
		for n := from; n < to; n++ {
			if l.single {
				c.Begin(1, "RPUSH", l.key)
			} else if n == from {
				c.Begin(int(to-from), "RPUSH", l.key)
			}
			c.Arg(j.make(n))
		}
	}, func(c *load.Conn, from, to int64) error {
		for ; from < to; from++ {
			if _, err := c.Header(':'); err != nil || !l.single {
				return err
			}
		}
		return nil
	})
}

func (l list) pop(ctx context.Context, addr string, from, to int64) error {
	var j job
	return pipeline(ctx, addr, from, to, func(c *load.Conn, from, to int64) {
		if !l.single {
			c.Send("LPOP", l.key, strconv.FormatInt(to-from, 10))
			return
		}
		for range to - from {
			c.Send("LPOP", l.key)
		}
	}, func(c *load.Conn, from, to int64) (err error) {
		if !l.single {
			err = expectArray(c, to-from)
		}
		for n := from; n < to && err == nil; n++ {
			err = expectJob(c, &j, n)
		}
		return err
	})
}

func (l list) holds(ctx context.Context, addr string, from, to int64) error {
	if err := expectLength(ctx, addr, to-from, "LLEN", l.key); err != nil || from == to {
		return err
	}
	reply, err := do(ctx, addr, "LINDEX", l.key, "0")
	if err != nil {
		return err
	}
	first, _ := reply.(string)
	return new(job).check(from, []byte(first))
}

// A stream is a queue in a stream with one consumer group.
type stream struct{ key string }

const group = "workers"

func (s stream) push(ctx context.Context, addr string, from, to int64) error {
	if from == 0 {
		if _, err := do(ctx, addr, "XGROUP", "CREATE", s.key, group, "0", "MKSTREAM"); err != nil {
			return err
		}
	}
	var j job
	return pipeline(ctx, addr, from, to, func(c *load.Conn, from, to int64) {
		for n := from; n < to; n++ {
			c.Begin(1, "XADD", s.key, "*", "job")
			c.Arg(j.make(n))
		}
	}, func(c *load.Conn, from, to int64) error {
		for range to - from {
			if _, err := c.Bulk(); err != nil {
				return err
			}
		}
		return nil
	})
}

// pop sends the acknowledgement of one batch together with the read of the next.
func (s stream) pop(ctx context.Context, addr string, from, to int64) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	c, err := load.DialBulk(ctx, addr)
	if err != nil {
		return err
	}
	var pending []string
	for from < to || len(pending) > 0 {
		count := min(to-from, batchesAhead*batchJobs)
		if len(pending) > 0 {
			c.Send(append([]string{"XACKDEL", s.key, group, "IDS", strconv.Itoa(len(pending))}, pending...)...)
		}
		if count > 0 {
			c.Send("XREADGROUP", "GROUP", group, "worker", "COUNT", strconv.FormatInt(count, 10), "STREAMS", s.key, ">")
		}
		if err := c.Flush(); err != nil {
			return err
		}
		if len(pending) > 0 {
			if _, err := c.Receive(); err != nil {
				return err
			}
		}
		if pending, err = readEntries(c, from, from+count); err != nil {
			return fmt.Errorf("in the batch from job %d: %w", from, err)
		}
		from += count
	}
	return nil
}

// readEntries reads a reply of XREADGROUP, [[key, [[id, [field, job]]...]]], and returns the IDs.
func readEntries(c *load.Conn, from, to int64) (ids []string, err error) {
	if from == to {
		return nil, nil
	}
	// After the first error, these two do nothing.
	array := func(n int64) {
		if err == nil {
			err = expectArray(c, n)
		}
	}
	bulk := func() (b []byte) {
		if err == nil {
			b, err = c.Bulk()
		}
		return b
	}
	array(1)
	array(2)
	bulk()
	array(to - from)
	var j job
	for n := from; n < to && err == nil; n++ {
		array(2)
		ids = append(ids, string(bulk()))
		array(2)
		bulk()
		if err == nil {
			err = expectJob(c, &j, n)
		}
	}
	return ids, err
}

func (s stream) holds(ctx context.Context, addr string, from, to int64) error {
	return expectLength(ctx, addr, to-from, "XLEN", s.key)
}

package backlog

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"syscall"
	"time"

	"github.com/trivetdb/trivet/test/bench/load"
	"github.com/trivetdb/trivet/test/bench/report"
)

// A traffic is what the leader has moved between memory and disk.
type traffic struct {
	records float64 // pages and values that it has read, also from the page cache
	read    float64 // bytes from the device, with those that it has read ahead
	written float64 // bytes of cold data
}

func (c *cluster) traffic(ctx context.Context) (traffic, error) {
	records, err1 := c.Metric(ctx, c.Lead, "trivet_cold_reads_total")
	written, err2 := c.Metric(ctx, c.Lead, "trivet_cold_written_bytes_total")
	read, err3 := c.Processes[c.Lead].Read()
	return traffic{records, float64(read), written}, errors.Join(err1, err2, err3)
}

// A chore is work on the results, with the most records that it may read for each key that it handles.
type chore struct {
	name string
	most float64
	do   func(ctx context.Context) (keys int64, err error)
}

// measureTraffic reports what each kind of work reads and writes. A page has about 45 keys.
func (r *results) measureTraffic(ctx context.Context) error {
	// The start comes first, because the node would otherwise do what follows one beside the others.
	if err := r.measureStart(ctx); err != nil {
		return err
	}
	for _, c := range []chore{{"a hit", 2, r.hit}, {"a miss", 0.01, r.miss}, {"SCAN", 0.1, r.scan}} {
		if err := r.measureChore(ctx, c); err != nil {
			return fmt.Errorf("%s: %w", c.name, err)
		}
	}
	// So many results go to disk before their time is up.
	if err := storeResults(ctx, r.cluster.addr(), r.stored, r.stored+r.stored/50, 3*r.env.Time+2*time.Second); err != nil {
		return err
	}
	return r.measureChore(ctx, chore{"expiry", 1, r.expire})
}

// measureStart counts from a restart until the catalog of queues is complete. Several nodes also run a round of the audit.
func (r *results) measureStart(ctx context.Context) error {
	const auditedKeys, readsEach = 1 << 20, 1.1
	c, start := r.cluster, chore{"a start and the first QUEUE LIST", 0.002, r.list}
	if len(c.Processes) > 1 {
		start = chore{"a start, the first QUEUE LIST and a round of the audit", start.most + readsEach*auditedKeys/float64(r.stored), r.audit}
	}
	if _, err := c.restart(ctx, syscall.SIGKILL, func() error { return checkResults(ctx, c.addr(), 1, 1) }); err != nil {
		return err
	}
	if err := c.settle(ctx); err != nil {
		return err
	}
	return r.measureSince(ctx, start, traffic{})
}

func (r *results) measureChore(ctx context.Context, c chore) error {
	before, err := r.cluster.traffic(ctx)
	if err != nil {
		return err
	}
	return r.measureSince(ctx, c, before)
}

func (r *results) measureSince(ctx context.Context, c chore, before traffic) error {
	begin := time.Now()
	n, err := c.do(ctx)
	if err != nil {
		return err
	}
	took, keys := time.Since(begin), float64(n)
	after, err := r.cluster.traffic(ctx)
	r.env.Goal(report.Goal{
		Name: "records read per key, " + c.name, Bound: c.most, Unit: "records", Measured: (after.records - before.records) / keys,
		Note: fmt.Sprintf("%.0f records for %d keys in %.1f s; per key %.0f B read from the device, and %.0f B of cold data written",
			after.records-before.records, n, took.Seconds(), (after.read-before.read)/keys, (after.written-before.written)/keys),
	})
	return err
}

// list waits for the catalog of queues, which answers with an empty list until it has seen all keys.
func (r *results) list(ctx context.Context) (int64, error) {
	for {
		reply, err := do(ctx, r.cluster.addr(), "QUEUE", "LIST")
		if parts, _ := reply.([]any); err != nil || len(parts) > 0 {
			return r.stored, err
		}
	}
}

// audit is list, and then waits until the nodes have agreed on a digest.
func (r *results) audit(ctx context.Context) (int64, error) {
	if _, err := r.list(ctx); err != nil {
		return 0, err
	}
	return r.stored, poll(ctx, 100*time.Millisecond, func() error {
		agreed, err := r.cluster.Metric(ctx, r.cluster.Lead, "trivet_replica_agreed_timestamp_seconds")
		if err == nil && agreed == 0 {
			return errors.New("the nodes have not agreed on a digest")
		}
		return err
	})
}

func (r *results) hit(ctx context.Context) (int64, error) {
	step := r.sampleStep() + 1
	return r.stored / step, checkResults(ctx, r.cluster.addr(), r.stored, step)
}

func (r *results) miss(ctx context.Context) (int64, error) {
	const keys = 100_000
	var j job
	return keys, pipeline(ctx, r.cluster.addr(), r.stored, r.stored+keys, func(c *load.Conn, from, to int64) {
		for n := from; n < to; n++ {
			c.Send("EXISTS", resultKey(&j, n))
		}
	}, func(c *load.Conn, from, to int64) error {
		for n := from; n < to; n++ {
			if found, err := c.Header(':'); err != nil || found != 0 {
				return errors.Join(fmt.Errorf("result %d exists", n), err)
			}
		}
		return nil
	})
}

// scan goes through a hundredth of the keys.
func (r *results) scan(ctx context.Context) (keys int64, err error) {
	c, err := load.Dial(ctx, r.cluster.addr())
	if err != nil {
		return 0, err
	}
	defer c.Close()
	for cursor := "0"; keys <= r.stored/100; {
		reply, err := c.Do("SCAN", cursor, "COUNT", "100")
		page, _ := reply.([]any)
		if len(page) != 2 {
			return 0, errors.Join(fmt.Errorf("the reply is %.100q", reply), err)
		}
		names, _ := page[1].([]any)
		cursor = fmt.Sprint(page[0])
		keys += int64(len(names))
	}
	return keys, nil
}

// expire waits until only the results with a long life are left.
func (r *results) expire(ctx context.Context) (keys int64, err error) {
	err = poll(ctx, 100*time.Millisecond, func() error {
		reply, err := do(ctx, r.cluster.addr(), "DBSIZE")
		size, notNumber := strconv.ParseInt(fmt.Sprint(reply), 10, 64)
		const queues = 1 + probes + 1
		if keys = max(keys, size-r.stored); size > r.stored+queues {
			return fmt.Errorf("%d keys have not expired", size-r.stored)
		}
		return errors.Join(err, notNumber)
	})
	return max(keys, 1), err
}

package backlog

import (
	"context"
	"crypto/sha3"
	"encoding/base64"
	"fmt"
	"os"
	"slices"
	"strconv"
	"syscall"
	"time"

	"github.com/trivetdb/trivet/test/bench/load"
	"github.com/trivetdb/trivet/test/bench/peer"
	"github.com/trivetdb/trivet/test/bench/report"
)

const (
	goalJobKeys = 25_000_000 // on 1 GiB
	sampleJobs  = 20_000     // that real workers run
	bullPrefix  = "bull:backlog:"
)

// A bullLayout is a BullMQ queue that is filled without the library, which would take an hour. The library adds
// the first job, and the others are copies of that with their own data.
type bullLayout struct{ library }

func (b bullLayout) push(ctx context.Context, addr string, from, to int64) error {
	if from == 0 {
		if err := b.library.push(ctx, addr, 0, 1); err != nil {
			return err
		}
		from++
	}
	reply, err := do(ctx, addr, "HGETALL", bullPrefix+"1")
	first, _ := reply.([]any)
	data := slices.Index(first, any("data")) + 1
	if err != nil || data == 0 || first[data] != bullData(0) {
		return fmt.Errorf("BullMQ's first job is %q (%v)", first, err)
	}
	command := []string{"HSET", ""}
	for _, field := range first {
		command = append(command, fmt.Sprint(field))
	}
	return pipeline(ctx, addr, from, to, func(c *load.Conn, from, to int64) {
		ids := []string{"LPUSH", bullPrefix + "wait"}
		for n := from; n < to; n++ {
			id := strconv.FormatInt(n+1, 10)
			command[1], command[2+data], ids = bullPrefix+id, bullData(n), append(ids, id)
			c.Send(command...)
		}
		c.Send(ids...)
		c.Send("INCRBY", bullPrefix+"id", strconv.FormatInt(to-from, 10))
	}, func(c *load.Conn, from, to int64) (err error) {
		for n := from; n < to+2 && err == nil; n++ {
			_, err = c.Header(':')
		}
		return err
	})
}

// bullData returns the data of job n, as bulk.js makes them.
func bullData(n int64) string {
	payload := sha3.SumSHAKE128(strconv.AppendInt(nil, n, 10), 768)
	return fmt.Sprintf(`{"n":%d,"payload":"%s"}`, n, base64.StdEncoding.EncodeToString(payload))
}

// measureJobKeys fills a queue with a key for each job, restarts the nodes, and has BullMQ's workers run a sample.
func measureJobKeys(ctx context.Context, e *Env) (err error) {
	b := bullLayout{bullmq}
	b.env = e
	if b.dir, err = os.MkdirTemp(e.Machine.Dir, b.driver); err != nil {
		return err
	}
	defer os.RemoveAll(b.dir)
	if err := b.shell(ctx, "", b.install, nil); err != nil {
		return err
	}
	return withCluster(ctx, e.Machine, peer.Trivet, e.LibraryMemory, func(ctx context.Context, c *cluster) error {
		t := newTrial(e, "trivet with BullMQ's layout", c, b)
		if err := t.fill(ctx, e.JobKeys); err != nil {
			return err
		}
		peak, err := c.peakResident()
		if err != nil {
			return err
		}
		took, err := c.restart(ctx, syscall.SIGKILL, func() error { return t.holds(ctx) })
		if err != nil {
			return err
		}
		sample, begin := min(sampleJobs, e.JobKeys/2), time.Now()
		if err := b.consume(ctx, c.addr(), 0, sample, false, "exec "+b.work); err != nil {
			return err
		}
		t.result.Drain, t.result.Restart = float64(sample)/time.Since(begin).Seconds(), took.Seconds()
		e.Goal(report.Goal{
			Name: fmt.Sprintf("BullMQ jobs on nodes of %v", c.limit), Bound: goalJobKeys * c.limit.in(gib), AtLeast: true, Unit: "jobs", Measured: float64(e.JobKeys),
			Note: fmt.Sprintf("workers ran %d of them after a restart of %.1f s; %s; peak RSS %v", sample, took.Seconds(), t.summary(), peak),
		})
		return t.reportFigures()
	})
}

package backlog

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"net"
	"strings"
	"syscall"
	"time"

	"github.com/trivetdb/trivet/test/bench/peer"
	"github.com/trivetdb/trivet/test/bench/report"
)

// goalResults returns how many results a node has to hold: 20 million on 512 MiB, and 50 million for each GiB.
func goalResults(memory Size) int64 {
	if memory < gib {
		return int64(40e6 * memory.in(gib))
	}
	return int64(50e6 * memory.in(gib))
}

// measureResults fills a cluster with results, and reads a sample after a restart.
func measureResults(ctx context.Context, e *Env) error {
	return withCluster(ctx, e.Machine, peer.Trivet, e.Memory, func(ctx context.Context, c *cluster) error {
		r := results{env: e, cluster: c}
		if err := r.fill(ctx); err != nil {
			return err
		}
		if err := r.restart(ctx); err != nil {
			return err
		}
		if e.wants("beside") {
			with := fmt.Sprintf(" beside %s results", report.Count(float64(r.stored)))
			if err := measureRates(ctx, newTrial(e, "list"+with, c, list{key: key}), with, 0.8); err != nil {
				return err
			}
		}
		if e.wants("traffic") {
			return r.measureTraffic(ctx)
		}
		return nil
	})
}

// results are those of Celery, in a cluster with a memory limit.
type results struct {
	env     *Env
	cluster *cluster
	stored  int64
}

func (r *results) fill(ctx context.Context) error {
	c, begin := r.cluster, time.Now()
	if err := r.store(ctx); err != nil {
		return err
	}
	rate := float64(r.stored) / time.Since(begin).Seconds()
	if err := c.settle(ctx); err != nil {
		return err
	}
	peak, err1 := c.peakResident()
	heap, err2 := c.LiveHeap(ctx, c.Lead)
	written, err3 := c.Metric(ctx, c.Lead, "trivet_cold_written_bytes_total")
	all, err4 := c.bytesWritten()
	disk, err5 := c.disk()
	if err := errors.Join(err1, err2, err3, err4, err5); err != nil {
		return err
	}
	each := func(bytes Size) float64 { return float64(bytes) / float64(r.stored) }
	r.env.Goal(report.Goal{
		Name: fmt.Sprintf("Celery results on nodes of %v", c.limit), Bound: float64(goalResults(c.limit)), AtLeast: true, Unit: "keys", Measured: float64(r.stored),
		Note: fmt.Sprintf("of at most %d, at %s a second; peak RSS %v, live heap %v; for each, %.0f B on disk, and %.0f B written, %.0f B of them as cold data",
			r.env.Results, report.Count(rate), peak, Size(heap), each(disk), each(all), each(Size(written))),
	})
	return nil
}

// store stores results until a producer is refused. Results themselves would be taken for longer, since they come from workers.
func (r *results) store(ctx context.Context) error {
	const step, progress = 10_000, 2_000_000
	addr := r.cluster.addr()
	// A producer on the workers' host could borrow from their headroom.
	dialer := net.Dialer{LocalAddr: &net.TCPAddr{IP: net.IPv4(127, 0, 0, 2)}}
	producer, err := dialer.DialContext(ctx, "tcp", addr)
	if err != nil {
		return err
	}
	defer producer.Close()
	for replies := bufio.NewReader(producer); r.stored < r.env.Results; {
		end := min(r.stored+step, r.env.Results)
		if err := storeResults(ctx, addr, r.stored, end, resultLife); err != nil {
			return err
		}
		fmt.Fprintf(producer, "LPUSH celery %01000d\r\n", r.stored) // if it fails, so does the read
		switch reply, err := replies.ReadString('\n'); {
		case strings.HasPrefix(reply, "-OOM"):
			return nil
		case !strings.HasPrefix(reply, ":"):
			return errors.Join(fmt.Errorf("the reply to a push is %q", reply), err)
		}
		if r.stored = end; end%progress == 0 {
			r.env.Say("%d results; peak memory %v, peak disk %v", end, Size(r.cluster.peakMemory.Load()), Size(r.cluster.peakDisk.Load()))
		}
	}
	return nil
}

// restart kills the nodes just after the load, and again after a snapshot.
func (r *results) restart(ctx context.Context) error {
	c := r.cluster
	answers := func() error { return checkResults(ctx, c.addr(), r.stored, r.stored/10) }
	crash, err := c.restart(ctx, syscall.SIGKILL, answers)
	if err != nil {
		return err
	}
	if err := c.settle(ctx); err != nil {
		return err
	}
	for _, addr := range c.Addrs {
		if _, err := do(ctx, addr, "SAVE"); err != nil {
			return err
		}
	}
	took, err := c.restart(ctx, syscall.SIGKILL, answers)
	if err != nil {
		return err
	}
	r.env.Goal(report.Goal{
		Name: "restart from a snapshot with " + report.Count(float64(r.stored)) + " results", Bound: 5, Unit: "s", Measured: took.Seconds(),
		Note: fmt.Sprintf("%.1f s if killed just after the load", crash.Seconds()),
	})
	if err := c.settle(ctx); err != nil {
		return err
	}
	return checkResults(ctx, c.addr(), r.stored, r.sampleStep())
}

// sampleStep returns the distance between the results of a sample.
func (r *results) sampleStep() int64 {
	const sample = 10_000
	return max(r.stored/sample, 1)
}

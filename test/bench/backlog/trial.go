package backlog

import (
	"context"
	"fmt"
	"syscall"
	"time"

	"github.com/trivetdb/trivet/test/bench/report"
)

// A trial fills and drains one queue, and knows which jobs it must hold.
type trial struct {
	env        *Env
	name       string
	cluster    *cluster
	queue      queue
	head, tail int64 // the queue holds the jobs head..tail
	filling    time.Duration
	result     report.Backlog
}

func newTrial(e *Env, name string, c *cluster, q queue) *trial {
	return &trial{env: e, name: name, cluster: c, queue: q}
}

// progressJobs is the number of jobs between two progress lines.
const progressJobs = 1 << 20

// transfer pushes or pops until *position reaches end, and returns how long that took. It then
// waits for the followers.
func (t *trial) transfer(ctx context.Context, verb string, position *int64, end int64, move func(context.Context, string, int64, int64) error) (took time.Duration, err error) {
	for *position < end {
		from, to, begin := *position, min(*position+progressJobs, end), time.Now()
		if err := move(ctx, t.cluster.addr(), from, to); err != nil {
			return 0, fmt.Errorf("%s: %w", verb, err)
		}
		*position, took = to, took+time.Since(begin)
		t.env.Say("%s: %s at %s jobs/s, %d queued; peak memory %v, peak disk %v", t.name, verb, report.Count(float64(to-from)/time.Since(begin).Seconds()),
			t.tail-t.head, Size(t.cluster.peakMemory.Load()), Size(t.cluster.peakDisk.Load()))
		if err := t.cluster.running(); err != nil {
			return 0, err
		}
	}
	begin := time.Now()
	if err := t.cluster.settle(ctx); err != nil {
		return 0, err
	}
	if lag := time.Since(begin); lag > time.Second {
		t.env.Say("%s: the followers took %.1f s to catch up", t.name, lag.Seconds())
	}
	return took, t.holds(ctx)
}

func (t *trial) holds(ctx context.Context) error {
	return t.queue.holds(ctx, t.cluster.addr(), t.head, t.tail)
}

// fill pushes until the queue has so many jobs.
func (t *trial) fill(ctx context.Context, jobs int64) error {
	took, err := t.transfer(ctx, "fill", &t.tail, t.head+jobs, t.queue.push)
	if err != nil {
		return err
	}
	t.filling += took
	resident, err := t.cluster.resident()
	t.result.Jobs, t.result.Fill, t.result.Full = jobs, float64(jobs)/t.filling.Seconds(), int64(resident)
	t.env.Say("%s: filled to %d jobs at %s jobs/s; RSS %v", t.name, jobs, report.Count(t.result.Fill), resident)
	return err
}

// drain pops and checks all jobs.
func (t *trial) drain(ctx context.Context) error {
	jobs := t.tail - t.head
	took, err := t.transfer(ctx, "drain", &t.head, t.tail, t.queue.pop)
	if err != nil {
		return err
	}
	t.result.Drain = float64(jobs) / took.Seconds()
	t.env.Say("%s: drained %d jobs at %s jobs/s", t.name, jobs, report.Count(t.result.Drain))
	return nil
}

// restart restarts all nodes after a crash and after a graceful stop, and returns the longer
// time to the first correct answer, in seconds.
func (t *trial) restart(ctx context.Context) (slowest float64, err error) {
	for _, signal := range []syscall.Signal{syscall.SIGKILL, syscall.SIGTERM} {
		took, err := t.cluster.restart(ctx, signal, func() error { return t.holds(ctx) })
		if err != nil {
			return 0, err
		}
		answered := time.Now()
		if err := t.cluster.settle(ctx); err != nil {
			return 0, err
		}
		t.env.Say("%s: restart with %d jobs (%v): first answer after %.2f s, ready after %.2f s",
			t.name, t.tail-t.head, signal, took.Seconds(), (took + time.Since(answered)).Seconds())
		slowest = max(slowest, took.Seconds())
	}
	t.result.Restart = slowest
	return slowest, nil
}

// size returns the size of the backlog after the last fill.
func (t *trial) size() Size { return Size(t.result.Jobs * jobSize) }

// reportDrained reports the goal that a backlog of some size comes back.
func (t *trial) reportDrained(what string, goal Size) {
	t.env.Goal(report.Goal{
		Name: fmt.Sprintf("%s on nodes of %v, all back in order", what, t.cluster.limit), Bound: goal.in(gib), AtLeast: true, Unit: "GiB", Measured: t.size().in(gib),
		Note: t.summary(),
	})
}

func (t *trial) summary() string {
	return fmt.Sprintf("fill %s and drain %s jobs/s; peak anonymous memory %v", report.Count(t.result.Fill), report.Count(t.result.Drain), Size(t.cluster.peakMemory.Load()))
}

// reportFigures adds the trial's row to the table that compares servers.
func (t *trial) reportFigures() error {
	_, err := t.cluster.disk()
	r := t.result
	r.Server, r.Limit, r.Peak, r.Disk = t.name, int64(t.cluster.limit), t.cluster.peakMemory.Load(), t.cluster.peakDisk.Load()
	t.env.Backlog(r)
	return err
}

package backlog

import (
	"context"
	"fmt"

	"github.com/trivetdb/trivet/test/bench/peer"
	"github.com/trivetdb/trivet/test/bench/report"
)

const key = "backlog"

// A plan says what to measure on one fill of trivet.
type plan struct {
	kind                                string
	queue                               queue
	memory, restart, rates, disk, drain bool
}

func measureList(ctx context.Context, e *Env) error {
	return plan{
		kind: "list", queue: list{key: key},
		memory: e.wants("memory"), restart: e.wants("restart"), rates: e.wants("rates"), disk: e.wants("disk"),
		drain: e.wants("list") || e.wants("disk"),
	}.measure(ctx, e)
}

func measureStream(ctx context.Context, e *Env) error {
	return plan{kind: "stream", queue: stream{key}, memory: true, disk: true, drain: true}.measure(ctx, e)
}

func (p plan) measure(ctx context.Context, e *Env) error {
	return withCluster(ctx, e.Machine, peer.Trivet, e.Memory, func(ctx context.Context, c *cluster) error {
		t := newTrial(e, "trivet "+p.kind, c, p.queue)
		if err := p.fill(ctx, t); err != nil {
			return err
		}
		if p.rates {
			if err := measureRates(ctx, t, fmt.Sprintf(" with a backlog of %v", t.size()), 0.7); err != nil {
				return err
			}
		}
		if p.drain {
			if err := t.drain(ctx); err != nil {
				return err
			}
			t.reportDrained("a "+p.kind, goalSize)
		}
		if p.disk {
			if err := t.reportFreedDisk(ctx); err != nil {
				return err
			}
			if err := t.reportDisk("drain"); err != nil {
				return err
			}
		}
		return t.reportFigures()
	})
}

// fill stops at a tenth of the size, to have something to compare memory and restarts with.
func (p plan) fill(ctx context.Context, t *trial) (err error) {
	const tenth, full = 0, 1
	var footprints [2]footprint
	var restarts [2]float64
	for stage, jobs := range []int64{t.env.Size.jobs() / 10, t.env.Size.jobs()} {
		if err := t.fill(ctx, jobs); err != nil {
			return err
		}
		if p.disk && stage == full {
			if err := t.reportDisk("fill"); err != nil {
				return err
			}
		}
		if p.restart {
			if restarts[stage], err = t.restart(ctx); err != nil {
				return err
			}
		}
		if p.restart && (p.memory || p.rates) {
			// The digest keeps the jobs that the restart has replayed in memory, and takes CPU time.
			if err := t.cluster.AwaitDigest(ctx); err != nil {
				return err
			}
		}
		if p.memory { // last, because its snapshot would shorten the restart
			if footprints[stage], err = readFootprint(ctx, t.cluster, jobs); err != nil {
				return err
			}
			if stage == full {
				t.env.Goal(memoryGoal(p.kind, 4, footprints[tenth], footprints[full]))
			}
		}
	}
	if p.restart {
		name := fmt.Sprintf("restart with a %s of %v, to the first answer", p.kind, t.size())
		t.env.Goal(report.Goal{Name: name, Bound: 10, Unit: "s", Measured: restarts[full], Note: "all nodes at once; the slower of SIGKILL and SIGTERM"})
		t.env.Goal(report.Goal{Name: name, Against: "a tenth of it", Bound: 10, Unit: "×", Measured: restarts[full] / restarts[tenth],
			Note: fmt.Sprintf("%.2f s against %.2f s", restarts[full], restarts[tenth])})
	}
	return nil
}

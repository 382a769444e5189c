// Package goal measures what a table of throughput cannot show: memory, pauses,
// restarts and failovers. Each file has one kind of goal.
package goal

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/trivetdb/trivet/test/bench/load"
	"github.com/trivetdb/trivet/test/bench/peer"
	"github.com/trivetdb/trivet/test/bench/report"
)

// An Env is what a run gives to each goal.
type Env struct {
	Machine  peer.Machine
	Before   peer.Kind     // an earlier build to compare CPU time with; it has no name if there is none
	RabbitMQ string        // path of rabbitmq-server
	Short    bool          // do a little of all
	Rounds   int           // of a comparison
	Round    time.Duration // for which each side is measured in a round
	Say      func(format string, args ...any)
	Busy     time.Duration // of full load on trivet so far in this run
	Changes  uint64        // of trivet's leader under that load
}

// scale chooses how much is done.
func (e *Env) scale(full, short int) int {
	if e.Short {
		return short
	}
	return full
}

// A Kind is some goals that are measured together.
type Kind struct {
	Name  string
	Takes time.Duration // about, in a full run
	Do    func(ctx context.Context, e *Env) ([]report.Goal, error)
}

// Kinds are all, in the order of a run.
var Kinds = []Kind{
	{"cost-bullmq", 5 * time.Minute, cost{"a BullMQ job, added and done", 1.2}.ofBullMQ},
	{"cost-jobs", 2 * time.Minute, cost{"a job of 500 B through LPUSH and BRPOP, 25 + 25 clients", 1.3}.of("JOBS", 500, 50, 1)},
	{"cost-set-1", 2 * time.Minute, cost{"SET from one client", 1.7}.of("SET", 64, 1, 1)},
	{"cost-set-50", 2 * time.Minute, cost{"SET from 50 clients", 1.2}.of("SET", 64, 50, 1)},
	{"cost-backlog", 2 * time.Minute, backlogCost},
	{"huey", 3 * time.Minute, huey.measure},
	{"rq", 3 * time.Minute, rq.measure},
	{"bullmq", 8 * time.Minute, bullmq.measure},
	{"asynq", 3 * time.Minute, asynq.measure},
	{"celery", 4 * time.Minute, celery.measure},
	{"acknowledged", 2 * time.Minute, acknowledged},
	{"zones", time.Minute, zones},
	{"link-lag", 50 * time.Second, linkLag},
	{"link-cpu", time.Minute, linkCPU},
	{"link-promotion", 15 * time.Second, promotion},
	{"half-load", 15 * time.Second, halfLoad},
	{"delivery", 10 * time.Second, delivery},
	{"idle", 30 * time.Second, idle},
	{"memory", 40 * time.Second, memory},
	{"snapshot", 5 * time.Minute, snapshot},
	{"restart", 100 * time.Second, restart},
	{"failover", 50 * time.Second, failover},
	{"sigterm", 40 * time.Second, sigterm},
	{"large-values", 30 * time.Second, largeValues},
	{"slow-readers", 10 * time.Second, slowReaders},
	{"pauses", 25 * time.Second, pauses},
	{"full-disk", 20 * time.Second, fullDisk},
	{"returns", 10 * time.Second, returns},
	{"timers", 10 * time.Second, timers},
	{"silence", 10 * time.Second, silence},
	{"exits", 10 * time.Second, exits},
	{"elections", 6 * time.Minute, elections}, // last: it makes the run's load up to ten minutes
}

// ratio completes a goal with the median of the rounds' ratios.
func ratio(g report.Goal, unit string, mine, theirs []float64) report.Goal {
	var ratios []float64
	for i := range mine {
		ratios = append(ratios, mine[i]/theirs[i])
	}
	g.Unit, g.Measured = "×", report.Median(ratios)
	g.Note = fmt.Sprintf("%.5g against %.5g %s; rounds %.2f to %.2f", report.Median(mine), report.Median(theirs), unit, slices.Min(ratios), slices.Max(ratios))
	return g
}

// dialAll connects to each address.
func dialAll(ctx context.Context, addrs []string) (conns []*load.Conn, err error) {
	for _, addr := range addrs {
		c, err := load.Dial(ctx, addr)
		if err != nil {
			return nil, err
		}
		conns = append(conns, c)
	}
	return conns, nil
}

// milliseconds returns d as a number.
func milliseconds(d time.Duration) float64 { return float64(d.Microseconds()) / 1000 }

// sleep waits for d, or until ctx ends.
func sleep(ctx context.Context, d time.Duration) {
	select {
	case <-ctx.Done():
	case <-time.After(d):
	}
}

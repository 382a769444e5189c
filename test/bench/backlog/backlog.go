// Package backlog measures queues that are larger than memory. Every node runs in its own
// memory cgroup, and every job that comes back is checked.
//
// A [Scenario] starts a server, fills it once, and measures all selected rows on that fill.
package backlog

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/trivetdb/trivet/test/bench/peer"
	"github.com/trivetdb/trivet/test/bench/report"
)

// An Env holds a run's settings, and receives each result as soon as it is known.
type Env struct {
	Options
	Machine peer.Machine
	Rounds  int           // of a comparison
	Time    time.Duration // of each side in a round
	Build   func(ctx context.Context, commit string) (binary string, err error)
	Say     func(format string, args ...any)
	Goal    func(report.Goal)
	Backlog func(report.Backlog)
}

// A Scenario measures some rows on one fill.
type Scenario struct {
	Rows  []string
	Takes time.Duration // a generous estimate
	Run   func(ctx context.Context, e *Env) error
}

func scenarios(o Options) []Scenario {
	perJob := func(jobs int64, each time.Duration) time.Duration { return 2*time.Minute + time.Duration(jobs)*each }
	return []Scenario{
		{[]string{"list", "memory", "rates", "restart", "disk"}, perJob(o.Size.jobs(), 200*time.Microsecond), measureList},
		{[]string{"stream"}, perJob(o.Size.jobs(), 200*time.Microsecond), measureStream},
		{[]string{"restore"}, perJob(o.BackupSize.jobs(), 400*time.Microsecond), measureRestore},
		{[]string{"volumes"}, 10*time.Minute + perJob(o.BackupSize.jobs(), time.Millisecond), measureVolumes},
		{[]string{"bullmq"}, perJob(o.Jobs, time.Millisecond), bullmq.measure},
		{[]string{"rq"}, perJob(o.Jobs, 10*time.Millisecond), rq.measure},
		{[]string{"rq1"}, perJob(o.Jobs, 4*time.Millisecond), rq1.measure},
		{[]string{"sidekiq"}, perJob(o.Jobs, 2*time.Millisecond), sidekiq.measure},
		{[]string{"keys"}, perJob(o.Keys, 200*time.Microsecond), measureKeys},
		{[]string{"results", "beside", "traffic"}, perJob(o.Results, 50*time.Microsecond), measureResults},
		{[]string{"jobkeys"}, perJob(o.JobKeys, 200*time.Microsecond), measureJobKeys},
		{[]string{"feeds"}, 10 * time.Minute, feeds().measure},
		{[]string{"lists"}, 10 * time.Minute, smallLists().measure},
		{[]string{"cpu"}, 5 * time.Minute, measureCPU},
		{[]string{"rabbitmq"}, 3*time.Minute + perJob(o.Size.jobs(), 400*time.Microsecond), measureRabbitMQ},
		{[]string{"kvrocks"}, perJob(o.Size.jobs(), 100*time.Microsecond), measureKvrocks},
	}
}

// rows returns the names of all rows.
func rows() (names []string) {
	for _, s := range scenarios(Options{}) {
		names = append(names, s.Rows...)
	}
	return names
}

// Scenarios returns the scenarios of the selected rows, each with those rows only.
func (o Options) Scenarios() (selected []Scenario, err error) {
	for row := range strings.SplitSeq(o.Rows, ",") {
		if row != "all" && !slices.Contains(rows(), row) {
			return nil, fmt.Errorf("-backlog: unknown row %q; use all, or some of %s", row, strings.Join(rows(), ","))
		}
	}
	for _, s := range scenarios(o) {
		if s.Rows = slices.DeleteFunc(s.Rows, func(row string) bool { return !o.wants(row) }); len(s.Rows) > 0 {
			selected = append(selected, s)
		}
	}
	return selected, nil
}

// poll calls f until it succeeds. If ctx ends first, it returns f's last error.
func poll(ctx context.Context, every time.Duration, f func() error) error {
	for {
		err := f()
		if err == nil || !sleep(ctx, every) {
			return err
		}
	}
}

// sleep waits for d, and reports false if ctx ends first.
func sleep(ctx context.Context, d time.Duration) bool {
	select {
	case <-ctx.Done():
		return false
	case <-time.After(d):
		return true
	}
}

package backlog

import (
	"context"
	"fmt"
	"time"

	"github.com/trivetdb/trivet/test/bench/report"
)

// diskSlack is the disk space that a node may use beyond 1.5 times its data.
const diskSlack = gib

// reportDisk reports peak disk space and bytes written, from the start until the end of a phase.
func (t *trial) reportDisk(phase string) error {
	used, err := t.cluster.disk()
	if err != nil {
		return err
	}
	written, err := t.cluster.bytesWritten()
	if err != nil {
		return err
	}
	pushed := Size(t.tail * jobSize)
	t.env.Goal(report.Goal{
		Name: fmt.Sprintf("%s, peak disk space through the %s", t.name, phase), Bound: (t.size()*3/2 + diskSlack).in(mib), Unit: "MiB",
		Measured: Size(t.cluster.peakDisk.Load()).in(mib), Note: fmt.Sprintf("for %v of jobs; %v at the end", t.size(), used),
	})
	t.env.Goal(report.Goal{
		Name: fmt.Sprintf("%s, bytes written through the %s", t.name, phase), Against: "bytes pushed", Bound: 3, Unit: "×",
		Measured: float64(written) / float64(pushed), Note: fmt.Sprintf("%v written by one node for %v pushed", written, pushed),
	})
	return nil
}

// reportFreedDisk gives idle nodes up to two minutes to free the space of a drained queue.
func (t *trial) reportFreedDisk(ctx context.Context) error {
	for begin := time.Now(); sleep(ctx, t.env.Time); {
		used, err := t.cluster.disk()
		if err != nil {
			return err
		}
		if waited := time.Since(begin); used <= diskSlack || waited > 2*time.Minute {
			t.env.Goal(report.Goal{
				Name: t.name + ", disk space after the drain", Bound: diskSlack.in(mib), Unit: "MiB", Measured: used.in(mib),
				Note: fmt.Sprintf("%.0f s after the last pop", waited.Seconds()),
			})
			return nil
		}
	}
	return ctx.Err()
}

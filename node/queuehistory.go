package node

import (
	"context"

	"github.com/trivetdb/trivet/node/internal/task"
	"github.com/trivetdb/trivet/node/queues"
)

// recordQueues keeps the catalog and the history of the queues up to date. A node that is not ready may have stale
// data, so it leaves a gap.
func recordQueues(tasks *task.Group, history *queues.Recorder, state stateReader, ready func() bool) {
	tasks.Every(queues.TendInterval, func(ctx context.Context) {
		if ready() {
			state.catalog.Tend(ctx)
		}
	})
	tasks.Every(queues.SampleInterval, func(ctx context.Context) {
		if !ready() {
			return
		}
		if state.catalog.Tend(ctx) { // asking would make it scan at full speed
			history.Discover(ctx, state.open())
		}
		history.Sample(ctx, state.open())
	})
}

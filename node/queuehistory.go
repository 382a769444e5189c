package node

import (
	"context"
	"log/slog"
	"runtime/debug"

	"github.com/trivetdb/trivet/node/internal/task"
	"github.com/trivetdb/trivet/node/queues"
)

// recordQueues keeps the catalog and the history of the queues up to date. A node that is not ready may have stale
// data, so it leaves a gap.
func recordQueues(tasks *task.Group, history *queues.Recorder, state stateReader, ready func() bool, log *slog.Logger) {
	tasks.Every(queues.TendInterval, func(ctx context.Context) {
		defer surviveReading(log)
		if ready() {
			state.catalog.Tend(ctx)
		}
	})
	tasks.Every(queues.SampleInterval, func(ctx context.Context) {
		defer surviveReading(log)
		if !ready() {
			return
		}
		if state.catalog.Tend(ctx) { // asking would make it scan at full speed
			history.Discover(ctx, state.open())
		}
		history.Sample(ctx, state.open())
	})
}

// surviveReading is deferred by background work that only reads queues. All nodes have the same data, so a bug there would end them all.
func surviveReading(log *slog.Logger) {
	if p := recover(); p != nil {
		log.Error("reading the queues panicked, so their metrics and history may have gaps: please report this bug", "panic", p, "stack", string(debug.Stack()))
	}
}

package node

import (
	"context"

	"github.com/trivetdb/trivet/node/internal/task"
	"github.com/trivetdb/trivet/node/queues"
)

// recordQueues keeps the history of the queues up to date. A node that is not ready may have stale
// data, so it leaves a gap. Discovery is a task of its own, because a scan of millions of keys
// would delay the samples.
func recordQueues(tasks *task.Group, history *queues.Recorder, state stateReader, ready func() bool) {
	for _, step := range []func(context.Context, queues.Do){history.Discover, history.Sample} {
		tasks.Every(queues.SampleInterval, func(ctx context.Context) {
			if ready() {
				step(ctx, state.open())
			}
		})
	}
}

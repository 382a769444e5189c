package node

import (
	"context"
	"log/slog"
	"time"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/node/internal/task"
	"github.com/trivetdb/trivet/node/queues"
	"github.com/trivetdb/trivet/node/server"
)

const (
	// maxFullQueues is how many the status lists.
	maxFullQueues = 20
	// A caller waits for fullQueuesWait, and then gets the last result. The search goes on for up to fullQueuesTime.
	fullQueuesWait = time.Second
	fullQueuesTime = 10 * time.Second
)

// fullQueues finds the queues that refuse producers because of their limits.
type fullQueues struct {
	state  stateReader
	log    *slog.Logger
	latest task.Latest[[]server.FullQueue]
}

// find does not wait for a long entry.
func (f *fullQueues) find() []server.FullQueue {
	r := f.state.replica
	if r.Summary().Settings.QueueLimits() == nil {
		return nil
	}
	began := time.Now()
	return f.latest.Get(f.search, func() bool { return r.Busy() > 0 || time.Since(began) > fullQueuesWait })
}

// search also looks at the keys that have refused jobs, since the catalog leaves out some queues if there are very many.
func (f *fullQueues) search() (full []server.FullQueue) {
	defer surviveReading(f.log)
	ctx, cancel := context.WithTimeout(context.Background(), fullQueuesTime)
	defer cancel()
	var refused []queues.KeyOf
	f.state.replica.View(func(s *fsm.State) {
		for _, k := range s.OverLimit() {
			refused = append(refused, queues.KeyOf{DB: k.DB, Key: k.Name})
		}
	})
	err := queues.EachFull(ctx, f.state.open(), refused, func(q *queues.Queue) bool {
		full = append(full, server.FullQueue{DB: q.DB, Name: q.Name})
		return len(full) < maxFullQueues
	})
	if err != nil && !f.state.stopping.Load() {
		f.log.Warn("cannot check all queues against their limits, so the status may leave some out", "err", err)
	}
	return full
}

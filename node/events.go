package node

import (
	"log/slog"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/node/internal/replica"
	"github.com/trivetdb/trivet/node/internal/task"
	"github.com/trivetdb/trivet/node/queues"
	"github.com/trivetdb/trivet/node/server"
)

// events implements replica.Events. The server has the methods that concern clients.
type events struct {
	*server.Server
	external *external
	catalog  *queues.Catalog
	actions  *actionLog
	users    *userSync
	metrics  *metrics
	log      *slog.Logger
	fail     func(error)
	logged   sync.Map // by command, an *atomic.Int64 with the time when a panic in it was last logged
}

func (e *events) Fail(err error) { e.fail(err) }

func (e *events) Fed(effects fsm.Effects) { e.external.backlog.Add(effects) }

func (e *events) ShortOfMemory() { e.external.backlog.Shrink() }

func (e *events) Acted(a replica.Action) { e.actions.add(a) }

func (e *events) ReplacingUsers() { e.users.invalidate() }

func (e *events) Linked(l fsm.Link) {
	e.SetReadOnly(l.Addr != "")
	task.Signal(e.external.changed)
}

func (e *events) Watcher() fsm.Watcher { return e.catalog }

func (e *events) Missed() {
	e.catalog.Replaced()
	e.external.backlog.Missed()
	e.Server.Missed()
}

func (e *events) Applied(took time.Duration) {
	e.Delayed(server.EventApply, took)
	if took >= replica.LongEntry {
		e.metrics.longEntries.Observe(took.Seconds())
	}
}

func (e *events) Proposed(batches, bytes int) {
	e.metrics.entryBytes.Observe(float64(bytes))
	e.metrics.entryUnits.Observe(float64(batches))
}

func (e *events) Snapshotted(ok bool) {
	result := snapshotFailed
	if ok {
		result = snapshotOK
	}
	e.metrics.snapshots.WithLabelValues(result).Inc()
}

// Panicked logs a bug that has ended a command. Clients may send such a request again and again,
// so each command is logged at most once a minute.
func (e *events) Panicked(p fsm.Panic) {
	e.metrics.panics.WithLabelValues(strings.ToLower(p.Command)).Inc()
	now := time.Now().UnixNano()
	last, _ := e.logged.LoadOrStore(p.Command, new(atomic.Int64))
	if at := last.(*atomic.Int64); now-at.Load() > int64(time.Minute) {
		at.Store(now)
		e.log.Error("a bug in trivet aborted a command on every node, with no effect on the data: please report it",
			"command", p.Command, "err", p.Value, "stack", p.Stack)
	}
}

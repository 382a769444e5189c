package node

import (
	"errors"
	"fmt"
	"log/slog"
	"sync/atomic"

	"github.com/trivetdb/trivet/node/internal/store"
	"github.com/trivetdb/trivet/node/internal/task"
)

// A lifecycle has what runs until the node stops, and why it stops.
type lifecycle struct {
	log      *slog.Logger
	tasks    *task.Group
	stopping atomic.Bool // Close or Kill was called
	closers  []func()    // undo Open, in reverse

	repair atomic.Pointer[func() error] // see restart
	fatal  chan error                   // why the node cannot go on
	asked  chan struct{}                // a client wants the node to stop
}

func newLifecycle(log *slog.Logger) lifecycle {
	return lifecycle{log: log, tasks: task.NewGroup(), fatal: make(chan error, 1), asked: make(chan struct{}, 1)}
}

// onClose has f called when the node closes, in reverse order. Only Open may call it.
func (l *lifecycle) onClose(f func()) { l.closers = append(l.closers, f) }

// unwind undoes what Open has done so far.
func (l *lifecycle) unwind() {
	for i := len(l.closers) - 1; i >= 0; i-- {
		l.closers[i]()
	}
	l.closers = nil
}

// fail stops the node for good. After damage the next process checks all data. It does not block.
func (l *lifecycle) fail(err error) {
	if errors.Is(err, store.ErrDamaged) && !errors.Is(err, ErrRenew) {
		err = fmt.Errorf("%w, to check all data: %w", ErrRenew, err)
	}
	select {
	case l.fatal <- err:
	default:
	}
}

// listenerEnded stops the node if a listener has failed. Errors after Close are its own doing.
func (l *lifecycle) listenerEnded(name string, err error) {
	if err != nil && !l.stopping.Load() {
		l.fail(fmt.Errorf("%s listener: %w", name, err))
	}
}

// Fatal delivers the error for which the node cannot go on. The caller should Kill the node
// and end the process, or start a new one if the error wraps ErrRenew.
func (l *lifecycle) Fatal() <-chan error { return l.fatal }

// ErrRenew is wrapped by errors that a restart cures, since whatever Raft or the disk hold on to
// ends with the process.
var ErrRenew = errors.New("the node must restart")

// restart asks for a new process, and does not block. The first repair that is not nil is called
// once Raft has stopped, while the data directory is still open.
func (l *lifecycle) restart(why error, repair func() error) {
	if repair != nil {
		l.repair.CompareAndSwap(nil, &repair)
	}
	l.fail(fmt.Errorf("%w: %w", ErrRenew, why))
}

// runRepair calls what restart was given.
func (l *lifecycle) runRepair() {
	if repair := l.repair.Load(); repair != nil {
		if err := (*repair)(); err != nil {
			l.log.Error("cannot repair the data directory; check the disk", "err", err)
		}
	}
}

// Stop implements backend.Operator.
func (l *lifecycle) Stop() { task.Signal(l.asked) }

// Asked delivers when a client wants the node to stop. The caller should Close it and end
// the process.
func (l *lifecycle) Asked() <-chan struct{} { return l.asked }

package node

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/trivetdb/trivet/node/store"
	"github.com/trivetdb/trivet/node/tick"
)

// A lifecycle has what runs until the node stops, and why it stops.
type lifecycle struct {
	log      *slog.Logger
	opened   atomic.Bool   // Open is done
	stopping atomic.Bool   // Close or Kill was called
	stop     chan struct{} // closed when the node stops
	tasks    sync.WaitGroup
	closers  []func() // undo Open, in reverse

	mend  atomic.Pointer[func() error] // see renew
	fatal chan error                   // why the node cannot go on
	asked chan struct{}                // a client wants the node to stop
}

func newLifecycle(log *slog.Logger) lifecycle {
	return lifecycle{log: log, fatal: make(chan error, 1), asked: make(chan struct{}, 1), stop: make(chan struct{})}
}

// onClose has f called when the node closes, in reverse order. Only Open may call it, since
// closers has no lock.
func (l *lifecycle) onClose(f func()) { l.closers = append(l.closers, f) }

// unwind undoes what Open has done so far. It is for a failed Open, too.
func (l *lifecycle) unwind() {
	for i := len(l.closers) - 1; i >= 0; i-- {
		l.closers[i]()
	}
	l.closers = nil
}

// spawn runs f in a goroutine that Close waits for. It has to end when stop is closed.
func (l *lifecycle) spawn(f func()) {
	l.tasks.Add(1)
	go func() {
		defer l.tasks.Done()
		f()
	}()
}

// untilStop returns a context that ends when the node stops.
func (l *lifecycle) untilStop() (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(context.Background())
	l.spawn(func() {
		select {
		case <-l.stop:
			cancel()
		case <-ctx.Done():
		}
	})
	return ctx, cancel
}

// every calls f once a period until the node stops.
func (l *lifecycle) every(period time.Duration, f func()) {
	l.spawn(func() { tick.Every(l.stop, period, f) })
}

// fail stops the node for good. After damage the next process checks all data. It does not
// block.
func (l *lifecycle) fail(err error) {
	if errors.Is(err, store.ErrDamaged) && !errors.Is(err, ErrRenew) {
		err = fmt.Errorf("%w, to check all data: %w", ErrRenew, err)
	}
	select {
	case l.fatal <- err:
	default:
	}
}

// Fatal delivers the error for which the node cannot go on. The caller should Kill the node
// and end the process, or start a new one where the error wraps ErrRenew.
func (l *lifecycle) Fatal() <-chan error { return l.fatal }

// ErrRenew is wrapped by errors that a new process does not have, since what raft or the
// disk hold on to ends with the old one.
var ErrRenew = errors.New("starting anew")

// renew has a new process take over. Mend, which may be nil, is called once raft has
// stopped, while the data directory is still open. Only the first call counts. It does not
// block.
func (l *lifecycle) renew(why error, mend func() error) {
	if mend != nil {
		l.mend.CompareAndSwap(nil, &mend)
	}
	l.fail(fmt.Errorf("%w: %w", ErrRenew, why))
}

// mendLog calls what renew was given.
func (l *lifecycle) mendLog() {
	mend := l.mend.Load()
	if mend == nil {
		return
	}
	if err := (*mend)(); err != nil {
		l.log.Error("cannot mend the log", "err", err)
	}
}

// Stop implements server.Operator.
func (l *lifecycle) Stop() {
	select {
	case l.asked <- struct{}{}:
	default:
	}
}

// Asked delivers when a client wants the node to stop. The caller should Close it and end
// the process.
func (l *lifecycle) Asked() <-chan struct{} { return l.asked }

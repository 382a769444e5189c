package waiting

import (
	"context"
	"runtime"
	"time"

	"github.com/trivetdb/trivet/node/internal/task"
	"github.com/trivetdb/trivet/node/internal/tick"
)

const (
	// wakeupTimeout is how long a node may take to answer Wakeups. One that does not
	// loses its tickets. If it lives, it reports its waiters again.
	wakeupTimeout = time.Second
	// maxSilence is how long a node with tickets may go without a report, which is due each checkPeriod.
	maxSilence = 4 * checkPeriod
	maxWakeups = 1000 // in a message
)

// next takes the wakeups for one message. The caller holds the dispatcher's mu.
func (p *peer) next() []wakeup {
	wakeups := p.wakeups
	if len(wakeups) > maxWakeups {
		wakeups = wakeups[:maxWakeups]
		task.Signal(p.pending)
	}
	if p.wakeups = p.wakeups[len(wakeups):]; len(p.wakeups) == 0 {
		p.wakeups = nil
	}
	return wakeups
}

// deliver sends a node its wakeups until ctx ends. Each peer has its own goroutine for this,
// so a node that does not answer holds up nobody else's waiters.
func (d *Dispatcher) deliver(ctx context.Context, to *peer) {
	defer to.gone()
	for task.Wait(ctx, to.pending) == nil {
		runtime.Gosched() // the wakeups for other sessions' pushes share the message
		d.mu.Lock()
		wakeups := to.next()
		d.mu.Unlock()
		if len(wakeups) > 0 && !d.send(ctx, to, wakeups) {
			d.mu.Lock()
			d.drop(to)
			d.mu.Unlock()
			return
		}
	}
}

// forgetSilent drops the nodes that have stopped reporting, until ctx ends. A process that has died never gives
// its tickets back, and its successor ignores their wakeups. Each would hide an element from all other waiters.
func (d *Dispatcher) forgetSilent(ctx context.Context) {
	tick.Every(ctx.Done(), checkPeriod, func() {
		if d.Len() == 0 {
			return
		}
		d.mu.Lock()
		defer d.mu.Unlock()
		// Checks are counted, not timed: a leader that was held up has not heard anybody.
		for _, p := range d.peers {
			if p.silence += checkPeriod; len(p.tickets) > 0 && p.silence > maxSilence {
				d.drop(p)
			}
		}
	})
}

// send reports whether the node has got the wakeups.
func (d *Dispatcher) send(ctx context.Context, to *peer, wakeups []wakeup) bool {
	ctx = to.calls.Begin(ctx, context.Background(), wakeupTimeout)
	defer to.calls.End()
	return d.cfg.Send(ctx, to.addr, Wakeups{to.origin, to.epoch, wakeups}) == nil
}

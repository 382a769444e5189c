package waiting

import (
	"context"
	"runtime"
	"time"

	"github.com/trivetdb/trivet/node/internal/task"
)

const (
	// wakeupTimeout is how long a node may take to answer Wakeups. One that does not
	// loses its tickets. If it lives, it reports its waiters again.
	wakeupTimeout = time.Second
	maxWakeups    = 1000 // in a message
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

// send reports whether the node has got the wakeups.
func (d *Dispatcher) send(ctx context.Context, to *peer, wakeups []wakeup) bool {
	ctx = to.calls.Begin(ctx, context.Background(), wakeupTimeout)
	defer to.calls.End()
	return d.cfg.Send(ctx, to.addr, Wakeups{to.origin, to.epoch, wakeups}) == nil
}

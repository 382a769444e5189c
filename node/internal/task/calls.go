package task

import (
	"context"
	"time"
)

// Calls gives a context to each of a series of calls that do not overlap. They get the same one until it ends,
// since making one costs as much as a small call. So a call must not rely on its context to stop what it has left
// running. The zero value is ready. Close it unless the parents end anyway.
type Calls struct {
	parent, other context.Context
	ctx           context.Context
	cancel        context.CancelFunc
	timer         *time.Timer
	detach        func() bool // from other
}

// Begin returns a context that ends with either parent, or after the timeout unless End comes first.
func (c *Calls) Begin(parent, other context.Context, timeout time.Duration) context.Context {
	if parent == c.parent && other == c.other && c.ctx.Err() == nil {
		c.timer.Reset(timeout)
	} else {
		c.Close()
		c.parent, c.other = parent, other
		c.ctx, c.cancel = context.WithCancel(parent)
		c.timer = time.AfterFunc(timeout, c.cancel)
		c.detach = context.AfterFunc(other, c.cancel)
	}
	if timeout <= 0 {
		c.cancel()
	}
	return c.ctx
}

// End follows each call.
func (c *Calls) End() {
	if !c.timer.Stop() {
		c.cancel() // or the timer could end the next call
	}
}

// Close releases the context.
func (c *Calls) Close() {
	if c.cancel != nil {
		c.cancel()
		c.detach()
	}
}

// Package task runs the background work of a node, and stops it.
package task

import (
	"context"
	"sync"
	"time"

	"github.com/trivetdb/trivet/node/internal/tick"
)

// A Group is a set of goroutines that stop together.
type Group struct {
	ctx     context.Context
	cancel  context.CancelFunc
	running sync.WaitGroup
}

// NewGroup returns a Group with nothing running yet.
func NewGroup() *Group {
	g := &Group{}
	g.ctx, g.cancel = context.WithCancel(context.Background())
	return g
}

// Context returns a context that ends when the group is stopped.
func (g *Group) Context() context.Context { return g.ctx }

// Go runs f in a goroutine. It must return soon after its context ends.
func (g *Group) Go(f func(context.Context)) { g.running.Go(func() { f(g.ctx) }) }

// Every calls f once per period until the group is stopped. Calls do not overlap.
func (g *Group) Every(period time.Duration, f func(context.Context)) {
	g.Go(func(ctx context.Context) { tick.Every(ctx.Done(), period, func() { f(ctx) }) })
}

// Stop tells the goroutines to stop, and waits until they have.
func (g *Group) Stop() {
	g.cancel()
	g.running.Wait()
}

// Sleep waits for d. It returns ctx's error if that ends first.
func Sleep(ctx context.Context, d time.Duration) error {
	select {
	case <-time.After(d):
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// Wait waits until a channel is signalled or closed. It returns ctx's error if that ends first.
func Wait(ctx context.Context, c <-chan struct{}) error {
	select {
	case <-c:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// Signal fills a channel of capacity one, unless it is full already.
func Signal(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

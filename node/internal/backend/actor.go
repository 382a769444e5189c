package backend

import (
	"context"
	"net"
	"sync/atomic"
)

// An Actor is on whose behalf a write is made. It travels in the write's context, and never leaves
// its node. The zero Actor is the node itself.
type Actor struct {
	Source string   // "client", "console", or what else made the write
	User   string   // "" unless it is a client
	Addr   net.Addr // likewise
	Client int64    // its ID, or 0
}

type actorKey struct{}

// An ActorContext is a context whose writes are an actor's. That may change, as a client's user does.
type ActorContext struct {
	context.Context
	Actor atomic.Pointer[Actor]
}

// Value implements context.Context.
func (c *ActorContext) Value(key any) any {
	if key == (actorKey{}) {
		return c.Actor.Load()
	}
	return c.Context.Value(key)
}

// ActorOf returns whose writes those of a context are. The result must not be changed.
func ActorOf(ctx context.Context) *Actor {
	if a, _ := ctx.Value(actorKey{}).(*Actor); a != nil {
		return a
	}
	return &self
}

var self Actor

// WithActor returns a context whose writes are a's.
func WithActor(ctx context.Context, a Actor) context.Context {
	c := &ActorContext{Context: ctx}
	c.Actor.Store(&a)
	return c
}

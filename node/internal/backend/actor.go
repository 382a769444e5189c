package backend

import (
	"context"
	"net"
)

// An Actor is on whose behalf a write is made. It travels in the write's context, and never leaves
// its node. The zero Actor is the node itself.
type Actor struct {
	Source string   // "client", "console", or what else made the write
	User   string   // "" unless it is a client
	Addr   net.Addr // likewise
}

type actorKey struct{}

// WithActor returns a context whose writes are those of the actor that f returns. It is a function because a client's
// user may change.
func WithActor(ctx context.Context, f func() Actor) context.Context {
	return context.WithValue(ctx, actorKey{}, f)
}

// ActorOf returns whose writes those of a context are.
func ActorOf(ctx context.Context) Actor {
	if f, ok := ctx.Value(actorKey{}).(func() Actor); ok {
		return f()
	}
	return Actor{}
}

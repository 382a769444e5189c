package server

import (
	"context"

	"github.com/trivetdb/trivet/node/internal/backend"
)

// WithActor returns a context whose writes are a's.
func WithActor(ctx context.Context, a Actor) context.Context {
	c := &backend.ActorContext{Context: ctx}
	c.Actor.Store(&a)
	return c
}

// ActorOf returns whose writes those of a context are.
func ActorOf(ctx context.Context) Actor { return *backend.ActorOf(ctx) }

package server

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

// WithActor returns a context whose writes are a's.
func WithActor(ctx context.Context, a Actor) context.Context {
	return context.WithValue(ctx, actorKey{}, a)
}

// ActorOf returns whose writes those of a context are.
func ActorOf(ctx context.Context) Actor {
	switch v := ctx.Value(actorKey{}).(type) {
	case Actor:
		return v
	case *session: // its user may change
		user, _ := v.who.userAndDialect()
		a := Actor{Source: "client", User: user, Addr: v.conn.RemoteAddr()}
		if v.visitor {
			a.Source = visitorName
		}
		return a
	}
	return Actor{}
}

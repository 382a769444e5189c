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

// actAs records the actor for a user, which every write needs.
func (s *session) actAs(user string) {
	a := &Actor{Source: "client", User: user, Addr: s.conn.RemoteAddr(), Client: s.id}
	if s.visitor {
		a.Source = visitorName
	}
	s.acting.Actor.Store(a)
}

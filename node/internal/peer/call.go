// Package peer is how the parts of a node talk to the same parts of other nodes. A [Client]
// makes calls, a [Router] hands them to the part that answers, and a [Directory] knows what the
// other nodes last said about themselves.
//
// Kinds, encodings and JSON field names are the protocol between versions, and never change.
package peer

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"sync/atomic"

	"github.com/trivetdb/trivet/transport"
)

// The first byte of a call is its kind. Frequent calls are binary, the others are JSON.
const (
	CallBatch     = 'b' // a batch of writes, for the leader
	CallBatchFull = 'B' // the same, with all replies sent back however large they are
	CallBatchSync = 'E' // the same, answered without replies once the leader has synced it, if the caller may then commit it
	CallReadIndex = 'i' // the index and time of a linearizable read
	CallTerm      = 't' // a voter's term
	CallTime      = 'c' // its term and its clock
	CallStatus    = 'h' // a node's Status
	CallPromise   = 'p' // to join a new cluster and no other
	CallJoin      = 'j' // to be added to the cluster
	CallAdmin     = 'a' // an operator's request, for the leader
	CallReport    = 'w' // to the leader, from f45931dc: blocked clients
	// f45931dc also sends 'u', 'k' and 'm', and does without an answer.
	CallAsk         = 'q' // about another node's clients
	CallSubscribers = 'n' // how many subscribers the caller has, for the reply to PUBLISH
	CallRemoved     = 'x' // an operator has removed a member
	CallAudit       = 'd' // compares the replicas, and replaces one that has diverged
	CallWatch       = 's' // never answered: the caller learns when the connection breaks
	CallSecrets     = 'e' // fingerprints of the secrets that a node derives from its passwords
	CallOffer       = 'o' // from the leader: the segments of its snapshot; answered with those that are missing
	CallSegment     = 'g' // from the leader: a piece of one of them
	CallLinkKey     = 'y' // brings or asks for the key that encrypts the password of the cluster's primary
	CallTimeline    = 'l' // the terms in which the leader's committed entries were written
)

// A Client sends a request, which begins with its kind, to the node at an address and returns the
// reply. Its errors are those of [transport.Link.Call].
type Client func(ctx context.Context, addr string, request []byte) ([]byte, error)

// NewClient returns a Client that calls over the links of a Mux.
func NewClient(mux *transport.Mux) Client {
	return func(ctx context.Context, addr string, request []byte) ([]byte, error) {
		return mux.Link(addr).Call(ctx, request)
	}
}

// A Handler answers the body of a call.
type Handler func(ctx context.Context, body []byte) ([]byte, error)

// A Router passes each call to the handler of its kind. The zero Router has no handlers.
type Router struct{ routes [256]atomic.Pointer[route] }

type route struct {
	handle Handler
	inline func() bool // nil for never
}

// Handle sets the handler of a kind.
func (r *Router) Handle(kind byte, h Handler) { r.routes[kind].Store(&route{handle: h}) }

// HandleInline sets a handler that runs on the goroutine that reads the connection whenever when
// reports true. It must not wait then, since that would hold up all other calls.
func (r *Router) HandleInline(kind byte, when func() bool, h Handler) {
	r.routes[kind].Store(&route{h, when})
}

// Always is the condition for a handler that never waits.
func Always() bool { return true }

// Inline reports whether a request can be answered without waiting. It is
// [transport.Options.Quick].
func (r *Router) Inline(request []byte) bool {
	if len(request) < 2 {
		return false
	}
	to := r.routes[request[0]].Load()
	return to != nil && to.inline != nil && to.inline()
}

// Serve answers a request. It is a [transport.Handler].
func (r *Router) Serve(ctx context.Context, request []byte) ([]byte, error) {
	if len(request) == 0 {
		return nil, errors.New("empty call")
	}
	to := r.routes[request[0]].Load()
	if to == nil {
		return nil, fmt.Errorf("unknown call %q", request[0])
	}
	return to.handle(ctx, request[1:])
}

// JSON returns a Handler whose request and reply are JSON.
func JSON[Q, A any](serve func(Q) (A, error)) Handler {
	return func(_ context.Context, body []byte) ([]byte, error) {
		var q Q
		if err := json.Unmarshal(body, &q); err != nil {
			return nil, err
		}
		a, err := serve(q)
		if err != nil {
			return nil, err
		}
		return json.Marshal(a)
	}
}

// CallJSON makes a call whose request and reply are JSON. A version that lacks a field leaves it
// at zero.
func CallJSON[A any](ctx context.Context, call Client, addr string, kind byte, q any) (a A, err error) {
	body, err := json.Marshal(q)
	if err != nil {
		return a, err
	}
	reply, err := call(ctx, addr, append([]byte{kind}, body...))
	if err != nil {
		return a, err
	}
	return a, json.Unmarshal(reply, &a)
}

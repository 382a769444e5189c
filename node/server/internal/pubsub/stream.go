package pubsub

import (
	"context"
	"errors"
	"math/rand/v2"
	"slices"
)

// A stream numbers the updates to one node. Only its link's goroutine uses it.
type stream struct {
	peers    *Peers
	addr     string
	id, next uint64
	failed   bool // the last call has
}

var errStartOver = errors.New("the node has lost track of the updates")

func (s *stream) begin() { s.id, s.next = rand.Uint64(), 0 }

// send makes at least one call, since that renews the lease.
func (s *stream) send(ctx context.Context, j journal) error {
	if len(j.parts) == 0 {
		return s.call(ctx, nil)
	}
	for _, records := range j.parts {
		if err := s.call(ctx, records); err != nil {
			return err
		}
	}
	return nil
}

// probe finds out whether the node answers, and leaves what it knows as it is.
func (s *stream) probe(ctx context.Context) error {
	s.id, s.next = rand.Uint64(), 1
	if err := s.call(ctx, nil); !errors.Is(err, errStartOver) {
		return err
	}
	return nil
}

func (s *stream) call(ctx context.Context, records []byte) error {
	ctx, cancel := context.WithTimeout(ctx, remoteLease)
	defer cancel()
	answer, err := s.peers.Call(ctx, s.addr, update{s.id, s.next, s.peers.Self, records}.encode())
	s.next++
	s.failed = err != nil
	if err == nil && !slices.Equal(answer, []byte{accepted}) {
		return errStartOver
	}
	return err
}

package consensus

import (
	"errors"
	"time"

	"github.com/hashicorp/raft"
)

var (
	// ErrNotProposed means that an entry is in no log, and never will be.
	ErrNotProposed = errors.New("not proposed")
	// ErrUnknown means that an entry may be in a log, and may be applied later.
	ErrUnknown = errors.New("proposed, outcome unknown")
	// ErrNotLeader means that this node was asked to do what only the leader can.
	ErrNotLeader = raft.ErrNotLeader
)

// Propose appends an entry to the log and waits until it is applied here. It returns the entry's
// index and the result of StateMachine.Apply. The error is ErrNotProposed, ErrUnknown or that of
// build.
//
// One entry is in flight at a time, and none during a leadership transfer. Propose calls build
// for the entry's data when its turn has come.
func (g *Group) Propose(build func() ([]byte, error)) (index uint64, result any, err error) {
	if g.damaged() { // it knows neither the cluster's time nor its level
		return 0, nil, ErrNotProposed
	}
	g.proposing.Lock()
	defer g.proposing.Unlock()
	term := g.Term()
	data, err := build()
	if err != nil {
		return 0, nil, err
	}
	g.spreader.proposing()
	future := g.raft.ApplyLog(raft.Log{Data: data}, time.Second)
	if err := proposalError(g.await(future)); err != nil {
		return 0, nil, err
	}
	if _, failed := future.Response().(error); failed {
		return 0, nil, ErrUnknown // committed, but this node cannot go on
	}
	if g.Term() == term {
		g.established.Store(term)
	}
	g.spreader.committed(future.Index(), g.out.pacer.Watched())
	return future.Index(), future.Response(), nil
}

// proposalError sorts Raft's errors. Only a few prove that the entry is in no log.
func proposalError(err error) error {
	switch {
	case err == nil:
		return nil
	case errors.Is(err, raft.ErrNotLeader), errors.Is(err, raft.ErrEnqueueTimeout):
		return ErrNotProposed
	}
	return ErrUnknown
}

// Established returns the current term, and whether this node has applied an entry that it
// proposed in that term. Only then does a new leader know all that was committed before it.
func (g *Group) Established() (term uint64, ok bool) {
	term = g.Term()
	return term, term > 0 && g.established.Load() == term
}

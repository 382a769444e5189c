package consensus

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"github.com/trivetdb/trivet/node/internal/peer"
	"github.com/trivetdb/trivet/node/internal/task"
)

// Raft's LeadershipTransfer is not used. It can block for ever if the leadership is lost
// meanwhile, and Raft then refuses all proposals, even when the node leads again (hashicorp/raft
// issue 696).

const (
	// DiskTimeout is how long a write to the log may take before the disk counts as hung.
	DiskTimeout = 3 * time.Second
	// successorLag is how many entries the successor may lack when writes begin to wait for it.
	successorLag = 64
	// successorPoll is how often it is asked how much of the log it has.
	successorPoll = 5 * time.Millisecond
)

// A Successor is a voter that the leadership can be transferred to.
type Successor struct {
	peer.Member
	Status peer.Status
}

// Transfer makes the voter with an ID the leader or, for "", the best Successor. Writes wait
// meanwhile: for the entry in flight, and then for three heartbeat timeouts at most. If the
// transfer fails they go on here.
func (g *Group) Transfer(ctx context.Context, to string) error {
	if g.transferring.Swap(true) {
		return errors.New("a leadership transfer is already in progress")
	}
	defer g.transferring.Store(false)
	term := g.Term()
	s, err := g.Successor(ctx, to)
	if err != nil {
		return err
	}
	if err := g.awaitSuccessor(ctx, s, term, successorLag); err != nil {
		return err
	}
	// On a slow disk, which is a reason for a transfer, the entry in flight takes longer than a
	// heartbeat timeout. Other writes wait for it anyway.
	inFlight, cancel := context.WithTimeout(ctx, max(DiskTimeout, g.timeouts.now()))
	defer cancel()
	if g.proposing.LockContext(inFlight) != nil {
		return errors.New("a pending write takes too long; try again")
	}
	defer g.proposing.Unlock()
	held, cancel := context.WithTimeout(ctx, g.timeouts.now())
	defer cancel()
	if err := g.awaitSuccessor(held, s, term, 0); err != nil {
		return err
	}
	return g.yield(ctx, s.Member, term)
}

// Successor returns the voter with an ID or, for "", the best one to lead next.
func (g *Group) Successor(ctx context.Context, to string) (Successor, error) {
	if !g.Leads() {
		return Successor{}, ErrNotLeader
	}
	if m, ok := g.Member(to); ok && !m.Voter {
		return Successor{}, fmt.Errorf("%s has no vote yet, and cannot lead", to)
	}
	voters := slices.DeleteFunc(slices.Clone(g.Members()), func(m peer.Member) bool { return !m.Voter || to != "" && m.ID != to })
	answers := g.cfg.Peers.Survey(ctx, voters)
	var able []Successor
	for _, m := range voters {
		switch s, ok := answers[m.ID]; {
		case s.Diverged && to != "":
			return Successor{}, fmt.Errorf("%s has diverged, and cannot lead", to)
		case s.Damaged && to != "":
			return Successor{}, fmt.Errorf("%s has damaged data, and cannot lead", to)
		case ok && !s.Diverged && !s.Damaged && s.Busy < DiskTimeout/3: // one whose disk hangs would lead no better
			able = append(able, Successor{m, s})
		}
	}
	if len(able) == 0 {
		return Successor{}, peer.UnansweredError(cmp.Or(to, "any other voter") + " does not answer, and cannot lead")
	}
	return slices.MaxFunc(able, compareSuccessors), nil
}

// compareSuccessors prefers disk space, then a node that is not in a long entry, then the longer
// log, then the faster disk.
func compareSuccessors(x, y Successor) int {
	a, b := x.Status, y.Status
	switch {
	case a.DiskFull && !b.DiskFull:
		return -1
	case b.DiskFull && !a.DiskFull:
		return 1
	}
	return cmp.Or(cmp.Compare(min(b.BusyMillis, 1), min(a.BusyMillis, 1)),
		cmp.Compare(a.LastTerm, b.LastTerm), cmp.Compare(a.LastIndex, b.LastIndex), cmp.Compare(b.Sync, a.Sync))
}

// awaitSuccessor waits until the successor lacks at most so many entries.
func (g *Group) awaitSuccessor(ctx context.Context, s Successor, term, most uint64) error {
	for {
		if !g.leadsIn(term) {
			return ErrNotLeader
		}
		// Entries of earlier terms do not count, since it may have to give them up.
		lacks := g.LastIndex()
		if s.Status.LastTerm == term {
			lacks -= min(lacks, s.Status.LastIndex)
		}
		if lacks <= most {
			return nil
		}
		err := task.Sleep(ctx, successorPoll)
		if err == nil {
			s.Status, err = g.cfg.Peers.Status(ctx, s.Member)
		}
		if err != nil {
			return fmt.Errorf("%s is %d log entries behind, and is catching up too slowly to lead; try again when it has caught up", s.ID, lacks)
		}
	}
}

// yield has a voter campaign, and returns once this node no longer leads in the term.
func (g *Group) yield(ctx context.Context, to peer.Member, term uint64) error {
	// The call cannot be cancelled. One that arrives late costs an election.
	sent := make(chan error, 1)
	go func() {
		q := raft.TimeoutNowRequest{RPCHeader: g.header()}
		sent <- g.out.TimeoutNow(raft.ServerID(to.ID), raft.ServerAddress(to.Addr), &q, &raft.TimeoutNowResponse{})
	}()
	deadline := time.NewTimer(2 * g.timeouts.now())
	defer deadline.Stop()
	poll := time.NewTicker(successorPoll)
	defer poll.Stop()
	for g.leadsIn(term) {
		select {
		case err := <-sent:
			if err != nil {
				return fmt.Errorf("%s cannot be asked to lead: %w", to.ID, err)
			}
		case <-poll.C:
		case <-deadline.C:
			return fmt.Errorf("%s was asked to lead but was not elected; this node is still the leader", to.ID)
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	return nil
}

// StepDown transfers the leadership if this node has it, and reports whether it did.
func (g *Group) StepDown(ctx context.Context) bool {
	for range 3 {
		if !g.Leads() || ctx.Err() != nil || g.Voters() < 2 {
			return false
		}
		err := g.Transfer(ctx, "")
		if err == nil {
			return true
		}
		g.cfg.Log.Warn("cannot transfer leadership; if this node stops, the others will hold an election", "err", err)
		if task.Sleep(ctx, 50*time.Millisecond) != nil {
			return false
		}
	}
	return false
}

// ErrSuperseded means that another member knows a later term, and Raft has not noticed. Its main
// loop is stuck, most likely on the disk.
var ErrSuperseded = errors.New("another node has become the leader")

// Resign has another voter campaign, for a leader that cannot do its work. Unlike Transfer it does
// not wait for the entry in flight, which may never finish. It does nothing if no majority answers.
func (g *Group) Resign(ctx context.Context, why string) error {
	term := g.Term()
	if !g.confirm(ctx, term, Requester{}, g.AskTerm) {
		if g.leadsIn(term) && g.superseded(ctx, term) {
			return ErrSuperseded
		}
		return nil
	}
	s, err := g.Successor(ctx, "")
	if err != nil {
		return err
	}
	g.cfg.Log.Warn("this node is unhealthy; transferring leadership", "why", why, "successor", s.ID)
	return g.yield(ctx, s.Member, term)
}

// superseded reports whether another member knows a later term.
func (g *Group) superseded(ctx context.Context, term uint64) bool {
	return slices.ContainsFunc(g.Members(), func(m peer.Member) bool {
		latest, err := g.AskTerm(ctx, m)
		return m.ID != g.id && err == nil && latest > term
	})
}

package audit

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/trivetdb/trivet/node/internal/peer"
)

// keepTime is how long the chosen voter may take to become the leader.
const keepTime = 10 * time.Second

// Keep makes a voter's copy the valid one. That voter becomes the leader and starts a round of
// digests, in which its own counts instead of the majority's. Keep returns at that point; the
// members that differ are then replaced one at a time.
func (a *Auditor) Keep(ctx context.Context, m peer.Member) error {
	if !m.Voter {
		return fmt.Errorf("%s has no vote yet; choose a voter", m.ID)
	}
	ctx, cancel := context.WithTimeout(ctx, keepTime)
	defer cancel()
	if m.ID == a.cfg.Self {
		return a.keepOwn(ctx)
	}
	switch r, err := a.call(ctx, m, request{Keep: true}); {
	case err != nil:
		return fmt.Errorf("ask %s: %w", m.ID, err)
	case !r.Done:
		return errors.New(r.Refusal)
	}
	return nil
}

func (a *Auditor) keepOwn(ctx context.Context) error {
	if a.damaged {
		return fmt.Errorf("%s has damaged data; choose another voter", a.cfg.Self)
	}
	ctx, cancel := context.WithTimeout(ctx, keepTime-callTime) // so that the caller hears why
	defer cancel()
	if a.turn.LockContext(ctx) != nil {
		return fmt.Errorf("%s is busy; try again: %w", a.cfg.Self, ctx.Err())
	}
	defer a.turn.Unlock()
	if a.verdict != nil {
		if err := a.pardon(ctx); err != nil {
			return err
		}
	}
	if err := a.cfg.Cluster.Lead(ctx); err != nil {
		return fmt.Errorf("make %s the leader: %w", a.cfg.Self, err)
	}
	a.cfg.Log.Warn("an operator chose this node's copy; members that differ from it are replaced")
	a.onSpan, a.onDigest, a.planner.keep, a.planner.misses = nil, nil, true, 0
	_, a.planner.applied = a.ledger.now()
	a.startRound(ctx, a.peers(nil))
	return nil
}

// pardon lifts this node's quarantine. That is the way out if every voter has diverged, each
// from the others at a different time, or if the others are lost.
func (a *Auditor) pardon(ctx context.Context) error {
	if a.verdict.released {
		return fmt.Errorf("%s has diverged, and has already left the cluster to be replaced", a.cfg.Self)
	}
	voters := a.peers(isVoter)
	for i, r := range a.poll(ctx, callTime, voters, same(request{Trusted: true})) {
		if r.Done {
			return fmt.Errorf("%s has diverged and is being replaced; choose a voter that has not, such as %s", a.cfg.Self, voters[i].ID)
		}
	}
	if err := a.cfg.Store.SetVerdict(nil); err != nil {
		return fmt.Errorf("clear the record that this node has diverged: %w", err)
	}
	a.verdict = nil
	a.diverged.Store(false)
	a.cfg.Replica.Quarantine(false)
	return nil
}

// choosing reports whether this node takes part in a round that carries out an operator's
// choice. Checksums are not compared meanwhile, or the copies that are about to be replaced
// could outvote the chosen one.
func (a *Auditor) choosing() bool {
	if r, ok := a.digester.current(); ok {
		return r.plan.Keep != ""
	}
	d, ok := a.digester.newest()
	return ok && d.plan.Keep != "" && d.plan.Round != a.decided.Load()
}

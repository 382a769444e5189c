package audit

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/trivetdb/trivet/node/internal/peer"
)

// replacementTime is how long the leader waits for a released voter to come back before it
// releases the next one anyway.
const replacementTime = 5 * time.Minute

var errNotLeader = errors.New("this node does not lead")

// releases is what a leader remembers of the diverged members that it removes.
type releases struct {
	busy atomic.Bool // a release is in progress, and owns the fields below

	compacted string    // the member for which the last snapshot was taken
	voters    int       // before the last voter was released
	until     time.Time // when the leader stops waiting for its replacement
}

// release removes a diverged member, so that it can discard its data. Raft keeps the quorum
// through a removal, which it would not if two voters discarded their data on their own.
func (a *Auditor) release(ctx context.Context, id string) error {
	r := &a.releases
	if !a.leads() {
		return errNotLeader
	}
	if r.busy.Swap(true) {
		return errors.New("the leader is taking a snapshot for a replacement")
	}
	defer r.busy.Store(false)
	if err := a.mayRelease(id); err != nil {
		return err
	}
	// The new member must get the state as it is now. An older snapshot and the log may
	// lead to another state, and the member would diverge again.
	if r.compacted != id {
		if err := a.cfg.Replica.Compact(); err != nil {
			return fmt.Errorf("the leader cannot take a snapshot: %w", err)
		}
		r.compacted = id
		if err := a.mayRelease(id); err != nil { // that may have taken minutes
			return err
		}
	}
	if voters := a.peers(isVoter); hasMember(voters, id) {
		r.voters, r.until = len(voters)+1, time.Now().Add(replacementTime)
	}
	if err := a.cfg.Cluster.Remove(ctx, id); err != nil {
		return err
	}
	a.cfg.Log.Warn("removed a member whose replica has diverged; it joins again with a fresh copy", "peer", id)
	return nil
}

// mayRelease returns why a member has to wait. The leader's copy is the source of the fresh
// one, so it must be beyond doubt. Voters go one at a time, to keep as many logs as possible.
func (a *Auditor) mayRelease(id string) error {
	r, voters := &a.releases, a.peers(isVoter)
	switch {
	case a.Diverged() || a.disputed.Load():
		return errOwnCopy
	case !a.isPresentCopy(&a.verified):
		a.planner.vouching.Store(true)
		return errors.New("the leader has not compared its own copy yet")
	case !hasMember(voters, id):
		return nil
	case len(voters)+1 < r.voters && time.Now().Before(r.until), len(voters) < len(a.peers(nil)):
		return errors.New("another member is being replaced or added")
	}
	return nil
}

func hasMember(members []peer.Member, id string) bool {
	return slices.ContainsFunc(members, func(m peer.Member) bool { return m.ID == id })
}

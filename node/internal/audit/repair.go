package audit

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/trivetdb/trivet/node/internal/peer"
	"github.com/trivetdb/trivet/node/internal/task"
)

// quarantineDamaged is quarantine for a node that has started without its state. It needs no verdict, since each
// start finds the damage again.
func (a *Auditor) quarantineDamaged(damage error) {
	a.damaged = true
	a.cfg.Replica.Quarantine(true)
	task.Signal(a.convicted)
	a.cfg.Log.Error("this node's data is damaged; it keeps its vote and its log, but serves no clients until it has a fresh copy", "err", damage)
}

// repair asks the leader for a snapshot. The node restarts when that has arrived, which may be long after the call.
func (a *Auditor) repair(ctx context.Context) {
	leader := a.cfg.Cluster.Leader()
	leaders := a.peers(func(m peer.Member) bool { return m.ID == leader })
	why := "no node with sound data leads"
	for _, r := range a.poll(ctx, releaseTime, leaders, same(request{Repair: new(a.cfg.Store.SnapshotIndex())})) {
		if r.Done {
			return
		}
		why = r.Refusal
	}
	if ctx.Err() == nil && a.due("repair") {
		a.cfg.Log.Warn("this node's data is damaged, and it has no fresh copy yet", "why", cmp.Or(why, "the leader is still sending it, or is of an older version"))
	}
}

// reseed sends a damaged member a snapshot that reaches at least as far as its own did.
func (a *Auditor) reseed(id string, least uint64) error {
	if a.disputed.Load() {
		return errOwnCopy
	}
	if err := a.cfg.Replica.Reseed(id, least); err != nil {
		return fmt.Errorf("the leader cannot send a snapshot: %w", err)
	}
	return nil
}

var errOwnCopy = errors.New("the leader's own copy may have diverged; see trivet status")

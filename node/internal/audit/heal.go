package audit

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/node/internal/task"
)

// A verdict says that this node has diverged. It is stored as JSON, so that a restart does not
// lift the quarantine.
type verdict struct {
	Reason string    `json:"reason"`
	Time   time.Time `json:"time"`
	// NotBefore delays the replacement of a node that was replaced a short time ago.
	NotBefore time.Time `json:"not_before,omitzero"`
	// Saved is set once the evidence was written, or that has failed. A later process has
	// another state in memory, and must not overwrite it.
	Saved bool `json:"saved,omitempty"`
	// Alone means that this node knows no other voter to ask for its removal. It is replaced like a lost disk,
	// and keeps what it has committed as a backup.
	Alone bool `json:"alone,omitempty"`

	recorded bool // the store has it
	released bool // the cluster has removed this node
	finished bool // the restart was asked for
}

const (
	// healPause is the least time between two replacements of one node. If a bug makes each
	// fresh copy diverge again, the node then spends most of its time as a quarantined voter,
	// where it still counts for the quorum.
	healPause = 5 * time.Minute
	// releaseTime is how long a node waits for the leader's answer before it asks again.
	releaseTime = 10 * time.Second
	// yieldTime limits one attempt to transfer the leadership.
	yieldTime = 5 * time.Second
)

// convict quarantines this node. Chosen means that an operator decided it.
func (a *Auditor) convict(reason string, chosen bool) {
	v := &verdict{Reason: reason, Time: time.Now().UTC()}
	if last := a.cfg.Store.Evidence(); !chosen && time.Since(last).Abs() < healPause {
		v.NotBefore = last.Add(healPause).UTC()
	}
	a.quarantine(v)
}

func (a *Auditor) quarantine(v *verdict) {
	a.verdict, a.onSpan, a.onDigest = v, nil, nil
	a.diverged.Store(true)
	a.cfg.Replica.Quarantine(true)
	a.disputed.Store(false)
	a.digester.reset()
	task.Signal(a.convicted)
	a.cfg.Log.Error("this node's replica has diverged; it stops serving clients, and gets a fresh copy", "why", v.Reason)
}

// avoidLeading gives up the leadership whenever this node has it while quarantined. It runs
// beside heal, because writes wait for it and saving the evidence can take minutes.
func (a *Auditor) avoidLeading(ctx context.Context) {
	for task.Wait(ctx, a.convicted) == nil {
		for last := ""; a.quarantined() && ctx.Err() == nil; task.Sleep(ctx, retryPause) {
			if !a.leads() {
				continue
			}
			attempt, cancel := context.WithTimeout(ctx, yieldTime)
			if err := a.cfg.Cluster.Yield(attempt); err != nil && err.Error() != last {
				last = err.Error()
				a.cfg.Log.Warn("this node's data is damaged or has diverged, and it cannot transfer leadership yet; trying again", "err", err)
			}
			cancel()
		}
	}
}

// heal takes a quarantined node as far towards its replacement as it can. It is called once a
// period, and each of its steps can be repeated after a crash.
func (a *Auditor) heal(ctx context.Context) {
	v := a.verdict
	if v.finished {
		return
	}
	// A verdict that cannot be stored, on a full disk for instance, must not prevent the
	// replacement. If the node restarts without it, its first digest finds the difference.
	a.record()
	if !v.Saved {
		a.saveEvidence(ctx)
		a.record()
	}
	if err := a.leave(ctx); err != nil {
		if ctx.Err() == nil && a.due("heal") {
			a.cfg.Log.Warn("this node has diverged, and cannot be replaced yet; trying again", "err", err)
		}
		return
	}
	v.finished = true
	a.cfg.Replica.Restart(fmt.Errorf("the replica has diverged, and is replaced by a fresh copy: %s", v.Reason))
}

func (a *Auditor) record() {
	v := a.verdict
	if v.recorded {
		return
	}
	text, err := json.Marshal(v)
	if err == nil {
		err = a.cfg.Store.SetVerdict(text)
	}
	if v.recorded = err == nil; err != nil && a.due("record") {
		a.cfg.Log.Error("cannot record that this node has diverged; check its disk", "err", err)
	}
}

// saveEvidence writes the state from memory. The files on disk may not show the damage.
func (a *Auditor) saveEvidence(ctx context.Context) {
	var state *fsm.Frozen
	a.cfg.Replica.Locked(func(s *fsm.State) { state = s.Freeze() })
	text, err := json.Marshal(a.verdict)
	if state != nil {
		defer state.Release()
	}
	if state != nil && err == nil {
		err = a.cfg.Store.SaveEvidence(ctx, text, state)
	}
	if ctx.Err() != nil {
		return
	}
	if err != nil {
		a.cfg.Log.Error("cannot save the diverged state as evidence; continuing without", "err", err)
	}
	a.verdict.Saved, a.verdict.recorded = true, false
	a.noteEvidence()
}

// leave has the leader remove this node, and then marks the data for discarding.
func (a *Auditor) leave(ctx context.Context) error {
	v := a.verdict
	if wait := time.Until(v.NotBefore); wait > 0 && wait <= healPause {
		return fmt.Errorf("it was replaced a short time ago, and waits another %v", wait.Round(time.Second))
	}
	if !v.released && !v.Alone {
		// All members are asked, since a node that was already removed knows no leader.
		why := errors.New("no leader answers")
		for _, r := range a.poll(ctx, releaseTime, a.peers(nil), same(request{Release: true})) {
			v.released = v.released || r.Done
			if r.Refusal != "" && r.Refusal != errNotLeader.Error() {
				why = errors.New(r.Refusal)
			}
		}
		if !v.released {
			return why
		}
	}
	if v.Alone {
		if err := a.cfg.Store.MarkForked(); err != nil {
			return err
		}
	}
	return a.cfg.Store.Discard()
}

// checkEvidence notices that an operator has deleted the evidence, and deletes it if the node
// needs the disk space.
func (a *Auditor) checkEvidence() {
	if a.evidence.Load() == 0 {
		return
	}
	switch dropped, err := a.cfg.Store.DropEvidenceIfFull(); {
	case err != nil && a.due("evidence"):
		a.cfg.Log.Error("cannot delete the diverged data in evidence/; delete it from the data directory yourself", "err", err)
	case dropped:
		a.cfg.Log.Warn("the disk is full; deleted the diverged data in evidence/")
	}
	a.noteEvidence()
}

func (a *Auditor) noteEvidence() {
	var seconds int64
	if at := a.cfg.Store.Evidence(); !at.IsZero() {
		seconds = at.Unix()
	}
	a.evidence.Store(seconds)
}

package replica

import (
	"crypto/sha256"
	"encoding/hex"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/node/internal/cold"
	"github.com/trivetdb/trivet/node/internal/pressure"
	"github.com/trivetdb/trivet/resp"
)

// This file has what others may know about the state. The methods that take no lock can be called
// while a long entry is applied.

// Level returns the cluster's level.
func (r *Replica) Level() uint64 { return r.machine.Level() }

// Applied returns the index of the last entry that the state holds.
func (r *Replica) Applied() uint64 { return r.machine.applied.load() }

// Applying reports whether an entry is being applied, and advances.
func (r *Replica) Applying() bool {
	_, ok := r.machine.activity.advancing()
	return ok
}

// Restoring reports whether a snapshot is being loaded.
func (r *Replica) Restoring() bool { return r.machine.restoring.Load() }

// Refused reports whether Raft refused the last proposal although this node leads.
func (r *Replica) Refused() bool { return r.sequencer.refused.Load() }

// Now returns the cluster's time as this node would stamp it, in Unix milliseconds.
func (r *Replica) Now() int64 { return r.cfg.Clock.ClusterTime(r.LogTime()) }

// LogTime is Now as entries and reads carry it; see fsm.State.LogTime.
func (r *Replica) LogTime() int64 { return r.machine.stampTime() }

// Counters count what a Replica has done since Open.
type Counters struct {
	Entries uint64 // applied
	Batches uint64 // proposed
	Resent  uint64 // times that a batch was sent again
}

// Counters returns the current counts.
func (r *Replica) Counters() Counters {
	return Counters{r.machine.entries.Load(), r.proposer.batches.Load(), r.proposer.resent.Load()}
}

// View calls f with the state, which f must neither change nor keep.
func (r *Replica) View(f func(*fsm.State)) { r.machine.view(f) }

// Settings returns the cluster's settings.
func (r *Replica) Settings() (settings *fsm.Settings) {
	r.View(func(s *fsm.State) { settings = s.Settings() })
	return settings
}

// Locked calls f with exclusive access to the state, unless that cannot be used any more.
func (r *Replica) Locked(f func(*fsm.State)) {
	m := r.machine
	m.mu.Lock()
	defer m.mu.Unlock()
	if !m.broken {
		f(m.state)
	}
}

// Peek answers a read from the state as it is, however far behind. It is for the node's own
// reads, so subscribers are not told of its key misses.
func (r *Replica) Peek(q fsm.Request) (resp.Value, error) {
	q.Notices = new([]fsm.Message)
	return r.machine.read(&q)
}

// Search is fsm.Search on the state as it is, however far behind.
func (r *Replica) Search(db, cursor int) (found []fsm.FoundKey, next int, err error) {
	m := r.machine
	m.mu.RLockLong()
	defer m.mu.RUnlockLong()
	if m.broken {
		return nil, 0, errBroken
	}
	return fsm.Search(m.state, db, cursor)
}

// Freeze returns a view of the state that later entries do not change. The caller must release it.
func (r *Replica) Freeze() (*fsm.Frozen, error) { return r.machine.freeze() }

// ColdStats returns the figures of this node's cold data.
func (r *Replica) ColdStats() cold.Stats { return r.machine.cold.Stats() }

// Digest returns the index of the state and a digest of its encoding. Entries wait only while the
// state is frozen, not while it is encoded.
func (r *Replica) Digest() (index uint64, digest string, err error) {
	frozen, err := r.Freeze()
	if err != nil {
		return 0, "", err
	}
	sum := sha256.New()
	if err := r.cfg.Views.Stream(pressure.Digest, sum, frozen.Encode, frozen.Release); err != nil {
		return 0, "", err
	}
	return frozen.Index(), hex.EncodeToString(sum.Sum(nil)), nil
}

// Halt ends the use of the state: nothing more is applied or read, and Events.Fail gets err.
func (r *Replica) Halt(err error) { r.machine.Fail(err) }

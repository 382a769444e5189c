package replica

import (
	"errors"
	"fmt"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/node/internal/consensus"
)

// Reseed sends a member whose state is damaged a snapshot at an index or later, on the leader. It is no error
// if one is on its way already.
func (r *Replica) Reseed(id string, least uint64) error {
	if r.dir.SnapshotIndex() < least {
		if err := r.Snapshot(); err != nil {
			return err
		}
	}
	if err := r.group.SendSnapshot(id); !errors.Is(err, consensus.ErrInstalling) {
		return err
	}
	return nil
}

// Replay returns the state that the data directory's whole log leads to, which the caller must release. It
// runs in place of Open, and needs the same fields of cfg as Recover.
func Replay(cfg Config) (*fsm.Frozen, error) {
	dir := cfg.Consensus.Dir
	scratch := newScratch(cfg, func(error) {})
	if err := consensus.Replay(dir, scratch); err != nil {
		if why := dir.Cold().Err(); why != nil {
			return nil, fmt.Errorf("%w: %w", ErrColdLoad, why)
		}
		return nil, err
	}
	return scratch.freeze()
}

// newScratch returns a machine that serves nobody. Of cfg it needs Consensus.Dir, SkipEntries, Memory, Views and KeyFilter.
func newScratch(cfg Config, onFail func(error)) *machine {
	dir := cfg.Consensus.Dir
	return newMachine(machineConfig{
		events: noEvents{onFail}, inProgress: dir.Applying(), skip: cfg.SkipEntries, cold: dir.Cold(), memory: cfg.Memory, views: cfg.Views,
		filter: cfg.KeyFilter,
	})
}

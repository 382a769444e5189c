package replica

import (
	"context"
	"fmt"
	"slices"
)

// Skipped returns the indexes of the entries that the state leaves out; see Config.SkipEntries.
func (r *Replica) Skipped() []uint64 {
	if skipped := r.machine.skipped.Load(); skipped != nil {
		return *skipped
	}
	return nil
}

// compareSkipped compares which entries this node and the leader have skipped. If only one of them
// has applied an entry their states differ for ever, so this node stops.
func (r *Replica) compareSkipped(ctx context.Context) {
	leader, ok := r.group.OtherLeader()
	if !ok {
		return
	}
	theirs, err := r.cfg.Consensus.Peers.Status(ctx, leader)
	if err != nil {
		return
	}
	both, own := min(r.Applied(), theirs.Applied), r.Skipped()
	for _, index := range slices.Concat(own, theirs.Skipped) {
		here, there := slices.Contains(own, index), slices.Contains(theirs.Skipped, index)
		if here != there && index <= both {
			r.cfg.Events.Fail(fmt.Errorf("log entry %d: %s, and the leader %s: their states differ; start ALL nodes with the same --skip-entry, "+
				"and empty the data directory of each node that has applied the entry, so that it joins as a new member", index, did("this node", here), did(theirs.Name, there)))
			return
		}
	}
}

func did(name string, skipped bool) string {
	if skipped {
		return name + " has skipped it"
	}
	return name + " has applied it"
}

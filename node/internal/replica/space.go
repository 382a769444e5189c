package replica

import (
	"context"
	"errors"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/node/internal/backend"
)

// PublishDiskFull has the leader record in the log whether the cluster is out of disk space, so that
// all nodes refuse the same requests. It is called regularly, and so needs no retry.
func (r *Replica) PublishDiskFull(ctx context.Context, full bool) {
	if _, published := r.Settings().Get(fsm.DiskFull); published == full || !fsm.FeatureShortages.On(r.Level()) {
		return
	}
	value := fsm.Unset
	if full {
		value = "yes"
	}
	ctx, cancel := context.WithTimeout(ctx, r.cfg.Timing.Hold)
	defer cancel()
	if _, err := r.Do(ctx, "SETTINGS|SET", fsm.DiskFull, value); err != nil && !errors.Is(err, backend.ErrFull) {
		r.log.Warn("cannot replicate whether the disks are full; trying again", "err", err)
	}
}

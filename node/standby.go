package node

import (
	"context"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/acl"
	"github.com/trivetdb/trivet/node/internal/replica"
	"github.com/trivetdb/trivet/node/internal/task"
)

// A standbyFlag applies --standby-of, and tracks what has become of it. A cluster becomes a standby a moment after
// its creation, and only if it has never had a key, so clients must not write before that. That it is empty
// would not be enough, since queues often are.
type standbyFlag struct {
	primary string // "" without the flag
	users   acl.Import
	policy  importPolicy
	replica *replica.Replica
	log     *slog.Logger
	settled atomic.Bool
}

// apply asks the cluster to follow, once. It does not wait until this node leads, which could be months later.
func (f *standbyFlag) apply(ctx context.Context) {
	if f.primary == "" {
		return
	}
	for !f.ask(ctx) {
		if task.Sleep(ctx, 100*time.Millisecond) != nil {
			return
		}
	}
	if addr := f.replica.Link().Addr; f.ignored() != "" {
		f.log.Error("--standby-of is ignored, because the cluster has been used; to replace its data, run: trivet import --follow --replace", "primary", f.primary)
	} else if addr != "" && addr != f.primary {
		f.log.Warn("--standby-of is ignored, because the cluster follows another address; to change that, run: trivet import --follow", "flag", f.primary, "primary", addr)
	}
}

// ask reports whether this node's state has the cluster's answer.
func (f *standbyFlag) ask(ctx context.Context) bool {
	if !f.replica.Current() || !fsm.FeatureReplication.On(f.replica.Level()) {
		return false
	}
	if !f.pending() {
		return true
	}
	_, err := f.replica.Do(ctx, "LINK|FOLLOW", f.primary, "", "", "", fsm.FollowIfNew+f.policy.suffix(f.policy.grant(f.users)))
	if err == nil {
		_, err = f.replica.CatchUp(ctx, false)
	}
	return err == nil
}

// pending reports whether the cluster is about to become a standby.
func (f *standbyFlag) pending() bool {
	if f.primary == "" || f.settled.Load() {
		return false
	}
	if f.replica.Link().Session == 0 && !f.replica.Used() {
		return true
	}
	f.settled.Store(true)
	return false
}

// ignored returns the primary if the cluster does not follow it because it was in use, or "".
func (f *standbyFlag) ignored() string {
	if f.primary == "" || f.pending() || !f.replica.Current() || f.replica.Link().Session > 0 {
		return ""
	}
	return f.primary
}

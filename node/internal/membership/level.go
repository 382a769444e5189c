package membership

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/trivetdb/trivet/fsm"
)

// ClaimedLevel is the highest level that this node claims to know. The operator may hold it down,
// but not below the cluster's level, which is never lowered.
func (m *Membership) ClaimedLevel() uint64 {
	return max(min(m.cfg.MaxLevel, m.cfg.NewestLevel), m.cfg.Replica.Level())
}

// raiseLevel has the leader raise the cluster's level once every member claims a higher one; see
// fsm.NewestLevel. All members have to answer, since a silent one may be of an older version. An
// older node that another leader adds while the entry is in flight stops at that entry.
func (m *Membership) raiseLevel(ctx context.Context) {
	level, next := m.cfg.Replica.Level(), m.ClaimedLevel()
	if m.cfg.MaxLevel < level && !m.holdWarned {
		m.holdWarned = true
		m.cfg.Log.Warn("max-level is below the cluster's level, which is never lowered, so it has no effect; set it before an upgrade",
			"max_level", m.cfg.MaxLevel, "level", level)
	}
	if next <= level || !m.cfg.Group.Leads() {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, m.cfg.WriteTimeout)
	defer cancel()
	members := m.cfg.Group.Members()
	answers := m.cfg.Peers.Survey(ctx, members)
	for _, member := range members {
		if member.ID != m.cfg.Self.ID {
			next = min(next, answers[member.ID].NewestLevel) // 0 if it is silent
		}
	}
	if next <= level || m.admitting.LockContext(ctx) != nil {
		return
	}
	defer m.admitting.Unlock()
	if !slices.Equal(members, m.cfg.Group.Members()) { // a node was added meanwhile, at the old level
		return
	}
	if fsm.FeatureWorkLimits.On(next) { // so that the first request at that level has its limit
		m.proposeMemory(ctx)
	}
	if err := m.cfg.Replica.RaiseLevel(ctx, next); err != nil {
		m.cfg.Log.Warn("cannot raise the cluster's level yet; trying again", "level", next, "err", err)
		return
	}
	m.cfg.Log.Info("raised the cluster's level", "level", next)
}

// checkLevel refuses, on the leader, a node that does not know the cluster's level. Versions
// without levels claim 0. The caller holds admitting.
func (m *Membership) checkLevel(name string, claimed uint64) error {
	if _, ok := m.cfg.Group.Established(); !ok {
		return errors.New("the leader has just been elected, and is not ready yet")
	}
	if level := m.cfg.Replica.Level(); claimed < level {
		return fmt.Errorf("the cluster's level is %d, and %s knows levels up to %d only: upgrade it, to version %s or another that knows level %d",
			level, name, claimed, m.cfg.Self.Version, level)
	}
	return nil
}

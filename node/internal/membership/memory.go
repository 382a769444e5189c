package membership

import (
	"context"
	"strconv"

	"github.com/trivetdb/trivet/fsm"
)

// publishMemory has the leader keep the setting fsm.NodeMemory at the memory of the smallest member.
// Every member has to be able to apply every request, so that is what limits a request's memory.
// The setting goes up only if the leader has heard from all members.
func (m *Membership) publishMemory(ctx context.Context) {
	if m.cfg.Group.Leads() && fsm.FeatureWorkLimits.On(m.cfg.Replica.Level()) {
		m.proposeMemory(ctx)
	}
}

// proposeMemory changes the setting if it is out of date.
func (m *Membership) proposeMemory(ctx context.Context) {
	least, all := m.cfg.Memory, true
	for _, member := range m.cfg.Group.Members() {
		if member.ID == m.cfg.Self.ID {
			continue
		}
		if status, _ := m.cfg.Peers.Last(member.ID); status.Memory > 0 {
			least = min(least, status.Memory)
		} else {
			all = false
		}
	}
	published := m.cfg.Replica.Settings().Int(fsm.NodeMemory, 0)
	if least == published || !all && published > 0 && least > published {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, m.cfg.WriteTimeout)
	defer cancel()
	if _, err := m.cfg.Replica.Do(ctx, "SETTINGS|SET", fsm.NodeMemory, strconv.FormatInt(least, 10)); err != nil {
		m.cfg.Log.Warn("cannot replicate the smallest node's memory size, which sets the memory limits; trying again", "err", err)
	}
}

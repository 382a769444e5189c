package replica

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strconv"
	"time"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/node/internal/backend"
	"github.com/trivetdb/trivet/node/internal/tick"
)

const (
	grantPeriod = 200 * time.Millisecond
	// freshStatus is for how long a member's last answer counts. The leader asks each second.
	freshStatus = 3 * time.Second
)

// DiskLimit returns the limit of the state's allowance up to which this node's disk can follow, or 0 if it does not
// know yet. Half of the slack is left for what the allowance does not count.
func (r *Replica) DiskLimit() int64 {
	b := r.snapshots.budget
	room, known := b.estimate()
	if !known {
		return 0
	}
	return cmp.Or(r.Summary().allowance.spent+max(room-b.slack()/2, 0), 1)
}

// A grantor keeps the state's allowance for writes to the disk at what the leader and a majority can take.
type grantor struct {
	*Replica
	granted int64 // what was left after the members were last asked
	room    int64 // the least that this node could take since then
}

// run works for one term of the leader.
func (g *grantor) run(ctx context.Context) {
	defer g.machine.lowAllowance.Store(0)
	timer := time.NewTimer(tick.Until(grantPeriod))
	defer timer.Stop()
	for {
		select {
		case <-timer.C:
			timer.Reset(tick.Until(grantPeriod))
		case <-g.machine.allowanceLow:
		case <-ctx.Done():
			return
		}
		if fsm.FeatureDiskAllowance.On(g.Level()) {
			g.renew(ctx)
		}
	}
}

// renew makes a grant if what is left is off by more than an eighth, which is rare while there is much space.
func (g *grantor) renew(ctx context.Context) {
	now, kept := g.Summary().allowance, max(g.snapshots.budget.slack()/8, 1)
	room := g.snapshots.budget.room.Load()
	ask := now.holds && (now.left <= g.granted/2 || now.left < 8*kept || room > 2*max(g.room, kept))
	if ask || room < g.room {
		g.room = room
	}
	left, cold, known := g.survey(ctx, now.spent, ask)
	if !known {
		return
	}
	early := !cold && (now.early || !now.made)
	// It takes a second or two to refuse producers, and they must not use up the headroom meanwhile.
	if _, full := g.Settings().Get(fsm.DiskFull); cold && !full {
		left = max(left-g.snapshots.budget.headroom(), min(left, kept))
	}
	if off := max(left-now.left, now.left-left); !now.made || early != now.early || off > max(left, kept)/8 {
		ctx, cancel := context.WithTimeout(ctx, g.cfg.Timing.Hold)
		defer cancel()
		words := []string{strconv.FormatInt(now.spent+left, 10), strconv.FormatInt(kept, 10)}
		if early {
			words = append(words, "EARLY")
		}
		_, err := g.Do(ctx, "SETTINGS|DISK", words...)
		if err != nil && !errors.Is(err, backend.ErrFull) && g.group.Leads() {
			g.log.Warn("cannot replicate how much disk space is free; trying again", "err", err)
		}
		now.left, ask = left, true
	}
	if ask || g.granted == 0 {
		g.granted = now.left
	}
	g.machine.lowAllowance.Store(min(g.granted, now.left) / 2)
}

// survey returns how much the leader and a majority can take after so much was spent, and whether any voter has
// cold data. Unless it is to ask them, it goes by their last answers. A minority with less space falls behind.
func (g *grantor) survey(ctx context.Context, spent int64, ask bool) (left int64, cold, known bool) {
	members, peers := g.group.Members(), g.cfg.Consensus.Peers
	if ask {
		peers.Survey(ctx, members)
	}
	own := g.DiskLimit()
	voters, rooms := 0, []int64{own - spent}
	cold = g.machine.footprint().Cold > 0
	for _, m := range members {
		if !m.Voter {
			continue
		}
		voters++
		if s, at := peers.Last(m.ID); m.ID != g.group.ID() && s.DiskLimit != 0 && time.Since(at) < freshStatus {
			rooms, cold = append(rooms, s.DiskLimit-spent), cold || s.Cold > 0
		}
	}
	slices.Sort(rooms)
	return max(min(own-spent, rooms[max(len(rooms)-1-voters/2, 0)]), 0), cold, own != 0
}

package replica

import (
	"cmp"
	"context"
	"strconv"
	"time"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/node/internal/consensus/lead"
	"github.com/trivetdb/trivet/node/internal/tick"
)

// expiryPeriod is how often the leader looks for keys and jobs that are due.
const expiryPeriod = 50 * time.Millisecond

// lead does the leader's work for one term, until ctx ends.
func (r *Replica) lead(ctx context.Context) {
	term, ok := r.openTerm(ctx)
	if !ok {
		return
	}
	r.log.Info("leading", "term", term)
	silent := silenceWatch{Replica: r}
	tick.Every(ctx.Done(), expiryPeriod, func() {
		silent.check(ctx, expiryPeriod)
		r.expire(ctx)
		r.setTimeBack(ctx)
	})
}

// openTerm commits the first entry of the term. Only then does this node know all that was
// committed before.
func (r *Replica) openTerm(ctx context.Context) (term uint64, ok bool) {
	for ctx.Err() == nil && r.group.Leads() {
		_, _, _ = r.sequencer.submit(ctx, nil) // Established tells whether it worked
		if term, ok := r.group.Established(); ok {
			return term, true
		}
		lead.Retry(ctx)
	}
	return 0, false
}

// expire proposes an entry if a key or a job is due, and then one after the other for as long as
// they leave a backlog. Clients' batches share these entries, so a write waits for one of them at
// most. What becomes due meanwhile is no backlog: it waits for the next tick, or a steady trickle of
// deadlines would keep the disks busy.
func (r *Replica) expire(ctx context.Context) {
	for by := r.Now(); r.group.Leads() && r.dueBy(by); by = r.cfg.Clock.ClusterTime(r.machine.time.Load()) {
		ctx, cancel := context.WithTimeout(ctx, time.Second)
		_, _, err := r.sequencer.submit(ctx, nil)
		if cancel(); err != nil {
			return // the next tick tries again
		}
	}
}

// dueBy reports whether the state has a deadline at that time or before.
func (r *Replica) dueBy(t int64) (due bool) {
	r.View(func(s *fsm.State) {
		at, ok := s.NextDue()
		due = ok && at <= t
	})
	return due
}

// RaiseLevel raises the cluster's level. The settings that the level brings go with it, so that no client finds the cluster without them.
func (r *Replica) RaiseLevel(ctx context.Context, level uint64) error {
	g := r.settingsAt(level)
	g.Add(fsm.Lookup("TX|LEVEL"), [][]byte{nil, strconv.AppendUint(nil, level, 10)}, nil)
	_, _, err := r.Write(ctx, 0, g)
	return err
}

// proposeSettings has the leader put its configuration into the log if the state has another, so that all nodes use the same.
// It needs a majority for each setting, or one stray file could have keys evicted after a failover.
func (r *Replica) proposeSettings(ctx context.Context) {
	if !r.group.Leads() {
		return
	}
	g := r.settingsAt(r.machine.Level())
	if g.Len() == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, r.cfg.Timing.Hold)
	defer cancel()
	if _, _, err := r.Write(ctx, 0, g); err != nil {
		r.log.Warn("cannot replicate the configured settings yet; trying again", "err", err)
	}
}

// settingsAt returns a group that gives the state this node's settings for a level. It is empty if the state has them.
func (r *Replica) settingsAt(level uint64) *fsm.Group {
	var present *fsm.Settings
	r.View(func(s *fsm.State) { present = s.Settings() })
	pairs := r.cfg.Settings.Updates(present, level, r.cfg.Agreed)
	if layouts, _ := present.Get(fsm.KeyLayouts); fsm.FeatureKeyLayouts.On(level) && layouts != r.cfg.KeyLayouts {
		pairs = append(pairs, []byte(fsm.KeyLayouts), []byte(cmp.Or(r.cfg.KeyLayouts, fsm.Unset)))
	}
	g := new(fsm.Group)
	if pairs != nil {
		g.Add(fsm.Lookup("SETTINGS|SET"), append([][]byte{nil}, pairs...), nil)
	}
	return g
}

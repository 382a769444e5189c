package replica

import (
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

// RaiseLevel raises the cluster's level. The layouts of keys go with it, so that limits and eviction never lack them.
func (r *Replica) RaiseLevel(ctx context.Context, level uint64) error {
	var g fsm.Group
	if fsm.FeatureKeyLayouts.On(level) && r.cfg.KeyLayouts != "" {
		g.Add(fsm.Lookup("SETTINGS|SET"), [][]byte{nil, []byte(fsm.KeyLayouts), []byte(r.cfg.KeyLayouts)}, nil)
	}
	g.Add(fsm.Lookup("TX|LEVEL"), [][]byte{nil, strconv.AppendUint(nil, level, 10)}, nil)
	_, _, err := r.Write(ctx, 0, &g)
	return err
}

// proposeFlags has the leader put its limits into the log if the state has others, so
// that all nodes refuse the same commands. A limit from CONFIG SET takes precedence.
func (r *Replica) proposeFlags(ctx context.Context) {
	if r.group.Leads() {
		r.proposeFlag(ctx, fsm.MemoryFlag, strconv.FormatUint(r.cfg.MaxMemory, 10), "0")
		if r.machine.Level() >= fsm.SettingLevel(fsm.QueueLimits, "") {
			r.proposeFlag(ctx, fsm.QueueLimitsFlag, r.cfg.QueueLimits, "")
		}
		if fsm.FeatureKeyLayouts.On(r.machine.Level()) {
			r.proposeFlag(ctx, fsm.KeyLayouts, r.cfg.KeyLayouts, "")
		}
	}
}

func (r *Replica) proposeFlag(ctx context.Context, setting, own, none string) {
	replicated := none
	r.View(func(s *fsm.State) {
		if v, ok := s.Settings().Get(setting); ok {
			replicated = v
		}
	})
	if own == replicated {
		return
	}
	if own == none {
		own = fsm.Unset
	}
	ctx, cancel := context.WithTimeout(ctx, r.cfg.Timing.Hold)
	defer cancel()
	if _, err := r.Do(ctx, "SETTINGS|SET", setting, own); err != nil {
		r.log.Warn("cannot replicate a limit yet; trying again", "setting", setting, "err", err)
	}
}

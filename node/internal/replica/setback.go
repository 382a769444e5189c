package replica

import (
	"context"
	"strconv"
	"time"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/node/internal/clock"
)

// A TimeStatus says how the cluster's time compares with the voters' clocks.
type TimeStatus struct {
	Ahead    time.Duration // of the clocks of a majority; 0 if it is not, or if that is not known
	LastStep time.Duration // by which it was last set back; 0 if it never was
	Since    time.Duration // that step
}

// TimeStatus does not wait for the entry that is being applied.
func (r *Replica) TimeStatus() TimeStatus {
	ahead, _ := r.cfg.Clock.Ahead(r.machine.time.Load())
	status := TimeStatus{Ahead: millis(ahead)}
	if b := r.machine.setback.Load(); b != nil {
		status.LastStep, status.Since = millis(b.Last), millis(r.LogTime()-b.At)
	}
	return status
}

// publishSetback tells the clock how far the state's time is behind the log's. The caller holds mu.
func (m *machine) publishSetback() {
	b := m.state.Setback()
	if known := m.setback.Load(); m.clock == nil || b.Total == 0 || known != nil && *known == b {
		return
	}
	m.clock.SetBack(b.Total)
	m.setback.Store(new(b))
}

// millis converts milliseconds. It stops at the longest duration, of 292 years.
func millis(ms int64) time.Duration { return time.UnixMilli(ms).Sub(time.UnixMilli(0)) }

// setTimeBack has the leader return the cluster's time to the clocks of a majority, if it is far ahead of them.
func (r *Replica) setTimeBack(ctx context.Context) {
	ahead, total := r.cfg.Clock.Ahead(r.machine.time.Load())
	if millis(ahead) <= clock.MaxAhead || !fsm.FeatureTimeResets.On(r.Level()) {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, r.cfg.Timing.Hold)
	defer cancel()
	done, err := r.Do(ctx, "TX|SETBACK", strconv.FormatInt(total, 10), strconv.FormatInt(ahead, 10))
	if err == nil && done.Int == 1 { // or else the next tick tries again
		r.log.Warn("set the cluster's time back, since it was ahead of the clocks of a majority; "+
			"keys and delayed jobs that were given a long duration meanwhile are late by as much", "by", millis(ahead))
	}
}

package replica

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

	"github.com/trivetdb/trivet/node/internal/consensus/lead"
	"github.com/trivetdb/trivet/node/internal/peer"
)

const (
	// delayPeriod is how often a node checks whether a long entry holds it up.
	delayPeriod = 200 * time.Millisecond
	// delayLingers is how long a delay counts as recent. Other nodes' reports, and the measured lag,
	// may be that old.
	delayLingers = 2 * time.Second
	// maxStatusAge is how long another node's status counts.
	maxStatusAge = 3 * time.Second
	// maxBacklog is how many entries may be waiting on a node that has caught up.
	maxBacklog = 64
)

// A delay records when a long entry last held up this node's clients. Their timeouts start only
// after that: they wait as they would for a busy Redis.
type delay struct{ last atomic.Pointer[time.Time] }

func (d *delay) observe() { d.last.Store(new(time.Now())) }

// start returns the time from which a timeout runs, for a wait that began at a time.
func (d *delay) start(began time.Time) time.Time {
	if last := d.last.Load(); last != nil && last.After(began) {
		return *last
	}
	return began
}

// recent reports whether there is a delay, or was one a moment ago.
func (d *delay) recent() bool {
	last := d.last.Load()
	return last != nil && time.Since(*last) < delayLingers
}

// Busy returns how long this node has been applying its current entry, or 0 unless that is a
// LongEntry that advances.
func (r *Replica) Busy() time.Duration {
	if d, _ := r.machine.activity.advancing(); d >= LongEntry {
		return d
	}
	return 0
}

// Delayed reports whether a long entry, here or on a node that this one depends on, holds up
// clients or has just done so.
func (r *Replica) Delayed() bool {
	d, _ := r.machine.activity.advancing()
	return d >= delayPeriod/2 || r.delay.recent()
}

// A delayWatcher feeds a Replica's delay.
type delayWatcher struct {
	*Replica
	logged    uint64    // the applied index at the last log line
	catchUpBy time.Time // until then a backlog is due to the last long entry
}

// check runs once per delayPeriod. Nothing counts as a delay while nobody leads, so a node that is
// cut off refuses its clients as soon as it otherwise would.
func (w *delayWatcher) check(context.Context) {
	if applied := w.Applied(); w.Busy() > 0 && applied != w.logged {
		w.logged = applied
		w.log.Warn("a log entry is taking long; clients wait until it ends, and its commands are logged then", "after_index", applied)
	}
	own := w.busyHere()
	if to, _ := w.leaders.Current(); to != (lead.Leader{}) && (own || w.busyElsewhere(to)) {
		w.delay.observe()
	}
}

// busyHere reports whether this node is in a long entry, or applies what has piled up behind one.
// It gets as much time for that as the entry took.
func (w *delayWatcher) busyHere() bool {
	if d, _ := w.machine.activity.advancing(); d >= delayPeriod/2 {
		if by := time.Now().Add(d); by.After(w.catchUpBy) {
			w.catchUpBy = by
		}
		return true
	}
	return time.Now().Before(w.catchUpBy) && w.group.LastIndex() > w.Applied()+maxBacklog
}

// busyElsewhere reports whether the leader is delayed or, on the leader, whether a voter is in a
// long entry. A voter that replays its log stores no new entries meanwhile.
func (w *delayWatcher) busyElsewhere(to lead.Leader) bool {
	status := func(id string) peer.Status {
		if s, at := w.cfg.Consensus.Peers.Last(id); time.Since(at) < maxStatusAge {
			return s
		}
		return peer.Status{}
	}
	if string(to.ID) != w.group.ID() {
		return status(string(to.ID)).Delayed
	}
	return slices.ContainsFunc(w.group.Members(), func(m peer.Member) bool { return m.Voter && status(m.ID).BusyMillis > 0 })
}

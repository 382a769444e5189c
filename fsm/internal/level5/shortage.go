package level5

import (
	"github.com/trivetdb/trivet/fsm/internal/level"
	"github.com/trivetdb/trivet/fsm/internal/limits"
	"github.com/trivetdb/trivet/fsm/spec"
)

// In a shortage, producers get nothing, and the others share the reserve.

const (
	// startupBytes is how much the data may grow before a job is taken, so that workers can register.
	startupBytes = 1 << 20
	// maxStart is how much one of a connection's first requests may store. A short script can store any amount.
	maxStart = 32 << 10
	// heldJobs is how many jobs the workers that were running before a shortage are assumed to hold.
	heldJobs = 1000
)

// A Shortage is a limits.Shortage under these rules. Its Queued is the debt of loan.go.
type Shortage limits.Shortage

// A request has just run.
type request struct {
	*limits.Activity
	worker, borrows, starts bool
}

func (s *Shortage) common() *limits.Shortage { return (*limits.Shortage)(s) }

func (s *Shortage) draining() bool { return s.TakenAt != 0 }

// Update is limits.Shortage.Update.
func (s *Shortage) Update(g limits.Gauges, now int64) {
	was := s.common().Active()
	s.common().Update(g)
	switch {
	case !s.common().Active():
		s.Returns = 0
	case was:
	case s.draining() && now-s.TakenAt <= limits.RecentTake:
		s.Returns = heldJobs
	default:
		s.TakenAt = 0
	}
}

// TurnsAway reports whether a command that is not part of a transaction is refused without running it.
// Strict is limits.Activity.Strict.
func (s *Shortage) TurnsAway(c *spec.Row, args [][]byte, p limits.Permit, strict bool) bool {
	switch {
	case p.Reserve || p.Worker && strict && limits.Enqueues(c) || !limits.Produces(c, args):
		return false
	case !p.Worker:
		return true
	}
	return limits.Enqueues(c) && s.Returns == 0
}

// Judge returns a rejection if the request that has just run must be rolled back, else nil.
func (s *Shortage) Judge(g limits.Gauges, activity *limits.Activity, p limits.Permit, now int64) (why any) {
	a := &request{activity, p.Worker, p.Reserve, p.Starts}
	borrowed, fansOut := false, s.fansOut(a)
	if !a.borrows && a.Growth(g, limits.DiskSpace) > maxStart {
		a.starts = false
	}
	if a.Stores {
		eighths, ok := s.share(a)
		if borrowed = !ok && s.lends(g, a); !ok && !borrowed {
			return limits.Rejection{Reply: s.common().Refusal(g)}
		}
		for i, base := range s.Base {
			if r := limits.Resource(i); base != 0 && !a.fits(g, r, base, eighths) {
				return r.Rejection(g)
			}
		}
	} else if base := s.Base[limits.PinnedMemory]; base != 0 && a.Writes && !a.fits(g, limits.PinnedMemory, base, a.pinShare()) {
		return limits.PinnedMemory.Rejection(g)
	}
	if a.Taken > 0 {
		s.TakenAt = now
	}
	switch {
	case fansOut:
		return nil
	case a.Moves():
		s.Returns += int64(a.Taken - a.Queued)
	case !borrowed:
		s.Returns += int64(a.Taken - a.Queued - a.Filed)
	}
	if g.Has(level.WaitingPushes) {
		s.Queued += a.owes(g)
	}
	return nil
}

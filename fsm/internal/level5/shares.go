package level5

import "github.com/trivetdb/trivet/fsm/internal/limits"

// The shares of the headroom, in eighths. A request is accepted until the data have grown by its share. What would lose a
// job gets more than what would lose a result, so results cannot crowd it out.
const (
	startupShare = 0 // stands for startupBytes
	// loanShare is the most that the debt may be, and firstLoanShare the same for a connection's first requests; see loan.go.
	loanShare      = 2
	firstLoanShare = 3
	resultShare    = 4
	// Only workers get beyond takeShare.
	takeShare = 5
	// finishShare is for workers' results, and for requests that take or finish jobs, which lose nothing if they are refused.
	finishShare = 7
	wholeShare  = 8
	// level4JobShare is for all jobs and registry entries at level 4, where moves get all.
	level4JobShare = 6
)

// share returns how much of the headroom a request may use. It reports false for a producer, who gets that only as a loan.
func (s *Shortage) share(a *request) (eighths int64, ok bool) {
	moves, jobs, notes := int64(finishShare), int64(wholeShare), int64(takeShare)
	switch {
	case !a.Strict:
		moves, jobs, notes = wholeShare, level4JobShare, level4JobShare
	case a.worker || a.borrows:
		notes = jobs
	}
	added := int64(a.Queued + a.Filed)
	switch {
	case a.Moves():
		return moves, true
	case s.fansOut(a):
		return takeShare, true
	case added > 0:
		return jobs, a.worker && added <= s.Returns+int64(a.Taken)
	case a.Noted > 0 && s.draining():
		return notes, true
	case a.Noted > 0 && a.Payload: // a worker that starts may register its name, but has no job to record
		return jobs, false
	case a.Strict && (a.worker || a.borrows):
		return finishShare, true
	case a.starts:
		return takeShare, true
	case s.draining():
		return resultShare, true
	}
	return startupShare, true
}

// fansOut reports whether a worker adds more jobs than were taken. Up to takeShare that is no loan, so a job that
// enqueues several neither waits nor leaves a debt for the next retry.
func (s *Shortage) fansOut(a *request) bool {
	return a.Strict && a.worker && !a.borrows && !a.Moves() && int64(a.Queued+a.Filed) > s.Returns+int64(a.Taken)
}

// pinShare returns the share of a request that stores nothing, and yet pins more memory. Refusing a lease, a pending
// entry or a deadline loses nothing.
func (a *request) pinShare() int64 {
	if a.Pins {
		return takeShare
	}
	return wholeShare
}

func part(room, eighths int64) int64 { return room / 4 * eighths / 2 }

// fits reports whether a request has stayed within its share. One request may cross the line, so
// that small and large ones are refused alike after it.
func (a *request) fits(g limits.Gauges, r limits.Resource, base, eighths int64) bool {
	room, before, after := r.Reserve(g, base), a.Before[r], g.Used(r)
	line := part(room, eighths)
	if eighths == startupShare {
		line = min(startupBytes, room/4)
	}
	most := min(2*line, room)
	switch {
	case a.Strict && a.starts && a.borrows && eighths >= finishShare && after-before <= maxStart && !a.Moves():
		return after <= before || after-base <= limits.WithMargin(room)
	case a.Strict && eighths <= takeShare:
		most = min(most, part(room, takeShare))
	case a.Strict && eighths < wholeShare:
		most = room - room/16
	}
	return after <= before || before-base <= line && after-base <= most
}

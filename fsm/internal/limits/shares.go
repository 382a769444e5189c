package limits

import (
	"github.com/trivetdb/trivet/fsm/cost"
	"github.com/trivetdb/trivet/fsm/internal/level"
)

// The shares of the headroom, in eighths. A request is accepted until the data have grown by its share. What would lose a
// job gets more than what would lose a result, so results cannot crowd it out. Other numbers need a new level.
const (
	startupShare = 0 // stands for StartupBytes
	// loanShare is the most that the debt may be, and firstLoanShare the same for a connection's first requests; see loan.go.
	loanShare      = 2
	firstLoanShare = 3
	resultShare    = 4
	// Beyond takeShare blocking pops take turns, and beyond stopShare they stop. Only workers get beyond the first.
	takeShare = 5
	stopShare = 6
	// finishShare is for workers' results, and for requests that take or finish jobs, which lose nothing if they are refused.
	finishShare = 7
	wholeShare  = 8
	// level4JobShare is for all jobs and registry entries at level 4, where moves get all.
	level4JobShare = 6
)

// Loan returns by how much the clients on a worker's host may exceed the limit of a queue.
func Loan(limit int) int { return limit * loanShare / wholeShare }

// share returns how much of the headroom a request may use. It reports false for a producer, who gets that only as a loan.
func (s *Shortage) share(a *Activity, worker bool) (eighths int64, ok bool) {
	moves, jobs, notes := int64(finishShare), int64(wholeShare), int64(takeShare)
	switch {
	case !a.Strict:
		moves, jobs, notes = wholeShare, level4JobShare, level4JobShare
	case worker || a.Borrows:
		notes = jobs
	}
	added := int64(a.queued + a.filed)
	switch {
	case a.moves():
		return moves, true
	case s.fansOut(a, worker):
		return takeShare, true
	case added > 0:
		return jobs, worker && added <= s.Returns+int64(a.taken)
	case a.noted > 0 && s.draining():
		return notes, true
	case a.noted > 0 && a.payload: // a worker that starts may register its name, but has no job to record
		return jobs, false
	case a.Strict && (worker || a.Borrows):
		return finishShare, true
	case a.Starts:
		return takeShare, true
	case s.draining():
		return resultShare, true
	}
	return startupShare, true
}

// fansOut reports whether a worker adds more jobs than were taken. Up to takeShare that is no loan, so a job that
// enqueues several neither waits nor leaves a debt for the next retry.
func (s *Shortage) fansOut(a *Activity, worker bool) bool {
	return a.Strict && worker && !a.Borrows && !a.moves() && int64(a.queued+a.filed) > s.Returns+int64(a.taken)
}

// room returns the headroom that the shares divide. Strict is Activity.Strict.
func (r Resource) room(g Gauges, base int64, strict bool) int64 {
	headroom := r.Headroom(g, base)
	if limit := int64(g.PinnedLimit()); strict && r == PinnedMemory {
		headroom -= min(base, Overshoot(limit)) - limit
		headroom = min(headroom, max(int64(PinnedCeiling(int(limit)))-base, headroom/4)) // after the restore of a full backup
	}
	return headroom
}

// withReserve adds the space for jobs whose write has timed out, and that reconnect to store their error and retry.
func withReserve(room int64) int64 { return room + room/32 }

func part(room, eighths int64) int64 { return room / 4 * eighths / 2 }

// fits reports whether a request has stayed within its share. One request may cross the line, so
// that small and large ones are refused alike after it.
func (r Resource) fits(g Gauges, a *Activity, base, eighths int64) bool {
	room, before, after := r.room(g, base, a.Strict), a.before[r], g.Used(r)
	line := part(room, eighths)
	if eighths == startupShare {
		line = min(StartupBytes, room/4)
	}
	most := min(2*line, room)
	switch {
	case a.Strict && a.Starts && a.Borrows && eighths >= finishShare && after-before <= maxStart && !a.moves():
		return after <= before || after-base <= withReserve(room)
	case a.Strict && eighths <= takeShare:
		most = min(most, part(room, takeShare))
	case a.Strict && eighths < wholeShare:
		most = room - room/16
	}
	return after <= before || before-base <= line && after-base <= most
}

// A Hold says how close a full cluster is to refusing workers. Sessions act on that, and the state does not. The zero value holds nothing back.
type Hold struct {
	Excess   int64 // bytes beyond the line at which workers should get fewer jobs
	Stops    bool  // workers should get no job at all
	Crammed  bool  // the same, if jobs that workers have added count too
	Indebted bool  // pushes have taken all the space that workers have freed, and should wait before they borrow
	DiskFull bool
	// DiskGrown is by how many bytes the data have grown since then, and DiskLeft how many more workers' results may take.
	DiskGrown, DiskLeft int64
	InTransit           int64 // Transit.Bytes
	// FullPops are the sizes of pops that have to wait for others to be confirmed, in any cluster.
	FullPops cost.ClassSet
	// PendingPops is cost.AnySize while unconfirmed pops take some of the memory for a request.
	PendingPops cost.ClassSet
}

// Hold returns the present Hold.
func (s *Shortage) Hold(g Gauges) (h Hold) {
	for i, base := range s.Base {
		if r := Resource(i); base != 0 && g.Has(level.PinnedGrowth) {
			room, grown := r.room(g, base, true), g.Used(r)-base
			h.Excess += max(grown-part(room, takeShare), 0)
			h.Crammed = h.Crammed || grown > part(room, stopShare)
			var returned int64 // by workers that were stopped. Only pops can free that.
			if r == DiskSpace {
				returned = max(s.debt-part(room, firstLoanShare), 0)
			}
			h.Stops, h.Indebted = h.Stops || grown-returned > part(room, stopShare), s.debt >= 0
			if r == DiskSpace {
				h.DiskFull, h.DiskGrown, h.DiskLeft = true, grown, part(room, finishShare)-grown
			}
		}
	}
	return h
}

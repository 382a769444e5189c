package limits

import "github.com/trivetdb/trivet/fsm/internal/level"

// The shares of the headroom, in eighths. A request is accepted until the data have grown by its share. What would lose a
// job gets more than what would lose a result, so results cannot crowd it out. Other numbers need a new level.
const (
	startupShare = 0 // stands for StartupBytes
	resultShare  = 4
	// takeShare is where blocking pops begin to wait. Only workers get beyond it, to finish the jobs that they hold.
	takeShare       = 5
	heldResultShare = 6
	// moveShare is for requests that take or finish jobs. Their jobs stay where they are if they are refused.
	moveShare  = 7
	wholeShare = 8
	// level4JobShare is for all jobs and registry entries at level 4, where moves get all.
	level4JobShare = 6
)

// share returns how much of the headroom a request may use. It reports false for a producer, who gets that only as a loan.
func (s *Shortage) share(a *Activity, worker bool) (eighths int64, ok bool) {
	moves, jobs, notes := int64(moveShare), int64(wholeShare), int64(takeShare)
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
	case added > 0:
		return jobs, worker && added <= s.Returns+int64(a.taken)
	case a.noted > 0 && s.draining():
		return notes, true
	case a.noted > 0 && a.payload: // a worker that starts may register its name, but has no job to record
		return jobs, false
	case a.Strict && (worker || a.Borrows):
		return heldResultShare, true
	case a.Starts:
		return takeShare, true
	case s.draining():
		return resultShare, true
	}
	return startupShare, true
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
	case a.Strict && eighths <= takeShare:
		most = min(most, part(room, takeShare))
	case a.Strict && eighths < wholeShare:
		most = room - room/16
	}
	return after <= before || before-base <= line && after-base <= most
}

// HoldsJobs reports whether so much of the headroom is used that workers should get no more jobs, since there might be no
// space for their results. Sessions act on that, and the state does not.
func (s *Shortage) HoldsJobs(g Gauges) bool {
	for i, base := range s.Base {
		if r := Resource(i); base != 0 && g.Has(level.PinnedGrowth) && g.Used(r)-base > part(r.room(g, base, true), takeShare) {
			return true
		}
	}
	return false
}

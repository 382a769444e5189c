package limits

import (
	"github.com/trivetdb/trivet/fsm/cost"
	"github.com/trivetdb/trivet/fsm/internal/errs"
	"github.com/trivetdb/trivet/fsm/internal/level"
	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/fsm/value"
	"github.com/trivetdb/trivet/resp"
)

// A shortage is a full disk, or memory at its automatic limit. Only workers can end it, and they
// have to write to do so: they register, lock jobs, move them and store results. So a request is
// judged by its effect instead of by its commands, and rolled back if it is refused. Producers get
// nothing. The others share a fixed headroom above the size at which the shortage began.

// The replies to a write for which there is no disk space, and no memory.
var (
	ErrDiskFull = spec.ErrorID("disk-full").Reply() // before level 5
	ErrReserved = spec.ErrorID("disk-full+").Reply()
	ErrPinned   = spec.ErrorID("pinned-memory").Reply()
)

// These numbers decide what is refused, so changing one needs a new level.
const (
	// StartupBytes is how much the data may grow before a job is taken, so that workers can register.
	StartupBytes = 1 << 20
	// maxStart is how much one of a connection's first requests may store. A short script can store any amount.
	maxStart = 32 << 10
	// minDiskHeadroom is the headroom on a full disk, unless an eighth of the data is more.
	minDiskHeadroom = 64 << 20
	// RecentTake is how many milliseconds before a shortage a blocking pop still shows that workers are
	// running. They may still have to record the jobs that they hold, or put them back.
	RecentTake = 10 * 60 * 1000
	// heldJobs is how many jobs such workers are assumed to hold.
	heldJobs = 1000
)

// A Resource is something that the cluster can run out of.
type Resource int

// The resources, in the order of the encoding.
const (
	DiskSpace Resource = iota
	PinnedMemory
	resourceCount
)

// Gauges tell how much of the resources is in use.
type Gauges interface {
	Short(r Resource) bool
	Used(r Resource) int64 // bytes
	PinnedLimit() int      // bytes
	Has(f *level.Feature) bool
}

// refusal returns the reply to what a shortage of the resource refuses.
func (r Resource) refusal(g Gauges) resp.Value {
	switch {
	case r == DiskSpace && g.Has(level.NamedLimits):
		return ErrReserved
	case r == DiskSpace:
		return ErrDiskFull
	case g.Has(level.NamedLimits):
		return ErrPinned
	}
	return errs.OOM
}

// Headroom returns how far the use of a resource may rise above base.
func (r Resource) Headroom(g Gauges, base int64) int64 {
	if r == DiskSpace {
		return max(base/8, minDiskHeadroom)
	}
	return int64(g.PinnedLimit()) / 4
}

// usage has a number of bytes for each resource.
type usage [resourceCount]int64

// Shortage is the replicated state of the rule.
type Shortage struct {
	Base usage // what was used when the resource ran out; 0 if it has not
	// takenAt is when a job was last taken, in milliseconds since 1970. Outside a shortage only
	// blocking pops set it. During one it is 0 until workers have shown up.
	takenAt int64
	Returns int64 // how many jobs workers may put back
	debt    int64 // see loan.go
}

// Active reports whether any resource is short.
func (s *Shortage) Active() bool { return s.Base != usage{} }

func (s *Shortage) draining() bool { return s.takenAt != 0 }

// A Rejection is why a request was rolled back during a shortage.
type Rejection struct{ Reply resp.Value }

// Refusal returns the error for the first resource that is short.
func (s *Shortage) Refusal(g Gauges) resp.Value {
	for i, base := range s.Base {
		if base != 0 {
			return Resource(i).refusal(g)
		}
	}
	return resp.Nil
}

// Overshoot returns how far the request that reaches the pinned limit may go. What it takes beyond the limit comes out of the headroom.
func Overshoot(limit int64) int64 { return limit + limit/32 }

// PinnedCeiling returns how much a restore or a primary may pin, given the limit for producers. It is more than
// the headroom allows, since a cluster also takes back the pops that it could not deliver.
func PinnedCeiling(limit int) int {
	return limit / int(cost.PinnedShare) * int(cost.PinnedShare+cost.HeadroomShare+cost.RequestShare)
}

// StopsStandby returns the error for the first resource of which a standby has used more than a primary of its
// size can. Until then it has to follow, since only the primary's workers can free anything.
func (s *Shortage) StopsStandby(g Gauges) resp.Value {
	switch disk := s.Base[DiskSpace]; {
	case disk != 0 && g.Used(DiskSpace)-disk > withReserve(DiskSpace.Headroom(g, disk)):
		return DiskSpace.refusal(g)
	case s.Base[PinnedMemory] != 0 && g.Used(PinnedMemory) > int64(PinnedCeiling(g.PinnedLimit())):
		return PinnedMemory.refusal(g)
	}
	return resp.Nil
}

// Rejection returns why a request is rolled back for lack of the resource.
func (r Resource) Rejection(g Gauges) Rejection { return Rejection{r.refusal(g)} }

// Encode writes a shortage that is not zero, for a state at a level.
func (s *Shortage) Encode(e *value.Encoder, at uint64) {
	for _, base := range s.Base {
		e.Uvarint(uint64(base))
	}
	e.Uvarint(uint64(s.takenAt))
	e.Uvarint(uint64(s.Returns))
	if level.WaitingPushes.On(at) {
		e.Fixed64(uint64(s.debt))
	}
}

// Decode reads what Encode wrote, for a state at a level and a time.
func (s *Shortage) Decode(d *value.Decoder, at uint64, now int64) {
	const most = 1 << 60 // so that sums cannot overflow
	wrong := *s != Shortage{} || !level.Shortages.On(at)
	number := func() int64 {
		n := d.Uvarint()
		wrong = wrong || n > most
		return int64(n)
	}
	for i := range s.Base {
		s.Base[i] = number()
	}
	s.takenAt = int64(d.Uvarint())
	s.Returns = number()
	if level.WaitingPushes.On(at) {
		s.debt = int64(d.Fixed64())
	}
	if wrong || s.debt > most || s.debt < -most || *s == (Shortage{}) || s.takenAt < 0 || s.takenAt > now {
		d.Fail("invalid record of a shortage")
	}
}

// Update begins or ends a shortage. It runs once per entry, so that requests pay nothing
// while there is none.
func (s *Shortage) Update(g Gauges, now int64) {
	was := s.Active()
	for i := range resourceCount {
		if !g.Short(i) {
			s.Base[i] = 0
		} else if s.Base[i] == 0 {
			s.Base[i] = max(g.Used(i), 1)
		}
	}
	switch {
	case !s.Active():
		s.Returns, s.debt = 0, 0
	case was:
	case s.draining() && now-s.takenAt <= RecentTake:
		s.Returns = heldJobs
	default:
		s.takenAt = 0
	}
}

// TurnsAway reports whether a command that is not part of a transaction is refused
// without running it.
func (s *Shortage) TurnsAway(c *spec.Row, args [][]byte, worker bool) bool {
	switch {
	case !Produces(c, args):
		return false
	case !worker:
		return true
	}
	return Enqueues(c) && s.Returns == 0
}

// Begin starts to record what a request does. Single says that it is a single command that may
// store data.
func (s *Shortage) Begin(g Gauges, single bool) Activity {
	a := Activity{payload: single}
	for r := range resourceCount {
		a.before[r] = g.Used(r)
	}
	return a
}

// Judge returns a rejection if the request that has just run must be rolled back, else nil.
func (s *Shortage) Judge(g Gauges, a *Activity, worker bool, now int64) (why any) {
	borrowed, fansOut := false, s.fansOut(a, worker)
	if a.Starts && !a.Borrows && g.Used(DiskSpace)-a.before[DiskSpace] > maxStart {
		a.Starts = false
	}
	if a.stores {
		eighths, ok := s.share(a, worker)
		if borrowed = !ok && s.lends(g, a, worker); !ok && !borrowed {
			return Rejection{s.Refusal(g)}
		}
		for i, base := range s.Base {
			if r := Resource(i); base != 0 && !r.fits(g, a, base, eighths) {
				return r.Rejection(g)
			}
		}
	} else if base := s.Base[PinnedMemory]; base != 0 && a.pins > 0 && !PinnedMemory.fits(g, a, base, a.pins) {
		return PinnedMemory.Rejection(g)
	}
	if a.taken > 0 {
		s.Taken(now)
	}
	switch {
	case fansOut:
		return nil
	case a.moves():
		s.Returns += int64(a.taken - a.queued)
	case !borrowed:
		s.Returns += int64(a.taken - a.queued - a.filed)
	}
	if g.Has(level.WaitingPushes) {
		s.debt += a.owes(g)
	}
	return nil
}

// Taken records that a job was taken.
func (s *Shortage) Taken(now int64) { s.takenAt = now }

// Rewind notes that the time has gone back.
func (s *Shortage) Rewind(now int64) { s.takenAt = min(s.takenAt, now) }

package limits

import (
	"github.com/trivetdb/trivet/fsm/cost"
	"github.com/trivetdb/trivet/fsm/internal/errs"
	"github.com/trivetdb/trivet/fsm/internal/level"
	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/fsm/value"
	"github.com/trivetdb/trivet/resp"
)

// A shortage is a full disk, or memory at its automatic limit. Only workers can end it, and they have to write to do
// so. So there is a reserve above the size at which it began. A request's Permit says whether it may use that.

// The replies to a write for which there is no disk space, and no memory.
var (
	ErrDiskFull = spec.ErrorID("disk-full").Reply() // before level 5
	ErrReserved = spec.ErrorID("disk-full+").Reply()
	ErrPinned   = spec.ErrorID("pinned-memory").Reply()
)

// These numbers decide what is refused, so changing one needs a new level.
const (
	// minDiskHeadroom is the headroom on a full disk, unless an eighth of the data is more.
	minDiskHeadroom = 64 << 20
	// RecentTake is for how many milliseconds a client that has taken jobs is assumed to hold them.
	RecentTake = 10 * 60 * 1000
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

// Reserve returns what is left of the Headroom when a shortage begins at base.
func (r Resource) Reserve(g Gauges, base int64) int64 {
	headroom := r.Headroom(g, base)
	if limit := int64(g.PinnedLimit()); r == PinnedMemory && g.Has(level.PinnedGrowth) {
		headroom -= min(base, Overshoot(limit)) - limit
		headroom = min(headroom, max(int64(PinnedCeiling(int(limit)))-base, headroom/4)) // after the restore of a full backup
	}
	return headroom
}

// WithMargin returns the most that any level has let requests take of a reserve.
func WithMargin(reserve int64) int64 { return reserve + reserve/32 }

// usage has a number of bytes for each resource.
type usage [resourceCount]int64

// Shortage is replicated.
type Shortage struct {
	Base   usage // what was used when the resource ran out; 0 if it has not
	Queued int64 // bytes of the reserve that jobs have taken, and that workers have not freed yet

	// These are for package level5, and 0 at later levels.
	TakenAt int64 // when a job was last taken, in milliseconds since 1970
	Returns int64 // how many jobs workers may put back
}

// Active reports whether any resource is short.
func (s *Shortage) Active() bool { return s.Base != usage{} }

// A Rejection is why a request was rolled back during a shortage.
type Rejection struct {
	Reply resp.Value
	Jobs  int   // that it would have added; negative if it is refused for taking them
	Bytes int64 // likewise
}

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
	case disk != 0 && g.Used(DiskSpace)-disk > WithMargin(DiskSpace.Headroom(g, disk)):
		return DiskSpace.refusal(g)
	case s.Base[PinnedMemory] != 0 && g.Used(PinnedMemory) > int64(PinnedCeiling(g.PinnedLimit())):
		return PinnedMemory.refusal(g)
	}
	return resp.Nil
}

// Rejection returns why a request is rolled back for lack of the resource.
func (r Resource) Rejection(g Gauges) Rejection { return Rejection{Reply: r.refusal(g)} }

// Encode writes a shortage that is not zero, for a state at a level.
func (s *Shortage) Encode(e *value.Encoder, at uint64) {
	for _, base := range s.Base {
		e.Uvarint(uint64(base))
	}
	e.Uvarint(uint64(s.TakenAt))
	e.Uvarint(uint64(s.Returns))
	if level.WaitingPushes.On(at) {
		e.Fixed64(uint64(s.Queued))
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
	s.TakenAt = int64(d.Uvarint())
	s.Returns = number()
	if level.WaitingPushes.On(at) {
		s.Queued = int64(d.Fixed64())
	}
	if wrong || s.Queued > most || s.Queued < -most || *s == (Shortage{}) || s.TakenAt < 0 || s.TakenAt > now {
		d.Fail("invalid record of a shortage")
	}
}

// Update begins or ends a shortage. It runs once per entry, so that requests pay nothing
// while there is none.
func (s *Shortage) Update(g Gauges) {
	for i := range resourceCount {
		if !g.Short(i) {
			s.Base[i] = 0
		} else if s.Base[i] == 0 {
			s.Base[i] = max(g.Used(i), 1)
		}
	}
	if !s.Active() {
		s.Queued = 0
	}
}

// Rewind notes that the time has gone back.
func (s *Shortage) Rewind(now int64) { s.TakenAt = min(s.TakenAt, now) }

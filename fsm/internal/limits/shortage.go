package limits

import (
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

// ErrDiskFull is the reply to a write for which there is no disk space.
var ErrDiskFull = spec.ErrorID("disk-full").Reply()

// These numbers decide what is refused, so changing one needs a new level.
const (
	// StartupBytes is how much the data may grow before a job is taken, so that workers can register.
	StartupBytes = 1 << 20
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

// Gauges tell how much of the resources is in use.
type Gauges interface {
	Short(r Resource) bool
	Used(r Resource) int64 // bytes
	PinnedLimit() int      // bytes
}

// The resources, in the order of the encoding.
const (
	DiskSpace Resource = iota
	PinnedMemory
	resourceCount
)

// refusals are the replies to what a shortage of each resource refuses.
var refusals = [resourceCount]resp.Value{DiskSpace: ErrDiskFull, PinnedMemory: errs.OOM}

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
}

func (h *Shortage) Active() bool { return h.Base != usage{} }

func (h *Shortage) draining() bool { return h.takenAt != 0 }

// A Rejection is why a request was rolled back during a shortage.
type Rejection struct{ Reply resp.Value }

// Refusal returns the error for the first resource that is short.
func (h *Shortage) Refusal() resp.Value {
	for i, base := range h.Base {
		if base != 0 {
			return refusals[i]
		}
	}
	return resp.Nil
}

// share returns how many quarters of the headroom a request may use, 0 for StartupBytes. What
// would lose a job gets more than what would lose a result, so results cannot crowd it out. It
// reports false for a producer.
func (h *Shortage) share(e *Activity, worker bool) (quarters int64, ok bool) {
	added := int64(e.queued + e.filed)
	switch {
	case e.moves():
		return 4, true
	case added > 0:
		return 3, worker && added <= h.Returns+int64(e.taken)
	case e.noted > 0 && h.draining():
		return 3, true
	case e.noted > 0: // a worker that starts may register its name, but has no job to record
		return 0, !e.payload
	case h.draining():
		return 2, true
	}
	return 0, true
}

// fits reports whether a request has stayed within its share. One request may cross the line, so
// that small and large ones are refused alike after it.
func (r Resource) fits(g Gauges, base, before, quarters int64) bool {
	headroom, after := r.Headroom(g, base), g.Used(r)
	line := headroom / 4 * quarters
	if quarters == 0 {
		line = min(StartupBytes, headroom/4)
	}
	return after <= before || before-base <= line && after-base <= min(2*line, headroom)
}

// Encode writes a shortage that is not zero.
func (h *Shortage) Encode(e *value.Encoder) {
	for _, base := range h.Base {
		e.Uvarint(uint64(base))
	}
	e.Uvarint(uint64(h.takenAt))
	e.Uvarint(uint64(h.Returns))
}

// Decode reads what Encode wrote, for a state at a level and a time.
func (h *Shortage) Decode(d *value.Decoder, at uint64, now int64) {
	const most = 1 << 60 // so that sums cannot overflow
	wrong := *h != Shortage{} || !level.Shortages.On(at)
	number := func() int64 {
		n := d.Uvarint()
		wrong = wrong || n > most
		return int64(n)
	}
	for i := range h.Base {
		h.Base[i] = number()
	}
	h.takenAt = int64(d.Uvarint())
	h.Returns = number()
	if wrong || *h == (Shortage{}) || h.takenAt < 0 || h.takenAt > now {
		d.Fail("invalid record of a shortage")
	}
}

// Update begins or ends a shortage. It runs once per entry, so that requests pay nothing
// while there is none.
func (h *Shortage) Update(g Gauges, now int64) {
	was := h.Active()
	for i := range resourceCount {
		if !g.Short(i) {
			h.Base[i] = 0
		} else if h.Base[i] == 0 {
			h.Base[i] = max(g.Used(i), 1)
		}
	}
	switch {
	case !h.Active():
		h.Returns = 0
	case was:
	case h.draining() && now-h.takenAt <= RecentTake:
		h.Returns = heldJobs
	default:
		h.takenAt = 0
	}
}

// TurnsAway reports whether a command that is not part of a transaction is refused
// without running it.
func (h *Shortage) TurnsAway(c *spec.Row, args [][]byte, worker bool) bool {
	switch {
	case !Produces(c, args):
		return false
	case !worker:
		return true
	}
	return Enqueues(c) && h.Returns == 0
}

// Begin starts to record what a request does. Single says that it is a single command that may
// store data.
func (h *Shortage) Begin(g Gauges, single bool) Activity {
	e := Activity{payload: single}
	for i, base := range h.Base {
		if base != 0 {
			e.before[i] = g.Used(Resource(i))
		}
	}
	return e
}

// Judge returns a rejection if the request that has just run must be rolled back, else nil.
func (h *Shortage) Judge(g Gauges, e *Activity, worker bool, now int64) (why any) {
	if e.stores {
		quarters, ok := h.share(e, worker)
		if !ok {
			return Rejection{h.Refusal()}
		}
		for i, base := range h.Base {
			if r := Resource(i); base != 0 && !r.fits(g, base, e.before[i], quarters) {
				return Rejection{refusals[r]}
			}
		}
	}
	if e.taken > 0 {
		h.Taken(now)
	}
	if e.moves() {
		h.Returns += int64(e.taken - e.queued)
	} else {
		h.Returns += int64(e.taken - e.queued - e.filed)
	}
	return nil
}

// Taken records that a job was taken.
func (h *Shortage) Taken(now int64) { h.takenAt = now }

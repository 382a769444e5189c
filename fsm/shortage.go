package fsm

import (
	"github.com/trivetdb/trivet/fsm/internal/errs"
	"github.com/trivetdb/trivet/fsm/internal/level"
	"github.com/trivetdb/trivet/fsm/internal/settings"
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
	// startupBytes is how much the data may grow before a job is taken, so that workers can register.
	startupBytes = 1 << 20
	// minDiskHeadroom is the headroom on a full disk, unless an eighth of the data is more.
	minDiskHeadroom = 64 << 20
	// recentTake is how many milliseconds before a shortage a blocking pop still shows that workers are
	// running. They may still have to record the jobs that they hold, or put them back.
	recentTake = 10 * 60 * 1000
	// heldJobs is how many jobs such workers are assumed to hold.
	heldJobs = 1000
)

// A resource is something that the cluster can run out of.
type resource struct {
	short    func(*State) bool
	used     func(*State) int64
	headroom func(s *State, base int64) int64 // how far used may rise above base
	refusal  resp.Value
}

// The resources, in the order of the encoding.
const (
	diskSpace = iota
	pinnedMemory
	resourceCount
)

var resources = [resourceCount]resource{
	diskSpace: {
		short: func(s *State) bool { return settings.IsDiskFull(s.settings) },
		// Scripts have their own limit, and are cached even if their request is refused.
		used:     func(s *State) int64 { return s.Bytes() - int64(s.scripts.bytes) },
		headroom: func(_ *State, base int64) int64 { return max(base/8, minDiskHeadroom) },
		refusal:  ErrDiskFull,
	},
	pinnedMemory: {
		short:    (*State).crowded,
		used:     func(s *State) int64 { return int64(s.keys.Pinned()) },
		headroom: func(s *State, _ int64) int64 { return int64(s.pinnedLimit()) / 4 },
		refusal:  errs.OOM,
	},
}

// usage has a number of bytes for each resource.
type usage [resourceCount]int64

// shortage is the replicated state of the rule.
type shortage struct {
	base usage // what was used when the resource ran out; 0 if it has not
	// takenAt is when a job was last taken, in milliseconds since 1970. Outside a shortage only
	// blocking pops set it. During one it is 0 until workers have shown up.
	takenAt int64
	returns int64 // how many jobs workers may put back
}

func (h *shortage) active() bool { return h.base != usage{} }

func (h *shortage) draining() bool { return h.takenAt != 0 }

// checkResources begins or ends a shortage. It runs once per entry, so that requests pay nothing
// while there is none.
func (s *State) checkResources() {
	if !level.Shortages.On(s.level) {
		return
	}
	h := &s.shortage
	was := h.active()
	for i := range resources {
		if r := &resources[i]; !r.short(s) {
			h.base[i] = 0
		} else if h.base[i] == 0 {
			h.base[i] = max(r.used(s), 1)
		}
	}
	switch {
	case !h.active():
		h.returns = 0
	case was:
	case h.draining() && s.now-h.takenAt <= recentTake:
		h.returns = heldJobs
	default:
		h.takenAt = 0
	}
}

// noteTake records that a job was taken.
func (s *State) noteTake() {
	if level.Shortages.On(s.level) {
		s.shortage.takenAt = s.now
	}
}

// A rejection is why a request was rolled back during a shortage.
type rejection struct{ reply resp.Value }

// refusal returns the error for the first resource that is short.
func (h *shortage) refusal() resp.Value {
	for i, base := range h.base {
		if base != 0 {
			return resources[i].refusal
		}
	}
	return resp.Nil
}

// turnsAway reports whether the command in argv, which is not part of a transaction, is refused
// without running it.
func (s *State) turnsAway(tx *Tx, c *Command) bool {
	switch {
	case tx.skip || !Produces(c, s.argv):
		return false
	case !tx.worker:
		return true
	}
	return Enqueues(c) && s.shortage.returns == 0
}

// beginEffect starts to record what a request does. Single says that it is a single command that may
// store data.
func (s *State) beginEffect(tx *Tx, single bool) {
	tx.effect = effect{payload: single}
	for i, base := range s.shortage.base {
		if base != 0 {
			tx.effect.before[i] = resources[i].used(s)
		}
	}
}

// judge returns a rejection if the request that has just run must be rolled back, else nil.
func (s *State) judge(tx *Tx) (why any) {
	h, e := &s.shortage, &tx.effect
	if e.stores {
		quarters, ok := h.share(e, tx.worker)
		if !ok {
			return rejection{h.refusal()}
		}
		for i, base := range h.base {
			if r := &resources[i]; base != 0 && !r.fits(s, base, e.before[i], quarters) {
				return rejection{r.refusal}
			}
		}
	}
	if e.taken > 0 {
		s.noteTake()
	}
	if e.moves() {
		h.returns += int64(e.taken - e.queued)
	} else {
		h.returns += int64(e.taken - e.queued - e.filed)
	}
	return nil
}

// share returns how many quarters of the headroom a request may use, 0 for startupBytes. What
// would lose a job gets more than what would lose a result, so results cannot crowd it out. It
// reports false for a producer.
func (h *shortage) share(e *effect, worker bool) (quarters int64, ok bool) {
	added := int64(e.queued + e.filed)
	switch {
	case e.moves():
		return 4, true
	case added > 0:
		return 3, worker && added <= h.returns+int64(e.taken)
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
func (r *resource) fits(s *State, base, before, quarters int64) bool {
	headroom, after := r.headroom(s, base), r.used(s)
	line := headroom / 4 * quarters
	if quarters == 0 {
		line = min(startupBytes, headroom/4)
	}
	return after <= before || before-base <= line && after-base <= min(2*line, headroom)
}

func encodeShortage(e *value.Encoder, f *Frozen) {
	for _, base := range f.shortage.base {
		e.Uvarint(uint64(base))
	}
	e.Uvarint(uint64(f.shortage.takenAt))
	e.Uvarint(uint64(f.shortage.returns))
}

func decodeShortage(d *value.Decoder, s *State) {
	const most = 1 << 60 // so that sums cannot overflow
	h := &s.shortage
	wrong := *h != shortage{} || !level.Shortages.On(s.level)
	number := func() int64 {
		n := d.Uvarint()
		wrong = wrong || n > most
		return int64(n)
	}
	for i := range h.base {
		h.base[i] = number()
	}
	h.takenAt = int64(d.Uvarint())
	h.returns = number()
	if wrong || *h == (shortage{}) || h.takenAt < 0 || h.takenAt > s.now {
		d.Fail("invalid record of a shortage")
	}
}

package replica

import (
	"slices"

	"github.com/trivetdb/trivet/fsm"
)

// A Summary is the state in figures, as of the last applied entry.
type Summary struct {
	Bytes         int64  // see fsm.State.Bytes
	MaxMemory     uint64 // the limit on Bytes; 0 for none
	Expired       uint64 // see fsm.State.Expired
	ExpiredFields uint64 // see fsm.State.ExpiredFields
	Evicted       uint64 // see fsm.State.Evicted
	Overruns      uint64 // see fsm.State.Overruns
	PopsInTransit int    // see fsm.State.PopsInTransit
	Hold          fsm.Hold
	Footprint     fsm.Footprint
	Fullness      fsm.Fullness
	Link          fsm.Link
	Feed          fsm.Feed
	Settings      *fsm.Settings
	changes       uint64
	allowance     allowance
}

// An allowance is what fsm.State.Allowance and Grant return.
type allowance struct {
	spent, left int64
	holds       bool
	made, early bool
}

func summarize(s *fsm.State) Summary {
	sum := Summary{Bytes: s.Bytes(), MaxMemory: s.Settings().MaxMemory(), Expired: s.Expired(), Overruns: s.Overruns(), changes: s.Changes()}
	sum.Footprint, sum.ExpiredFields, sum.Hold, sum.PopsInTransit = s.Footprint(), s.ExpiredFields(), s.Hold(), s.PopsInTransit()
	sum.allowance.spent, sum.allowance.left, sum.allowance.holds = s.Allowance()
	sum.allowance.made, sum.allowance.early = s.Grant()
	sum.Link, sum.Feed, sum.Evicted, sum.Settings = s.Link(), s.Feed(), s.Evicted(), s.Settings()
	sum.Fullness = s.Fullness()
	return sum
}

// Summary does not wait for the entry that is being applied, so status and metrics never do.
func (r *Replica) Summary() Summary {
	m := r.machine
	m.summaryMu.Lock()
	defer m.summaryMu.Unlock()
	if m.summary.Settings == nil {
		m.summary.Settings = new(fsm.Settings) // nothing is applied yet
	}
	return m.summary
}

// Usage returns the databases that are in use. Like Summary, it does not wait.
func (r *Replica) Usage() []fsm.DatabaseUsage {
	m := r.machine
	m.summaryMu.Lock()
	defer m.summaryMu.Unlock()
	return slices.Clone(m.usage)
}

// KeyCount returns the number of keys in all databases.
func (r *Replica) KeyCount() (n int) {
	for _, db := range r.Usage() {
		n += db.Keys
	}
	return n
}

// Used reports whether the cluster may ever have had a key. Without writes, only SAVE and the audit take a snapshot.
func (r *Replica) Used() bool {
	return r.Summary().changes > 0 || r.snapshots.dir.NewestSnapshot().Index > 0
}

// NearlyFull reports whether the next writes may meet the pinned limit, or the end of the disks' allowance.
func (r *Replica) NearlyFull() bool {
	const lowAllowance = 16 << 20
	m := r.machine
	m.summaryMu.Lock()
	defer m.summaryMu.Unlock()
	f, a := &m.summary.Footprint, m.summary.allowance
	return f.PinnedLimit > 0 && f.Pinned >= f.PinnedLimit-f.PinnedLimit/64 || a.holds && a.left < lowAllowance
}

// Link returns the link to the cluster's primary.
func (r *Replica) Link() fsm.Link { return r.Summary().Link }

func (m *machine) footprint() fsm.Footprint {
	m.summaryMu.Lock()
	defer m.summaryMu.Unlock()
	return m.summary.Footprint
}

func (m *machine) inTransit() int64 {
	m.summaryMu.Lock()
	defer m.summaryMu.Unlock()
	return m.summary.Hold.InTransit
}

// Unsaved returns how many changes the newest snapshot lacks.
func (r *Replica) Unsaved() uint64 {
	changes := r.Summary().changes
	return changes - min(changes, r.machine.saved.Load())
}

package replica

import (
	"errors"
	"fmt"
	"io"
	"math"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/value"
	"github.com/trivetdb/trivet/node/internal/cold"
)

// ErrColdLoad is in the error of Open if a segment has failed. Opening the data directory again checks that segment.
var ErrColdLoad = errors.New("load the snapshot")

// Restore implements consensus.StateMachine. It is called at the start, and when the leader no
// longer has the entries that this node lacks.
func (m *machine) Restore(r io.Reader) error {
	m.restoring.Store(true)
	defer m.restoring.Store(false)
	if err := m.restore(r); err != nil {
		return err
	}
	m.blocked.WakeAll()
	return nil
}

// restore decodes the new state beside the old one, which serves reads meanwhile. If the old one takes much
// of the memory it is dropped first, and reads wait.
func (m *machine) restore(r io.Reader) error {
	const muchShare = 8
	m.mu.Lock()
	defer m.mu.Unlock()
	var mark cold.Mark
	if m.cold != nil {
		mark = m.cold.Seal()
	}
	drop := m.cold != nil && m.state.Footprint().Resident > m.memory/muchShare
	if drop {
		m.state = fsm.NewState()
		m.observer.Restored(m.state) // it may have a view of the old one
		m.governor.vacate()
	} else {
		m.mu.Unlock()
	}
	state, segments, err := m.decode(r)
	if !drop {
		m.mu.Lock()
	}
	if err != nil {
		if why := m.abandoned.Load(); why != nil && *why != errStopping {
			m.fail(*why)
		}
		m.broken = m.broken || drop // the process ends with this error
		return err
	}
	m.observe(state)
	m.state = state
	m.observer.Restored(state)
	m.saved.Store(0) // a restored state counts its changes from zero
	m.events.Missed()
	m.publishSettings()
	m.copyFacts()
	m.publishLink()
	m.publishRestoredUsers()
	m.applied.advance(state.Index())
	if m.cold != nil {
		m.cold.Retain(mark, segments)
		loaded := m.survey()
		loaded.twice = segments == nil && state.Footprint().Cold > 0
		m.surveyed(loaded)
	}
	return nil
}

// decode returns the state of a snapshot, and the segments that came with it.
func (m *machine) decode(r io.Reader) (state *fsm.State, segments []*value.Segment, err error) {
	manifest, r, err := cold.ReadManifest(r)
	if err == nil && manifest != nil {
		segments, err = m.cold.Claim(manifest)
	}
	if err == nil {
		governed := &governedReader{g: &m.governor, from: r}
		if m.applied.load() > 0 { // otherwise nobody else has memory to free
			governed.patience = patience
		}
		state, err = m.eviction().Decode(governed, segments)
	}
	if err != nil {
		return nil, nil, fmt.Errorf("restore snapshot: %w", err)
	}
	return state, segments, m.persistLevel(state)
}

func (m *machine) eviction() fsm.Eviction {
	if m.cold == nil {
		return fsm.Eviction{}
	}
	return fsm.Eviction{Store: m.cold, Memory: int(m.memory), Pin: m.cold.Pin, Tight: m.evictor.tight.Load, DiskRoom: m.diskRoom, Copied: m.governor.inEntry, Filter: m.filter}
}

// diskRoom is that of the disk's budget, as last measured.
func (m *machine) diskRoom() int {
	if m.reclaimer == nil || !m.reclaimer.budget.measured.Load() {
		return math.MaxInt
	}
	return int(m.reclaimer.budget.room.Load())
}

// Inspect checks an encoded state before it is restored through the log, and returns its level. From
// level 4 on, all nodes refuse alike what they cannot decode, so its checksum is enough.
func (r *Replica) Inspect(state io.ReadSeeker) (level uint64, err error) {
	defer r.machine.cold.PinAll()()
	room := max(r.cfg.Memory/2-r.Summary().Footprint.Pinned, 1)
	return r.machine.eviction().Inspect(state, !fsm.FeatureCheckedRestore.On(r.Level()), int(room))
}

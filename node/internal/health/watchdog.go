package health

import (
	"fmt"
	"sync"
	"time"

	"github.com/trivetdb/trivet/node/internal/consensus"
)

const (
	// A node that is behind and applies nothing is not ready after stallTimeout, and is restarted
	// after restartTimeout.
	stallTimeout   = 10 * time.Second
	restartTimeout = 30 * time.Second
	// hangTimeout is how long a write to the log may take, or Raft may refuse a leader's proposals,
	// before the node is not ready and another is to lead.
	hangTimeout = consensus.DiskTimeout
)

// troubles are how long each kind of trouble has lasted.
type troubles struct {
	stalled time.Duration // behind the leader, and nothing is applied
	refused time.Duration // leading, and Raft refuses proposals
	failing time.Duration // the log cannot be written
}

// A sample is one look at the node.
type sample struct {
	applied                            uint64
	behind, refused, failing, diskFull bool
}

// A watchdog times troubles. It counts only while the process runs, so that a process or machine
// that was suspended does not look stuck.
type watchdog struct {
	mu      sync.Mutex
	last    time.Time // of the last sample
	applied uint64    // in the last sample
	lasted  troubles
}

// observe takes in a sample. A node without disk space cannot make progress, and a restart would
// not help. Once there is space again it gets time to catch up.
func (w *watchdog) observe(s sample) {
	w.mu.Lock()
	defer w.mu.Unlock()
	now := time.Now()
	elapsed := min(now.Sub(w.last), 2*checkPeriod)
	count := func(d *time.Duration, continues bool) {
		if *d += elapsed; !continues {
			*d = 0
		}
	}
	count(&w.lasted.stalled, s.behind && s.applied == w.applied)
	count(&w.lasted.refused, s.refused)
	count(&w.lasted.failing, s.failing && !s.diskFull)
	if s.diskFull {
		w.lasted.stalled, w.lasted.refused = min(w.lasted.stalled, stallTimeout), min(w.lasted.refused, hangTimeout)
	}
	w.last, w.applied = now, s.applied
}

func (w *watchdog) troubles() troubles {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.lasted
}

// observeProgress feeds the watchdog. A long entry that advances, or a snapshot, is work and not
// a stall. A new leader takes no proposals while it works through such entries.
func (m *Monitor) observeProgress() {
	r, store := m.cfg.Replica, m.cfg.Store
	entries, known := m.Lag()
	sound := store.StateDamage() == nil // otherwise it applies and proposes nothing, and a restart would not help
	m.watchdog.observe(sample{
		applied:  r.Applied(),
		behind:   sound && known && entries > 0 && !r.Applying() && !r.Restoring() && !store.Snapshotting(),
		refused:  sound && m.cfg.Group.Leads() && r.Refused() && !r.Applying(),
		failing:  store.Fault() != nil,
		diskFull: m.cfg.Disk.Full(),
	})
}

// restartIfStuck asks for a new process, since whatever Raft or the disk hold on to ends only with
// this one.
func (m *Monitor) restartIfStuck() {
	switch t := m.watchdog.troubles(); {
	case t.stalled >= restartTimeout:
		entries, _ := m.Lag()
		m.cfg.Restart(fmt.Errorf("nothing was applied for %v, although the leader is %d entries ahead", t.stalled.Round(time.Second), entries))
	case t.refused >= restartTimeout:
		m.cfg.Restart(fmt.Errorf("raft has been rejecting proposals for %v", t.refused.Round(time.Second)))
	case t.failing >= restartTimeout:
		m.cfg.Restart(fmt.Errorf("the log could not be stored for %v: %w", t.failing.Round(time.Second), m.cfg.Store.Fault()))
	}
}

// Problem says why the node is unhealthy, or returns "".
func (m *Monitor) Problem() string {
	if err := m.cfg.Store.Fault(); err != nil && !m.cfg.Disk.Full() {
		return fmt.Sprintf("the log cannot be stored: %v", err)
	}
	switch busy, t := m.cfg.Store.Busy(), m.watchdog.troubles(); {
	case busy >= hangTimeout:
		return fmt.Sprintf("a disk write has been hanging for %v", busy.Round(time.Second))
	case t.refused >= hangTimeout:
		return fmt.Sprintf("raft has been rejecting proposals for %v", t.refused.Round(time.Second))
	case t.stalled >= stallTimeout:
		return fmt.Sprintf("nothing was applied for %v, although the leader is ahead", t.stalled.Round(time.Second))
	}
	return ""
}

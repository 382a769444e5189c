package health

import (
	"context"
	"time"
)

const (
	// MaxLag is how many entries a ready node may be behind.
	MaxLag = 1000
	// lagPeriod is how often the node asks the leader how far it is.
	lagPeriod = 500 * time.Millisecond
	// maxLagAge is how long an answer counts.
	maxLagAge = 3 * time.Second
)

// A lag is how many entries this node was behind the leader at a time.
type lag struct {
	entries uint64
	at      time.Time
}

func (m *Monitor) measureLag(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	if entries, err := m.cfg.Replica.Lag(ctx); err == nil {
		m.lag.Store(&lag{entries, time.Now()})
	}
	if m.CaughtUp() {
		m.inStep.Store(new(time.Now()))
	}
}

// CaughtUp reports whether this node is at most MaxLag entries behind the leader. A node that was
// stays so through a long entry, which the leader may finish sooner.
func (m *Monitor) CaughtUp() bool {
	if entries, known := m.Lag(); known && entries <= MaxLag {
		return true
	}
	at := m.inStep.Load()
	return at != nil && time.Since(*at) <= maxLagAge && m.cfg.Replica.Delayed()
}

// Lag returns how many entries this node was last behind the leader, and whether that is recent.
func (m *Monitor) Lag() (entries uint64, known bool) {
	l := m.lag.Load()
	if l == nil {
		return 0, false
	}
	return l.entries, time.Since(l.at) <= maxLagAge
}

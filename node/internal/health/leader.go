package health

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/trivetdb/trivet/node/internal/consensus"
)

// A leader whose log takes SlowSync to sync, on average, hands over to a node that needs at most
// slowShare of that. It does so at most once in slowPause, and retries a failure after slowRetry.
const (
	SlowSync  = 200 * time.Millisecond
	slowShare = 0.25
	slowPause = time.Minute
	slowRetry = 5 * time.Second
)

// checkLeader gives up the leadership if another node would do better. An unhealthy follower is
// only not ready, but an unhealthy leader holds up all writes.
func (m *Monitor) checkLeader(ctx context.Context) {
	if t := m.watchdog.troubles(); m.cfg.Store.Busy() >= hangTimeout || t.refused >= hangTimeout || t.stalled >= stallTimeout {
		m.resign(ctx)
	} else {
		m.handOverIfSlow(ctx)
	}
}

// resign gives up the leadership. If Raft hangs on the disk it does not even notice that another
// node leads, and the process has to be restarted.
func (m *Monitor) resign(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, hangTimeout)
	defer cancel()
	switch err := m.cfg.Group.Resign(ctx, m.Problem()); {
	case errors.Is(err, consensus.ErrSuperseded):
		m.cfg.Restart(fmt.Errorf("%w: %s", err, m.Problem()))
	case err != nil:
		m.cfg.Log.Warn("this node is unhealthy, and no other node has taken over yet; check the other nodes with trivet status", "why", m.Problem(), "err", err)
	}
}

// handOverIfSlow transfers the leadership to a node whose disk is much faster. Each write waits for
// the disks of the leader and of one follower.
func (m *Monitor) handOverIfSlow(ctx context.Context) {
	own := m.cfg.Disk.SyncTime()
	if !m.cfg.Disk.slow() || time.Now().Before(m.nextHandover) {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, transferTimeout)
	defer cancel()
	s, err := m.cfg.Group.Successor(ctx, "")
	if err != nil || s.Status.Sync > time.Duration(float64(own)*slowShare) {
		return
	}
	m.cfg.Log.Warn("this node's disk is slow; transferring leadership", "sync", own, "successor", s.ID, "its_sync", s.Status.Sync)
	if err := m.cfg.Group.Transfer(ctx, s.ID); err != nil {
		m.nextHandover = time.Now().Add(slowRetry)
		m.cfg.Log.Warn("cannot transfer leadership; trying again later", "err", err)
		return
	}
	m.nextHandover = time.Now().Add(slowPause)
}

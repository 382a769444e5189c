package consensus

import (
	"context"
	"errors"
	"reflect"
	"slices"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/trivetdb/trivet/node/internal/task"
	"github.com/trivetdb/trivet/node/internal/tick"
)

const (
	// pauseSleep is how long the node sleeps to measure how late it wakes.
	pauseSleep = 100 * time.Millisecond
	// The longest pause is kept for each pauseSlot, for the last pauseSlots of them.
	pauseSlot  = 250 * time.Millisecond
	pauseSlots = 120
	// pausesBetween is how many pauses may fall between two messages of the leader: one of its
	// own, and one of the follower.
	pausesBetween = 2
	// maxRaised limits raised timeouts. If the leader's machine is lost then, the cluster has no
	// leader for that long, or twice that at worst.
	maxRaised = 5 * time.Second
)

// pauses records how long this process has waited for a CPU: the longest pause in each recent slot.
type pauses struct {
	longest [pauseSlots]time.Duration
	slot    int // the newest
}

// record counts a pause that ended at a time since the start.
func (p *pauses) record(at, pause time.Duration) {
	now := int(at / pauseSlot)
	for p.slot = max(p.slot, now-pauseSlots); p.slot < now; {
		p.slot++
		p.longest[p.slot%pauseSlots] = 0
	}
	longest := &p.longest[now%pauseSlots]
	*longest = max(*longest, pause)
}

// usual returns the second longest pause. A process that was suspended once is not on a busy
// machine.
func (p *pauses) usual() time.Duration {
	sorted := p.longest
	slices.Sort(sorted[:])
	return sorted[pauseSlots-2]
}

// timeouts are Raft's election timeouts. They are as configured, or longer while processes of the
// cluster have to wait for a CPU. Heartbeats that are late for that reason should not cause an
// election.
type timeouts struct {
	heartbeat, election time.Duration // as configured
	most                time.Duration // that they are raised to
	pause               atomic.Int64  // the usual pause of this process
	others              atomic.Int64  // on the leader: the longest timeout among the voters that it needs
	reloading           task.HotMutex
}

// own returns the heartbeat timeout that this node's own pauses call for. It grows in steps, so
// that Raft is not reconfigured at each pause.
func (t *timeouts) own() time.Duration {
	enough := min(pausesBetween*time.Duration(t.pause.Load()), t.most)
	wait := t.heartbeat
	for wait < enough {
		wait *= 2
	}
	return max(t.heartbeat, min(wait, t.most))
}

// now returns the heartbeat timeout.
func (t *timeouts) now() time.Duration { return max(t.own(), time.Duration(t.others.Load())) }

// adopt takes in the heartbeat timeouts of the other voters, on the leader. Voters includes this
// node. A leader that cannot reach a majority steps down, but not before that would elect another.
func (t *timeouts) adopt(voters int, waits []time.Duration) {
	if needs := voters / 2; needs > 0 && len(waits) >= needs {
		slices.Sort(waits)
		t.others.Store(int64(waits[needs-1]))
	}
}

// reload changes Raft's configuration, and applies the timeouts. All changes go through it, since
// two at a time would undo each other.
func (t *timeouts) reload(r *raft.Raft, change func(*raft.ReloadableConfig)) error {
	t.reloading.Lock()
	defer t.reloading.Unlock()
	c := r.ReloadableConfig()
	before := c.HeartbeatTimeout
	change(&c)
	c.HeartbeatTimeout = t.now()
	c.ElectionTimeout = max(t.election, c.HeartbeatTimeout)
	defer setLease(r, leaseOf(c.HeartbeatTimeout))
	if c.HeartbeatTimeout < before { // only ReloadConfig resets Raft's timers
		setLease(r, c.HeartbeatTimeout) // it refuses a longer one
		return r.ReloadConfig(c)
	}
	// A short lease, even for a moment, could depose a leader that has just woken from a pause.
	editConfig(r, func(to *raft.Config) {
		to.HeartbeatTimeout, to.ElectionTimeout, to.TrailingLogs = c.HeartbeatTimeout, c.ElectionTimeout, c.TrailingLogs
	})
	return nil
}

// validLease gives Raft a lease that passes its checks, until restore is called.
func (t *timeouts) validLease(r *raft.Raft) (restore func()) {
	t.reloading.Lock()
	heartbeat := r.ReloadableConfig().HeartbeatTimeout
	setLease(r, heartbeat)
	return func() {
		setLease(r, leaseOf(heartbeat))
		t.reloading.Unlock()
	}
}

// leaseOf returns how long a leader leads without reaching a majority. Raft checks that as soon as
// it wakes from a pause, so it has to cover any pause that the followers excuse.
func leaseOf(heartbeat time.Duration) time.Duration { return heartbeat + pauseGrace }

// configField is the private field of raft.Raft that holds its raft.Config.
const configField = "conf"

// checkLeaseField fails the start if editConfig does not fit the version of the library.
func checkLeaseField() error {
	if f, ok := reflect.TypeFor[raft.Raft]().FieldByName(configField); !ok || f.Type != reflect.TypeFor[atomic.Value]() {
		return errors.New("this build has a version of hashicorp/raft that keeps its configuration elsewhere")
	}
	return nil
}

// editConfig changes Raft's configuration without its checks.
func editConfig(r *raft.Raft, edit func(*raft.Config)) {
	conf := (*atomic.Value)(reflect.ValueOf(r).Elem().FieldByName(configField).Addr().UnsafePointer())
	c := conf.Load().(raft.Config)
	edit(&c)
	conf.Store(c)
}

// setLease changes LeaderLeaseTimeout, which Raft reads at each check. ReloadConfig cannot change
// it, and Raft accepts none that is longer than HeartbeatTimeout.
func setLease(r *raft.Raft, lease time.Duration) {
	editConfig(r, func(c *raft.Config) { c.LeaderLeaseTimeout = lease })
}

// HeartbeatTimeout returns how long this node now waits for a silent leader.
func (g *Group) HeartbeatTimeout() time.Duration { return g.timeouts.now() }

// UsualPause returns how long this process has lately had to wait for a CPU.
func (g *Group) UsualPause() time.Duration { return time.Duration(g.timeouts.pause.Load()) }

// watchPauses adapts the timeouts to the pauses of this process and, on the leader, to the
// timeouts of the others.
func (g *Group) watchPauses(ctx context.Context) {
	var p pauses
	t, log := g.timeouts, g.cfg.Log
	applied := t.now()
	for began := time.Now(); ; {
		slept, sleep := time.Now(), tick.Until(pauseSleep)
		if task.Sleep(ctx, sleep) != nil {
			return
		}
		p.record(time.Since(began), time.Since(slept)-sleep)
		before := t.own()
		t.pause.Store(int64(p.usual()))
		if !g.Leads() {
			t.others.Store(0)
		}
		if now := t.now(); now != applied {
			applied = now
			if err := t.reload(g.raft, func(*raft.ReloadableConfig) {}); err != nil {
				log.Error("Raft refused the new timeouts, and keeps the old ones: please report this bug", "err", err)
			}
		}
		switch own := t.own(); {
		case own > before:
			log.Warn("this machine is busy; raising the heartbeat timeout", "pause", p.usual(), "heartbeat_timeout", own)
		case own < before:
			log.Info("this machine is less busy; lowering the heartbeat timeout", "pause", p.usual(), "heartbeat_timeout", own)
		}
	}
}

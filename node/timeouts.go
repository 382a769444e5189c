package node

import (
	"reflect"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/trivetdb/trivet/node/tick"
)

const (
	// pauseSleep is how long the node sleeps to measure how late it wakes.
	pauseSleep = 100 * time.Millisecond
	// The longest pause is kept for each pauseSlot, for the last pauseSlots of them.
	pauseSlot  = 250 * time.Millisecond
	pauseSlots = 120
	// pausesBetween is how many pauses may fall between two messages of the leader: one of
	// its own, and one of the follower.
	pausesBetween = 2
	// maxRaised bounds raised timeouts. If the leader's machine is lost then, the cluster
	// has no leader for that long, or twice that at worst.
	maxRaised = 5 * time.Second
)

// pauses are how long this process has waited for a processor: the longest pause in each of
// the last slots.
type pauses struct {
	longest [pauseSlots]time.Duration
	slot    int // the newest
}

// note counts a pause that ended at a time since the start.
func (p *pauses) note(at, pause time.Duration) {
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

// timeouts are raft's timeouts for elections. They are as configured, or longer while
// processes of the cluster have to wait for a processor: heartbeats that are late for that
// are no reason for an election.
type timeouts struct {
	heartbeat, election time.Duration // of the configuration
	most                time.Duration // that they are raised to
	pause               atomic.Int64  // the usual pause of this process
	others              atomic.Int64  // on the leader: the longest timeout among the voters that it needs for a majority
	reloading           sync.Mutex
}

func newTimeouts(c *Config) *timeouts {
	return &timeouts{heartbeat: c.HeartbeatTimeout, election: c.ElectionTimeout, most: maxRaised}
}

// own returns the heartbeat timeout that this node's own pauses call for. It grows in steps,
// so that raft is not reconfigured at each pause.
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

// hear takes in the heartbeat timeouts of the other voters, of which there are so many with
// this node, which leads. A leader that does not reach a majority steps down, but not before
// the others would elect another.
func (t *timeouts) hear(voters int, waits []time.Duration) {
	if needs := voters / 2; needs > 0 && len(waits) >= needs {
		slices.Sort(waits)
		t.others.Store(int64(waits[needs-1]))
	}
}

// reload changes raft's configuration, and applies the timeouts. All changes of raft's
// configuration go through it: two at a time would undo each other.
func (t *timeouts) reload(r *raft.Raft, change func(*raft.ReloadableConfig)) error {
	t.reloading.Lock()
	defer t.reloading.Unlock()
	c := r.ReloadableConfig()
	before := c.HeartbeatTimeout
	change(&c)
	c.HeartbeatTimeout = t.now()
	c.ElectionTimeout = max(t.election, c.HeartbeatTimeout)
	setLease(r, leaseOf(min(before, c.HeartbeatTimeout))) // raft refuses one that is longer than HeartbeatTimeout
	if err := r.ReloadConfig(c); err != nil {
		return err
	}
	setLease(r, leaseOf(c.HeartbeatTimeout))
	return nil
}

// leaseOf returns how long a leader leads without reaching a majority: less than the others
// wait before they elect another.
func leaseOf(heartbeat time.Duration) time.Duration { return heartbeat * 2 / 3 }

// setLease changes raft's LeaderLeaseTimeout, which raft reads at each check. ReloadConfig
// of raft 1.8.0 does not change it, and a leader that pauses for longer than that would step
// down each time it wakes.
func setLease(r *raft.Raft, lease time.Duration) {
	conf := (*atomic.Value)(reflect.ValueOf(r).Elem().FieldByName("conf").Addr().UnsafePointer())
	c := conf.Load().(raft.Config)
	c.LeaderLeaseTimeout = lease
	conf.Store(c)
}

// watchPauses adapts the timeouts to the pauses of this process and, on the leader, to the
// timeouts of the others.
func (n *Node) watchPauses() {
	var p pauses
	t := n.timeouts
	told := t.now()
	timer := time.NewTimer(pauseSleep)
	defer timer.Stop()
	for began := time.Now(); ; {
		slept, sleep := time.Now(), tick.Until(pauseSleep)
		timer.Reset(sleep)
		select {
		case <-timer.C:
		case <-n.stop:
			return
		}
		p.note(time.Since(began), time.Since(slept)-sleep)
		before := t.own()
		t.pause.Store(int64(p.usual()))
		if n.raft.State() != raft.Leader {
			t.others.Store(0)
		}
		if now := t.now(); now != told {
			told = now
			if err := t.reload(n.raft, func(*raft.ReloadableConfig) {}); err != nil {
				n.cfg.Log.Error("raft refused its configuration", "err", err)
			}
		}
		switch own := t.own(); {
		case own > before:
			n.cfg.Log.Warn("this machine is busy; the node waits longer for its leader", "pause", p.usual(), "heartbeat_timeout", own)
		case own < before:
			n.cfg.Log.Info("this machine is less busy; the node waits shorter for its leader", "pause", p.usual(), "heartbeat_timeout", own)
		}
	}
}

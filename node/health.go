package node

import (
	"context"
	"fmt"
	"math"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/trivetdb/trivet/node/web"
)

const (
	// watchPeriod is how often the node checks its health.
	watchPeriod = time.Second
	// A node that is behind and applies nothing is not ready after stallTime, and is
	// restarted after renewTime.
	stallTime = 10 * time.Second
	renewTime = 30 * time.Second
	// When a write to the disk takes sickTime, or raft refuses for so long what a leader
	// proposes, the node is not ready, and another is to lead.
	sickTime = 3 * time.Second
	// A leader whose log takes slowSync to sync, on average, hands over to a node that needs
	// no more than slowShare of that, once in slowPause at most. A handover that fails is
	// tried again after slowRetry.
	slowSync  = 200 * time.Millisecond
	slowShare = 0.25
	slowPause = time.Minute
	slowRetry = 5 * time.Second
)

// A pulse tells whether a node makes progress. Its times count only while the process runs,
// so that a process or machine that was suspended does not look stuck.
type pulse struct {
	mu      sync.Mutex
	last    time.Time     // of the last look
	applied uint64        // at that
	stalled time.Duration // behind the leader, and nothing applied
	refused time.Duration // leading, and what is proposed is refused
	faulty  time.Duration // the log cannot be stored
}

// look notes how the node is doing. A node without disk space cannot make progress, and a
// restart would not help: once there is space again it gets renewTime anew.
func (p *pulse) look(applied uint64, behind, refuses, faulty, full bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	now := time.Now()
	passed := min(now.Sub(p.last), 2*watchPeriod)
	count := func(d *time.Duration, goesOn bool) {
		if *d += passed; !goesOn {
			*d = 0
		}
	}
	count(&p.stalled, behind && applied == p.applied)
	count(&p.refused, refuses)
	count(&p.faulty, faulty && !full)
	if full {
		p.stalled = min(p.stalled, stallTime)
	}
	p.last, p.applied = now, applied
}

func (p *pulse) get() (stalled, refused, faulty time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.stalled, p.refused, p.faulty
}

// checkHealth looks at whether the node makes progress, and acts where it does not. A long
// entry or a snapshot that is being loaded is work, not a stall: behind leaves them out.
func (n *Node) checkHealth() {
	n.dropAside()
	n.dropLeader()
	entries, age := n.health.lag.get()
	behind := age <= maxLagAge && entries > 0 && !n.machine.applying.Load() && !n.machine.restoring.Load() && !n.dir.Snapshotting()
	leads := n.Leads()
	n.health.pulse.look(n.machine.applied.load(), behind, leads && n.sequencer.refused.Load(), n.dir.Fault() != nil, n.health.full.Load())
	stalled, refused, faulty := n.health.pulse.get()
	switch {
	// A sick follower is only not ready. A sick leader holds up all writes.
	case leads && (n.dir.Busy() >= sickTime || refused >= sickTime):
		n.resign()
	case leads:
		n.compareSync()
	}
	switch {
	case stalled >= renewTime:
		n.renew(fmt.Errorf("nothing was applied for %v, although the leader is %d entries ahead", stalled.Round(time.Second), entries), nil)
	case refused >= renewTime:
		n.renew(fmt.Errorf("raft has refused for %v what it was given to propose", refused.Round(time.Second)), nil)
	case faulty >= renewTime:
		n.renew(fmt.Errorf("the log could not be stored for %v: %w", faulty.Round(time.Second), n.dir.Fault()), nil)
	}
}

// dropLeader has a candidate forget its leader. In raft 1.8.0 a node that was asked to
// campaign may hear from a leader and still stay a candidate. If that leader then dies, the
// candidate refuses its vote to all others for ever, and they refuse theirs where their logs
// are longer.
func (n *Node) dropLeader() {
	if _, leader := n.raft.LeaderWithID(); leader == "" || n.raft.State() != raft.Candidate {
		return
	}
	// A message of the term without a sender makes it a follower without a leader, which
	// campaigns again after its timeout.
	nobody := &raft.AppendEntriesRequest{RPCHeader: raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax}, Term: n.raft.CurrentTerm()}
	go n.trans.intake.pass(raft.RPC{Command: nobody, RespChan: make(chan raft.RPCResponse, 1)})
}

// dropAside deletes the damaged data that this node has set aside, once it has a vote again
// and holds what the leader has.
func (n *Node) dropAside() {
	if entries, age := n.health.lag.get(); n.health.whole.Load() || entries > 0 || age > maxLagAge || !n.self().Voter {
		return
	}
	n.health.whole.Store(true)
	paths := n.dir.Aside()
	if len(paths) == 0 {
		return
	}
	if err := n.dir.DropAside(); err != nil {
		n.cfg.Log.Error("cannot delete the damaged data", "err", err)
		return
	}
	n.cfg.Log.Info("this node is whole again; the damaged data are deleted", "paths", paths)
}

// resign gives up the leadership since this node cannot do a leader's work. Where raft hangs
// on the disk it does not even notice that another node leads. Then the process has to be
// restarted.
func (n *Node) resign() {
	ctx, cancel := context.WithTimeout(context.Background(), sickTime)
	defer cancel()
	term := n.raft.CurrentTerm()
	if !n.reads.index.unopposed(ctx, term) {
		if n.Leads() && n.raft.CurrentTerm() == term && n.opposed(ctx, term) {
			n.renew(fmt.Errorf("another node leads, and raft has not taken note of it: %s", n.illness()), nil)
		}
		return
	}
	h, err := n.successor(ctx, "")
	if err == nil {
		n.cfg.Log.Warn("this node cannot lead well; another is asked to", "why", n.illness(), "heir", h.Server.ID)
		err = n.yieldTo(ctx, h.Server, term)
	}
	if err != nil {
		n.cfg.Log.Warn("this node cannot lead well, and no other leads yet", "why", n.illness(), "err", err)
	}
}

// opposed reports whether another member knows a later term.
func (n *Node) opposed(ctx context.Context, term uint64) bool {
	for _, s := range n.servers() {
		if s.ID == n.id {
			continue
		}
		if latest, err := n.askTerm(ctx, s); err == nil && latest > term {
			return true
		}
	}
	return false
}

// compareSync hands the leadership to a node whose disk is much faster where this one's is
// slow: each write waits for the disks of the leader and of one follower.
func (n *Node) compareSync() {
	own := n.health.syncs.mean()
	if next := n.health.nextHandover.Load(); own < slowSync || next != nil && time.Now().Before(*next) {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), changeTime)
	defer cancel()
	h, err := n.successor(ctx, "")
	if err != nil || h.Sync > time.Duration(float64(own)*slowShare) {
		return
	}
	n.cfg.Log.Warn("this node's disk is slow; another is to lead", "sync", own, "heir", h.Server.ID, "its_sync", h.Sync)
	if err := n.transferLeadership(ctx, h.Server.ID); err != nil {
		n.health.nextHandover.Store(new(time.Now().Add(slowRetry)))
		n.cfg.Log.Warn("cannot hand the leadership over", "err", err)
		return
	}
	n.health.nextHandover.Store(new(time.Now().Add(slowPause)))
}

// illness says what is wrong with the node; "" for nothing.
func (n *Node) illness() string {
	stalled, refused, _ := n.health.pulse.get()
	if err := n.dir.Fault(); err != nil && !n.health.full.Load() {
		return fmt.Sprintf("the log cannot be stored: %v", err)
	}
	switch busy := n.dir.Busy(); {
	case busy >= sickTime:
		return fmt.Sprintf("the disk has not stored for %v what it was given", busy.Round(time.Second))
	case refused >= sickTime:
		return fmt.Sprintf("raft refuses for %v what it is given to propose", refused.Round(time.Second))
	case stalled >= stallTime:
		return fmt.Sprintf("nothing was applied for %v, although the leader is ahead", stalled.Round(time.Second))
	}
	return ""
}

// healthy is the condition that nothing is wrong with the node.
func (n *Node) healthy() web.Condition {
	why := n.illness()
	return web.Condition{Name: "progress", OK: why == "", Detail: why}
}

// syncs has the moving average of how long the log's syncs take.
type syncs struct {
	mu   sync.Mutex
	ewma float64 // nanoseconds
	at   time.Time
}

// syncMemory is the time after which the weight of a sync has fallen to 1/e.
const syncMemory = 5 * time.Second

// note counts a sync.
func (s *syncs) note(d time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	// A sync has the weight of the time since the last one, so that many quick ones do
	// not outweigh a slow one.
	now := time.Now()
	old := math.Exp(-float64(max(now.Sub(s.at), d)) / float64(syncMemory))
	s.ewma, s.at = s.ewma*old+float64(d)*(1-old), now
}

// mean returns the average.
func (s *syncs) mean() time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	return time.Duration(s.ewma)
}

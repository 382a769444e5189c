package audit

import (
	"context"
	"math/rand/v2"
	"slices"
	"sync/atomic"
	"time"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/node/internal/peer"
)

const (
	// The time from one digest to the next is at least so many times the work of the first:
	// 1 % of a core for routine rounds, a tenth of that while little changes, and 10 % while members keep asking for one.
	quietFactor   = 1000
	routineFactor = 100
	urgentFactor  = 10
	// lead is how far ahead of a busy leader a round is planned, so that the plan reaches the
	// members before the entry does. It doubles each time a member misses it, up to maxMisses
	// times; then the round goes on without that member.
	lead      = 100 * time.Millisecond
	maxMisses = 4
	// maxWait is how long a round may wait for its index before it is planned again.
	maxWait = 5 * time.Second
)

// A planner decides when the leader starts a round of digests, and at which index. Except for
// the first two, its fields belong to the Auditor's turn.
type planner struct {
	wanted   atomic.Bool // a member has asked for a round
	vouching atomic.Bool // a release waits for this node's copy to go through a round over all keys

	keep     bool          // the present round, and its retries, carry out an operator's choice
	misses   int           // rounds in a row that a member missed
	finished time.Time     // this node's last digest
	work     time.Duration // that it took

	rate    float64 // entries a second, in the last period
	applied uint64  // at the end of that period
	sampled time.Time
}

// sample measures the rate of entries.
func (p *planner) sample(applied uint64) {
	if passed := time.Since(p.sampled); !p.sampled.IsZero() && passed > 0 {
		p.rate = float64(applied-min(applied, p.applied)) / passed.Seconds()
	}
	p.applied, p.sampled = applied, time.Now()
}

// due reports whether the next round should start.
func (p *planner) due(interval time.Duration, quiet bool) bool {
	since, factor := time.Since(p.finished), time.Duration(routineFactor)
	if quiet {
		factor = quietFactor
	}
	return p.wanted.Load() && since >= urgentFactor*p.work || since >= max(interval, factor*p.work)
}

// next returns the plan of a new round. An idle cluster uses the index that it is at.
func (p *planner) next(self string) plan {
	next := plan{Round: rand.Uint64() | 1, Index: p.applied + uint64(p.rate*(lead<<p.misses).Seconds())}
	if p.keep {
		next.Keep = self
	}
	return next
}

// arrangeRound starts a round if this node leads and one is due. A follower that needs one asks
// the leader.
func (a *Auditor) arrangeRound(ctx context.Context) {
	p := &a.planner
	_, applied := a.ledger.now()
	p.sample(applied)
	peers, leader := a.peers(nil), a.cfg.Cluster.Leader()
	if len(peers) == 0 {
		a.disputed.Store(false) // nobody is left to differ from
		p.keep = false
		return
	}
	r, running := a.digester.current()
	waits := running && r.frozen == nil
	stuck := waits && time.Since(r.accepted) > maxWait
	if d, ok := a.digester.newest(); ok && d.plan.Round != a.judged {
		running = true // it has finished during this step
	}
	free := (!running || stuck) && a.onDigest == nil && !a.digester.failedWithin(a.cfg.Interval)
	if leader != a.cfg.Self || a.isPresentCopy(&a.verified) {
		p.vouching.Store(false)
	}
	// Only a digest of all keys shows that two copies are equal.
	needs := a.doubt != 0 || p.vouching.Load() || !a.isPresentCopy(&a.sampled)
	whole := a.doubt != 0 || p.vouching.Load() || a.disputed.Load()
	if leader != a.cfg.Self {
		p.keep, p.misses = false, 0
		if free && (needs || whole) {
			a.poll(ctx, callTime, a.peers(func(m peer.Member) bool { return m.ID == leader }), same(request{Want: needs, Whole: whole}))
		}
		return
	}
	if free {
		a.wish(needs, whole)
	}
	switch {
	case p.misses > 0, stuck, waits && p.rate == 0: // the last plan has failed
		a.startRound(ctx, peers)
	case free && p.due(a.cfg.Interval, a.digester.quiet()):
		p.keep = false
		a.startRound(ctx, peers)
	}
}

// wish notes that a member wants the next round to begin soon, or to cover all keys.
func (a *Auditor) wish(soon, whole bool) {
	if whole { // first, so that the round which is wanted sees it
		a.rotation.whole.Store(true)
	}
	if soon {
		a.planner.wanted.Store(true)
	}
}

// startRound sends a new plan to all members, this one included.
func (a *Auditor) startRound(ctx context.Context, peers []peer.Member) {
	p := &a.planner
	p.wanted.Store(false)
	next := p.next(a.cfg.Self)
	if !p.keep {
		a.cfg.Replica.Locked(func(s *fsm.State) {
			if fsm.FeaturePartialDigests.On(s.Level()) { // an older version would hash all keys
				next.Part = a.rotation.next(s.Keys(), a.cfg.PartKeys)
			}
		})
	}
	missed := !a.accept(next) ||
		slices.ContainsFunc(a.poll(ctx, callTime, peers, same(request{Plan: &next})), func(r answer) bool { return r.Missed })
	if missed && p.misses < maxMisses {
		p.misses++
	} else {
		p.misses = 0
		a.rotation.advance(next.Part)
	}
}

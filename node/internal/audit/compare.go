package audit

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/trivetdb/trivet/node/internal/peer"
)

// compareChecksums asks each voter about the entries that were applied since the last
// comparison with it, and opens an inquiry if one differs. In a dispute only digests count:
// two different copies can agree on some replies, and must not outvote the third.
func (a *Auditor) compareChecksums(ctx context.Context) {
	if a.onSpan != nil || a.disputed.Load() || a.choosing() {
		return
	}
	// Half of the history, so that the span is still there for an inquiry.
	_, applied := a.ledger.now()
	recent, _, before := a.ledger.sum(span{applied - min(applied, historySize/2), applied})
	compared := map[string]uint64{} // without former members
	voters := a.peers(func(m peer.Member) bool {
		compared[m.ID] = max(a.compared[m.ID], recent.From)
		return m.Voter && compared[m.ID] < recent.To
	})
	a.compared = compared
	answers := a.poll(ctx, callTime, voters, func(m peer.Member) request {
		return request{Basis: before.basis, Span: &span{compared[m.ID], recent.To}}
	})
	for i, r := range answers {
		if !r.Known {
			continue
		}
		id := voters[i].ID
		compared[id] = max(compared[id], min(r.Span.To, recent.To))
		switch s, own, now := a.ledger.sum(r.Span); {
		case s != r.Span || s.empty() || now != before:
		case own.replies != r.Value && a.onSpan == nil:
			a.onSpan = newInquiry(s, own.replies, now, 0)
			a.onSpan.hear(id, r)
		case own.replies == r.Value && own.steps != r.Steps && a.due("steps"):
			// That is a bug, but the data may still be equal, and a fresh copy may be
			// charged differently again. So the digests decide.
			a.cfg.Log.Warn(StepsDiffer, "peer", id, "from", s.From+1, "to", s.To)
			a.doubt = s.To
		}
	}
}

// compareLeaders finds a history that this node has made alone, where it would win every vote. It asks twice,
// since a leader that was paused takes a moment to step down.
func (a *Auditor) compareLeaders(ctx context.Context) {
	before := a.rival
	if a.rival = a.cfg.Cluster.Rival(ctx); a.rival != "" && a.rival == before {
		reason := fmt.Sprintf("its data directory is from when it was the only voter, but the cluster has gone on under %s; "+
			"the writes that it has accepted alone are kept as a backup", a.rival)
		a.quarantine(&verdict{Reason: reason, Time: time.Now().UTC(), Alone: true, Saved: true})
	}
}

// compareDigest opens an inquiry about a new digest. It takes the place of an open one.
func (a *Auditor) compareDigest() {
	d, ok := a.digester.newest()
	if !ok || d.plan.Round == a.judged {
		return
	}
	a.judged = d.plan.Round
	if d.index >= a.doubt && d.plan.Part.Whole() {
		a.doubt = 0
	}
	if d.plan.Keep != "" {
		a.onSpan = nil
	}
	a.planner.finished, a.planner.work = time.Now(), d.work
	// A member on a busier machine may take several times as long.
	a.onDigest = newInquiry(span{To: d.index}, d.value, d.mark, a.cfg.Interval+10*(pauseFactor+1)*d.work)
	a.onDigest.plan = d.plan
}

// pursue asks the members that have not answered an inquiry, and acts on the result. It reports
// whether the inquiry stays open.
func (a *Auditor) pursue(ctx context.Context, q *inquiry) bool {
	if q == nil {
		return false
	}
	unheard := func(m peer.Member) bool {
		_, heard := q.values[m.ID]
		return !heard && (m.Voter || q.isDigest())
	}
	asked := a.peers(unheard)
	for i, r := range a.poll(ctx, callTime, asked, same(q.request())) {
		q.hear(asked[i].ID, r)
	}
	if now, _ := a.ledger.now(); now != q.mark || ctx.Err() != nil || !q.isDigest() && a.choosing() {
		return false
	}
	over := len(a.peers(unheard)) == 0 || !time.Now().Before(q.expires)
	if !q.settled {
		q.settled = a.settle(q, over)
	}
	return a.verdict == nil && !over && (!q.settled || q.isDigest())
}

// settle acts on an inquiry's result, and returns false if there is none yet. Over means that
// no more answers will come.
func (a *Auditor) settle(q *inquiry, over bool) bool {
	members := a.cfg.Cluster.Members()
	others := q.others(members)
	switch found := q.judge(a.cfg.Self, members); {
	case found == outvoted && q.plan.Keep != "":
		a.convict(fmt.Sprintf("%v differs from that of %s, whose copy an operator chose to keep", q, q.plan.Keep), true)
	case found == outvoted:
		a.convict(fmt.Sprintf("%v differs from that of the majority (%s)", q, strings.Join(others, ", ")), false)
	case found == confirmed:
		a.confirm(q, others)
	case found == deadlocked, found == contested && over:
		a.dispute(q, others)
	case !over:
		return false
	}
	if q.isDigest() {
		a.sampled.Store(q.mark.copy)
		a.decided.Store(q.plan.Round)
	}
	if q.isDigest() && q.plan.Part.Whole() {
		a.verified.Store(q.mark.copy)
	}
	return true
}

// confirm notes that this node is in the majority. The others find out for themselves.
func (a *Auditor) confirm(q *inquiry, others []string) {
	if len(others) > 0 {
		a.cfg.Log.Warn("another node's replica differs from this one, which is the valid copy; that node will replace its data automatically", "peers", others, "in", q.String())
	}
	if !q.isDigest() {
		return
	}
	a.agreed.Store(time.Now().Unix())
	if q.span.To < a.doubt || !q.plan.Part.Whole() {
		return // the digest is older than the difference, or may have missed it
	}
	disputed := a.disputed.Swap(false)
	if disputed || q.plan.Keep != "" {
		a.ledger.forget(q.span.To) // or the old entries would start the dispute again
	}
	if disputed {
		a.cfg.Log.Info("the difference between the replicas is resolved, and this node's copy is valid", "index", q.span.To)
	}
}

// dispute notes that the replicas differ and that no copy has a majority. Each round of
// digests repeats the message.
func (a *Auditor) dispute(q *inquiry, others []string) {
	a.cfg.Log.Error("the replicas differ, and no copy has a majority; nothing is discarded. "+
		"Start any voter that is down, or choose the copy to keep with: trivet members keep NAME", "peers", others, "in", q.String())
	a.disputed.Store(true)
	if !q.isDigest() {
		a.doubt = q.span.To
	}
}

// StepsDiffer is logged when two nodes charged different steps. The simulator fails on it.
const StepsDiffer = "another node charged different steps for the same log entries; comparing the whole state"
